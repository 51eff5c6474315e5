"""Replaces a cluster as an EtcdRestore asks. docs/adr/0015-restore-in-place.md says why that is safe."""
