"""How a member's Pod starts: for the first time, or on existing data."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class InitialClusterState(StrEnum):
    """etcd's `--initial-cluster-state`."""

    NEW = "new"
    EXISTING = "existing"


@dataclass(frozen=True, slots=True)
class FirstStart:
    """The first start of a member. Its Secret has the members that may bootstrap, so that it can be disabled.

    The state is NEW only until the cluster has bootstrapped. EXISTING is for members that join a running cluster,
    including initial members that are late (works with 3.5, 3.6 and 3.7). Such a Pod waits in its start check until the
    cluster lists the member.

    If the volume is empty, the start check asks `peers` whether the member has ever started. Answers from clusters with
    another ID than `cluster_id` are ignored. EXISTING requires peers (docs/adr/0006-joining.md). With
    `pull_image_first`, the Pod pulls etcd's image before the start check. `peer_urls` replace `peers`: members that
    etcd lists may have another scheme than this one, or belong to someone else.
    """

    state: InitialClusterState
    peers: tuple[str, ...] = ()
    cluster_id: int | None = None
    pull_image_first: bool = True
    peer_urls: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Restart:
    """A start on existing data. The Pod can't start etcd on an empty data directory.

    The link on the volume ensures that at no cost. With `check_volume`, the start check runs first and reports what is
    wrong with the volume. That is used after a Pod failed to start. start_options.py explains the other two.
    """

    check_volume: bool = False
    defragment: bool = False
    skip_initial_check: bool = False
