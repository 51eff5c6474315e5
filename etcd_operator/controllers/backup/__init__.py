"""The controller of EtcdBackups. Which backups a cluster needs is decided in `plan/rules/backups.py`."""
