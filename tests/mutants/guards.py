"""All guards that `make mutants` removes, one at a time."""

from __future__ import annotations

from tests.mutants import (
    admission,
    agent,
    availability,
    backup_health,
    backups,
    desired_members,
    disruptions,
    etcd_changes,
    format1,
    in_place,
    load,
    objects,
    pods,
    preconditions,
    restore,
    rollout,
    start_check,
    unsaved,
    upgrade,
    volumes,
)

ALL = (
    *admission.ALL,
    *agent.ALL,
    *availability.ALL,
    *backup_health.ALL,
    *backups.ALL,
    *disruptions.ALL,
    *etcd_changes.ALL,
    *format1.ALL,
    *desired_members.ALL,
    *in_place.ALL,
    *load.ALL,
    *objects.ALL,
    *pods.ALL,
    *preconditions.ALL,
    *unsaved.ALL,
    *restore.ALL,
    *rollout.ALL,
    *start_check.ALL,
    *upgrade.ALL,
    *volumes.ALL,
)
