"""Rebuilds `status.adoption` for `recover`, from the spec, the Pods and etcd's member list."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.adoption import AdoptionPhase
from etcd_operator.record.adoption import Adoption, Tokens, adoption_fields, read_adoption
from kubectl_etcd.errors import PluginError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_operator.api.cluster import TLS
    from etcd_operator.record.adoption import OldMember
    from kubectl_etcd.kube.client import Json

_AUTH_DIFFERS = (
    "etcd has authentication enabled, but the spec doesn't. Undo whichever has changed since the adoption began: set "
    "auth.enabled to true, or run etcdctl auth disable. Then try again"
)


def explained(cluster: Json, error: PluginError) -> PluginError:
    """Return the error to show if etcdctl has failed. It gets credentials only if the spec enables authentication."""
    spec, is_denied = cluster["spec"], any(each in str(error) for each in ("permission denied", "user name is empty"))
    is_unexpected = "adopt" in spec.get("bootstrap", {}) and not spec.get("auth", {}).get("enabled")
    return PluginError(f"{error}\n{_AUTH_DIFFERS}") if is_denied and is_unexpected else error


def recovered(
    cluster: Json, pods: Sequence[TLS], voters: int, others: Sequence[OldMember] | None, *, has_auth: bool
) -> Json | None:
    """Return the field; None if no old member is left. Raises PluginError if the phase can't be determined.

    `pods` are the modes of our members' Pods, and `others` the voters that aren't ours, or None without a quorum.
    `has_auth` is that quorum's answer, because a change of `spec.auth` waits for the end of the adoption.
    """
    spec, saved = cluster["spec"], cluster.get("status", {}).get("adoption", {})
    if read_adoption(saved) is not None:
        return dict(saved)
    # Only after the last old member has left is a Pod built that isn't a guest.
    if "adopt" not in spec.get("bootstrap", {}) or others == [] or not all(each.guest for each in pods):
        return None
    if others is None:
        raise PluginError(
            "the spec has bootstrap.adopt and no quorum responds, so old members may still vote. Start them again. If "
            "the adoption was complete, delete the EtcdCluster with --cascade=orphan, which keeps its volumes. Create "
            "it again without bootstrap.adopt and tls.peer, and repeat this command. If only the old members serve, "
            "delete the EtcdCluster, its Pods, Secrets and Services, and run `kubectl etcd adopt SOURCE --clean-up`"
        )
    if voters >= len(others) and spec["bootstrap"]["adopt"].get("stage") != "Finish":
        raise PluginError(
            "the old members alone are not a quorum, so the adoption can only be finished. Set bootstrap.adopt.stage "
            "to Finish, and try again"
        )
    auth = spec.get("auth", {})
    if has_auth and not auth.get("enabled"):
        raise PluginError(_AUTH_DIFFERS)
    tokens = Tokens.UNUSED if not has_auth else Tokens.JWT if "tokenKeySecretName" in auth else Tokens.SIMPLE
    phase = AdoptionPhase.JOINING if voters < len(others) else AdoptionPhase.DRAINING
    return adoption_fields(Adoption(phase, tuple(others), tokens))


def rows(adoption: Json | None) -> list[tuple[str, str]]:
    """Return what the user has to confirm."""
    if adoption is None:
        return []
    tokens = {
        Tokens.UNUSED: "none: authentication is disabled",
        Tokens.SIMPLE: "simple ones, as the spec says. Don't continue if an old member has --auth-token=jwt",
        Tokens.JWT: "JWTs with the key in auth.tokenKeySecretName",
    }
    names = ", ".join(each["name"] for each in adoption["source"])
    return [("Old members", names), ("Their tokens", tokens[adoption["tokens"]])]
