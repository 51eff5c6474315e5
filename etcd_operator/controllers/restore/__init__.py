"""The controller of EtcdRestores. It only reports: the planner of the cluster restores (`plan/in_place/`)."""
