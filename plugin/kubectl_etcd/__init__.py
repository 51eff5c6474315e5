"""The kubectl plugin for EtcdClusters."""
