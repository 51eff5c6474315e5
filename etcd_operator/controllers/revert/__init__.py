"""The controller of EtcdReverts (docs/adr/0023-reverts.md). The agent decides about keys, in a Job."""
