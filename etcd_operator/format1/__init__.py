"""Translates format 1, the names of the first release, so that no other module needs to know them.

`read` converts stored JSON before it is parsed. `cluster` surrounds the planner and, with `status`, writes both formats
for clusters that use format 1. `metrics` exports the old names.
See docs/migrate-from-0.1.md.
"""
