"""Reads the history of keys, and puts keys back in a running cluster (docs/adr/0023-reverts.md)."""
