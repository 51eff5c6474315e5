"""The guards of data, quorum and access, which `make mutants` removes one at a time."""

from tests.mutants import (
    backups,
    bootstrap,
    certificates,
    damage,
    in_place,
    lease,
    plans,
    quorum,
    restarts,
    restore,
    reverts,
    streams,
    tls,
    users,
    versions,
    volumes,
)

ALL = (
    *backups.ALL,
    *bootstrap.ALL,
    *certificates.ALL,
    *damage.ALL,
    *in_place.ALL,
    *lease.ALL,
    *plans.ALL,
    *quorum.ALL,
    *restarts.ALL,
    *restore.ALL,
    *streams.ALL,
    *reverts.ALL,
    *tls.ALL,
    *users.ALL,
    *versions.ALL,
    *volumes.ALL,
)
