"""Every scenario."""

from __future__ import annotations

from tests.simulation import (
    accidents,
    admission,
    creations,
    hibernations,
    in_place,
    injections,
    membership,
    pruning,
    restores,
    rollouts,
    volume_changes,
)

ALL = (
    *creations.CREATED,
    *creations.ENCRYPTED,
    *creations.RESIZED,
    *creations.CORRECTED,
    *creations.BOOTSTRAPPED,
    *creations.LATE,
    *creations.DELETED,
    *creations.UNOWNED,
    *creations.PAUSED,
    *accidents.EMPTIED,
    accidents.LAGGING_MEMBER,
    *accidents.INTACT,
    *accidents.FULL,
    *accidents.STATUS_LOST,
    *accidents.CA_LOST,
    *accidents.RECREATED,
    accidents.NOT_RECREATED,
    *accidents.RENEWED,
    *accidents.POLICIES,
    *admission.ALL,
    *membership.ALL,
    *hibernations.ALL,
    *pruning.ALL,
    *restores.ALL,
    *in_place.ALL,
    *injections.ALL,
    *rollouts.ALL,
    *volume_changes.ALL,
)
