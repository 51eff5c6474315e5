"""Changes etcd's users and roles, but only if they are still those that were planned from."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.act.membership import CHANGE_WITHIN, READ_WITHIN, StaleStepError
from etcd_operator.etcd.auth import AuthStore
from etcd_operator.etcd.fence import check_lease

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.etcd.client import EtcdClient
    from etcd_operator.observation import Observation
    from etcd_operator.plan.model import ChangeAuth


async def change_auth(
    etcd: EtcdClient, observed: Observation, step: ChangeAuth, remaining: Callable[[], float]
) -> None:
    """Carry out `step`, up to the first change that fails. Raises StaleStepError, EtcdError or NotLeading."""
    at, known = observed.current_endpoint, observed.auth
    if at is None or not isinstance(known, AuthStore) or await etcd.auth_status(at, within=READ_WITHIN) != known.status:
        raise StaleStepError("etcd's users have changed")
    for change in step.changes:
        check_lease(remaining, within=CHANGE_WITHIN, what=type(change).__name__)
        await etcd.change_auth(at, change, within=CHANGE_WITHIN)
