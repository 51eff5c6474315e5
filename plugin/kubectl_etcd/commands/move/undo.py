"""Lets a sealed cluster serve again, once the destination is stopped and has provably never admitted clients.

An operator saves that a restore is complete before it admits clients, and only if the EtcdCluster is unchanged. So a
change with the same precondition either stops the restore before that, or fails.
"""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

from etcd_operator.api.restore import FINAL_PHASES
from etcd_operator.api.seal import SealPhase
from etcd_operator.resources.ownership import CLUSTER_ID, CLUSTER_UID, SERVING, UNDO_SEAL
from kubectl_etcd import interruption
from kubectl_etcd.cluster import moves
from kubectl_etcd.cluster.clusters import label, name_of
from kubectl_etcd.commands import restore
from kubectl_etcd.commands.move import seal
from kubectl_etcd.errors import PluginError
from kubectl_etcd.follow import Progress
from kubectl_etcd.terminal import GOOD, Styled, say, warn

if TYPE_CHECKING:
    from collections.abc import Iterator

    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json

_UNCHECKED = "If you are sure that no other cluster serves this data or is about to, add --skip-destination"
_STOP = "Stop the destination"


class _HasServedError(Exception):
    """The destination has admitted clients."""


def undo(side: Side, source: Json, to: Side | None, *, unchecked: bool, yes: bool) -> None:
    """Undo the seal. `to` is the destination, if it is known."""
    seal_id = moves.active_seal(source)
    if not seal_id and not moves.seal_of(source):
        raise PluginError(f"{side.name} has no seal to undo")
    if seal_id and moves.annotation(source, UNDO_SEAL) != seal_id:
        restore.check_none_runs(side.kube, source)
        if to is None and not unchecked:
            _require_unpublished(source)
        found = None if to is None else _destination(side, source, to)
        if to is not None and found is not None:
            say(f"This cancels the restore at {to.title}. If it is in Git, suspend its sync first.", err=True)
        if unchecked:
            warn("the destination isn't checked. If it serves or starts later, both sides accept writes")
        say(f"{side.namespace}/{side.name} will serve again with the data that it had before the seal.", err=True)
        if not yes:
            restore.confirm(side.name)
        interruption.advise("Run the command again to continue.")
        if to is not None:
            with _way_back(side, to):
                _stop(side, source, to, found)
        side.wait(lambda: _request(side, seal_id, is_free=unchecked or to is not None))
    side.until("Resume", lambda cluster: not moves.active_seal(cluster) and moves.is_available(cluster))
    say(Styled("Undone.", GOOD), f" {side.name} serves again.")


def _require_unpublished(source: Json) -> None:
    """A sealed cluster that loses its status goes back to Stopping."""
    if moves.seal_of(source).get("phase") in {SealPhase.STOPPING, SealPhase.SEALED}:
        raise PluginError(f"the seal may have been restored. Name the destination with --to-context. {_UNCHECKED}")


def _destination(side: Side, source: Json, to: Side) -> Json | None:
    """Return the EtcdCluster to stop; None if this command has deleted it."""
    note = moves.note_of(source)
    try:
        found = to.find()
    except PluginError as error:
        raise PluginError(f"{to.title} can't be checked: {error}\n{_UNCHECKED}") from None
    if (
        found is None
        and note is not None
        and note.unused
        and (note.context, note.namespace) == (to.context, to.namespace)
    ):
        return None
    if found is None or (note is not None and note.uid != found["metadata"]["uid"] and not note.stopped):
        raise PluginError(
            f"the EtcdCluster that was to receive the data isn't in namespace {to.namespace} at {to.title}, so it is "
            f"unknown whether it has served. {_UNCHECKED}"
        )
    if not _is_failback(found, source):
        with _way_back(side, to):
            _require_unused(to, found, source)
    return found


def _is_failback(found: Json, source: Json) -> bool:
    """While the restored members start, the seal is in the record of the restore."""
    run = found.get("status", {}).get("inPlace", {})
    return moves.is_predecessor(found | {"status": run} if "seal" in run else found, source)


