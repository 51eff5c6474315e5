"""The files that the agent reads and writes: snapshots, manifests and a member's volume."""
