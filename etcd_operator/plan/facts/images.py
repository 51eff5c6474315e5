"""Whether the images that `image.tag` and `image.digest` name have the etcd of `spec.version`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.model import Blocker

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState, Membership


def wrong_images(state: ClusterState, membership: Membership) -> dict[str, Blocker]:
    """Return the members whose image has another etcd than their Pod was created for, with what to do.

    No check has allowed that version. As long as one member has the old one, etcd doesn't convert its data.
    """
    found: dict[str, Blocker] = {}
    for name, status in sorted(membership.statuses.items()):
        if pin := state.wrong_pins.get(name):
            message = (
                f"the image of {name} contains etcd {status.version}, so the operator won't restart any other member. "
                f"Set image.tag and image.digest to an image of {pin.version}, or remove both fields"
            )
            found[name] = Blocker(f"run etcd {pin.version}", BlockReason.VERSION_REJECTED, message)
    return found