def _require_unused(to: Side, found: Json, source: Json) -> None:
    """The labels count too, because the status may have been lost."""
    has_data = any(label(each, CLUSTER_ID) for each in to.labelled("persistentvolumeclaims"))
    if "clusterID" in found.get("status", {}) or has_data or any(label(each, SERVING) for each in to.labelled("pods")):
        raise _HasServedError
    if not moves.restores(found, source):
        raise PluginError(f"{to.name} at {to.title} doesn't restore this cluster. Check --to-context. {_UNCHECKED}")


@contextmanager
def _way_back(side: Side, to: Side) -> Iterator[None]:
    """Say how to move back if the block finds that the destination has served."""
    try:
        yield
    except _HasServedError:
        namespace = ("--to-namespace", side.namespace) if side.namespace != to.namespace else ()
        back = to.typed("etcd", "move", to.name, "--to-context", side.context or "CONTEXT", *namespace)
        raise PluginError(
            f"{to.name} at {to.title} has admitted clients, so an undo could lose their writes. To move it back with "
            f"these writes, run: {back}"
        ) from None


def _stop(side: Side, source: Json, to: Side, found: Json | None) -> None:
    if found is not None:
        note = moves.Note(moves.active_seal(source), to.context, to.namespace, found["metadata"]["uid"], stopped=True)
        if _is_failback(found, source):
            _cancel_failback(side, source, to, note)
            return
        to.wait(lambda: _pause(to, source))
        # The deletion destroys the evidence, so the result is saved first.
        note = note._replace(unused=True)
        source = side.kube.patch("etcdclusters", source, {"metadata": {"annotations": note.annotation()}})
        to.wait(lambda: _delete(to, source))
    if (saved := moves.note_of(source)) is not None:
        to.until_gone(_STOP, lambda: _delete_claims(to, saved.uid))


def _pause(to: Side, source: Json) -> Progress:
    _require_unused(to, found := to.cluster(), source)
    to.kube.patch("etcdclusters", found, {"metadata": moves.unchanged(found), "spec": {"paused": True}})
    return Progress(1, _STOP, f"{_STOP}: it has never admitted clients")


def _delete(to: Side, source: Json) -> Progress:
    if (found := to.find()) is not None:
        _require_unused(to, found, source)
        to.kube.delete("etcdclusters", found, unchanged=True)
    return Progress(1, _STOP, f"{_STOP}: its EtcdCluster is deleted")


def _delete_claims(to: Side, uid: str) -> list[Json]:
    """Delete the copies of the sealed data. No Pod is awaited: without its EtcdCluster, none gets clients."""
    for claim in to.labelled("persistentvolumeclaims"):
        if label(claim, CLUSTER_ID):
            raise _HasServedError
        if label(claim, CLUSTER_UID) == uid:
            to.kube.delete("persistentvolumeclaims", claim)
    return list(filter(None, [to.find()]))


def _cancel_failback(side: Side, source: Json, to: Side, note: moves.Note) -> None:
    """The note comes first: a move that creates the EtcdRestore at the same time then deletes it again."""
    side.kube.patch("etcdclusters", source, {"metadata": {"annotations": note.annotation()}})

    def read() -> Progress:
        running = [
            each for each in to.naming("etcdrestores") if each.get("status", {}).get("phase") not in FINAL_PHASES
        ]
        if not _is_failback(found := to.cluster(), source):
            side.kube.patch(
                "etcdclusters", source, {"metadata": {"annotations": note._replace(stopped=False).annotation()}}
            )
            raise _HasServedError
        for each in running:
            if not moves.is_in_folder(each["spec"].get("backup", {}).get("target", {}), source):
                raise PluginError(f"EtcdRestore {name_of(each)} at {to.title} isn't part of this move. Delete it first")
        for each in running:
            to.kube.delete("etcdrestores", each)
        if running or "inPlace" in found["status"]:
            return Progress(0.5, _STOP, f"{_STOP}: cancelling the restore")
        return Progress(1, _STOP, f"{_STOP}: it is still sealed")

    to.wait(read)


def _request(side: Side, seal_id: str, *, is_free: bool) -> Progress:
    source = side.cluster()
    if not is_free:
        _require_unpublished(source)
    if moves.seal_of(source).get("id") == seal_id:
        about = {**moves.unchanged(source), "annotations": {UNDO_SEAL: seal_id}}
        side.kube.patch("etcdclusters", source, {"metadata": about})
    elif moves.active_seal(source) == seal_id:
        seal.withdraw(side, source)
    return Progress(1, "Undo", "Undo: requested")
