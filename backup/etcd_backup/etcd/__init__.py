"""Talks to etcd: to the members of a cluster, and to a restored copy."""
