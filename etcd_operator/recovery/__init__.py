"""Compares the copies of a cluster's data, and says what a recovery loses (docs/concepts/recovery.md).

The planner, the status and the plugin all use these pure functions, so they can't disagree.

| module | what it has |
| --- | --- |
| copies | the types: a copy of the data, and the history to which it may belong |
| inventory | finds the copies among Kubernetes' objects |
| compare | selects the best copy |
| loss | what a copy lacks |
| options | the recovery options that follow, with their EtcdRestores |
"""
