"""Requests a seal, and follows it."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

from kubectl_etcd import interruption
from kubectl_etcd.cluster import moves
from kubectl_etcd.commands import restore
from kubectl_etcd.commands.move import checks
from kubectl_etcd.errors import PluginError
from kubectl_etcd.follow import Progress
from kubectl_etcd.terminal import BOLD, GOOD, Styled, document, say, warn

if TYPE_CHECKING:
    from collections.abc import Iterator

    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json


class NotSealedError(PluginError):
    """The seal has ended or never started, so there is nothing to undo."""


def seal(side: Side, cluster: Json, output: str, *, yes: bool) -> None:
    """Seal the cluster, and print the target from which it can be restored."""
    checks.can_seal(side, cluster)
    if not moves.active_seal(cluster):
        where = (" in the context ", Styled(side.context, BOLD)) if side.context else ()
        say("Seal ", Styled(f"{side.namespace}/{side.name}", BOLD), *where, err=True)
        say("  Its members stop. Clients can't connect until you restore it elsewhere, or undo the seal.", err=True)
        if not yes:
            restore.confirm(side.name)
    with undo_advice(side):
        found = moves.seal_of(sealed(side, moves.coming_seal(cluster), moves.note_of(cluster)))
    if note := moves.note_of(cluster):
        warn(f"this seal is for a move to {note.place}, which may have newer writes. Don't restore it a second time")
    say(Styled("Sealed.", GOOD), " This target has every write that this cluster has acknowledged:", err=True)
    document({"target": {key: found[key] for key in ("storeName", "path", "revision")}}, output)


@contextmanager
def undo_advice(side: Side) -> Iterator[None]:
    """Say how to continue and how to go back if the block fails or is interrupted."""
    advice = (
        "Clients may be without etcd. To continue, run this command again.",
        f"To let the source serve again, run: {side.typed('etcd', 'seal', side.name, '--undo')}",
    )
    interruption.advise(*advice)
    try:
        yield
    except NotSealedError:
        raise
    except PluginError as error:
        raise PluginError("\n".join((str(error), *advice))) from None


def _request(side: Side, seal_id: str, note: moves.Note | None) -> Progress:
    """One patch starts the seal and names its destination, so that two moves can't both get it."""
    cluster = side.cluster()
    saved, has_started = moves.note_of(cluster), moves.seal_of(cluster).get("id") == seal_id
    if saved not in {None, note} or not (has_started or moves.coming_seal(cluster) == seal_id):
        raise NotSealedError(f"someone else has moved, sealed or restored {side.name} in the meantime")
    spec = {} if has_started or moves.active_seal(cluster) else {"seal": moves.next_request(cluster)}
    if spec or saved != note:
        about = moves.unchanged(cluster) | ({"annotations": note.annotation()} if note else {})
        side.kube.patch("etcdclusters", cluster, {"metadata": about, "spec": spec})
    return Progress(1, "Seal", f"Seal: requested {seal_id}")


def sealed(side: Side, seal_id: str, note: moves.Note | None) -> Json:
    """Request the seal unless that is done, and return the sealed cluster. Raises NotSealedError if it serves."""

    def is_done(cluster: Json) -> bool:
        found = moves.seal_of(cluster)
        if found.get("id") == seal_id:
            return moves.is_sealed(cluster) or found["phase"] in moves.ENDED
        cluster_id, _, attempt = seal_id.partition("-")
        if found.get("clusterID") == cluster_id and found["attempt"] > int(attempt) and found["phase"] in moves.ENDED:
            return True  # an attempt that was requested meanwhile has ended with this one
        if cluster["status"].get("plan", {}).get("action") != "Stable":
            return False
        withdraw(side, cluster)  # otherwise an upgrade of the operator would start the seal
        raise NotSealedError(
            f"the operator at {side.title} has ignored the seal, so {side.name} keeps serving. Upgrade the operator"
        )

    side.wait(lambda: _request(side, seal_id, note))
    if not moves.is_sealed(cluster := side.cluster()) or moves.active_seal(cluster) != seal_id:
        cluster = side.until("Seal", is_done)
    if moves.is_sealed(cluster):
        return cluster
    found = moves.seal_of(cluster)
    why = f"the seal was {found['phase'].lower()}: {found.get('message', '')}".removesuffix(": ")
    try:
        side.until("Resume", moves.is_available)
    except PluginError as error:
        raise NotSealedError(f"{why}\n{error}") from None
    raise NotSealedError(f"{why}\n{side.name} serves at {side.title}. To try again, run this command again.")


def withdraw(side: Side, cluster: Json) -> None:
    """Remove a request that the operator hasn't started. Raises ApiError if the cluster has changed."""
    side.kube.patch("etcdclusters", cluster, {"metadata": moves.unchanged(cluster), "spec": {"seal": None}})
