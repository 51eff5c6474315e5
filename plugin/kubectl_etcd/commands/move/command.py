"""The steps of `move`. Until the seal is requested, a second run starts over. Afterwards it continues."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Self

from etcd_operator.resources.ownership import TRIAL_OF
from kubectl_etcd import interruption
from kubectl_etcd.cluster import moves
from kubectl_etcd.cluster.clusters import name_of
from kubectl_etcd.commands import restore
from kubectl_etcd.commands.move import checks, credentials, manifests, seal, trial
from kubectl_etcd.errors import PluginError
from kubectl_etcd.terminal import BOLD, GOOD, Styled, document, say, table, warn
from kubectl_etcd.units import span

if TYPE_CHECKING:
    from kubectl_etcd.commands.move.manifests import Options
    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json

_OWN_FIELDS = frozenset({"seal", "bootstrap", "paused"})


@dataclass(frozen=True, slots=True)
class Move:
    """A move that has passed the checks. `sealed` is the predecessor, and `spec` what the destination will have."""

    side: Side
    source: Json
    to: Side
    sealed: Json | None
    options: Options
    spec: Json
    access: credentials.Credentials

    @classmethod
    def checked(cls, side: Side, source: Json, to: Side, options: Options) -> Self:
        """Read both sides. Raises PluginError if the cluster can't move."""
        if note := moves.note_of(source):
            raise PluginError(f"{side.name} is already moving, or has moved, to {note.place}")
        checks.can_seal(side, source)
        sealed = checks.predecessor(to, source)
        to.require_operator()
        options = checks.completed(to, source, options)
        spec = checks.accepted_spec(to, source, sealed, options)
        return cls(side, source, to, sealed, options, spec, credentials.read(side, source, to))

    def print_manifest(self, step: str) -> None:
        """Print the objects of one step, for GitOps."""
        to, source = self.to, self.source
        if step == "trial":
            objects = [manifests.trial(to, source, self.spec, self.options)]
        elif step == "seal":
            objects = [manifests.sealing(self.side, source)]
        elif not moves.is_sealed(source):
            raise PluginError(f"the revision isn't known until {to.name} is sealed. Apply --manifest=seal first")
        else:
            objects = [manifests.user(to, each) for each, _ in self.access.users]
            objects.append(self._restoring(moves.seal_of(source)["revision"]))
            for user in self.access.revoked:
                warn(f"delete EtcdUser {name_of(user)} at {to.title} first. The source doesn't have it")
        for each in objects:
            say("---")
            document(each, "yaml")

    def _restoring(self, revision: int) -> Json:
        if self.sealed is None:
            return manifests.successor(self.to, self.source, self.options, self.access.offered, revision)
        return manifests.failback(self.to, self.source, self.sealed, self.options, revision)

    def copy_secrets(self, *, yes: bool) -> None:
        """Copy only the Secrets, which aren't in the manifests."""
        say(f"Secrets to copy to namespace {self.to.namespace} at {self.to.title}: {self._secrets()}", err=True)
        self._warn_of_other_cas()
        if not yes:
            restore.confirm(self.to.name)
        self.again().access.copy_secrets()
        say("Copied.")

    def again(self) -> Self:
        """Check again, because the trial and the question may have taken long."""
        now = self.checked(self.side, self.side.cluster(), self.to, self.options)
        if now._summary() != self._summary():  # noqa: SLF001 - its own class
            raise PluginError("one of the two sides has changed in the meantime. Run the command again")
        return now

    def _summary(self) -> object:
        return self.spec, moves.coming_seal(self.source), list(map(name_of, self.access.revoked))

    def _warn_of_other_cas(self) -> None:
        for name in self.access.differing:
            warn(
                f"{self.to.title} keeps its own Secret {name}, which differs. If it has another CA, a rotation starts. "
                "Whoever has the key of a client CA has root access"
            )

    def _secrets(self) -> str:
        return ", ".join(name_of(each) + " (replaced)" * bool(found) for each, found in self.access.secrets) or "none"

    def show(self, tried: trial.Result) -> None:
        """Print the plan."""
        side, to, wanted = self.side, self.to, self.source["spec"]
        places = (f"{each.namespace}/{each.name} in {each.context or 'this context'}" for each in (side, to))
        say("Move ", Styled(" to ".join(places), BOLD), err=True)
        fields = sorted((wanted.keys() | self.spec.keys()) - _OWN_FIELDS)
        rows = (
            ("Trial", f"restored revision {tried.revision}; all members got their Pods and volumes"),
            (
                "Destination",
                "the sealed predecessor, whose old volumes are kept" if self.sealed else "a new EtcdCluster",
            ),
            ("Spec differs in", ", ".join(each for each in fields if wanted.get(each) != self.spec.get(each))),
            ("Secrets to copy", self._secrets()),
            ("Users to copy", ", ".join(name_of(each) for each, _ in self.access.users)),
            ("Users to delete there", ", ".join(map(name_of, self.access.revoked))),
            ("Pause", f"about {span(tried.seconds)} for the restore, plus the time to stop the source's members"),
            ("Afterwards", "the source stays sealed and keeps its volumes; you point clients to the destination"),
        )
        table([row for row in rows if row[1]], indent="  ", err=True)
        self._warn_of_other_cas()
        if moves.is_sealed(self.source):
            warn(f"{side.name} is already sealed. Make sure that it hasn't been restored anywhere else")

    def prepare(self) -> moves.Note:
        """Do all that is possible while the source serves, and return the destination."""
        to, lineage = self.to, manifests.lineage(self.source)
        if self.sealed is not None:
            found = to.kube.patch("etcdclusters", self.sealed, {"metadata": {"annotations": lineage}})
        else:
            if (earlier := to.find()) is not None and moves.is_reserved(earlier, self.source):
                to.kube.delete("etcdclusters", earlier, unchanged=True)
            found = to.kube.create("etcdclusters", self._restoring(moves.UNREACHABLE))
        self.access.copy()
        return moves.Note(moves.coming_seal(self.source), to.context, to.namespace, found["metadata"]["uid"])


def move(side: Side, source: Json, to: Side, options: Options, *, only_check: bool, yes: bool) -> None:
    """Move the cluster, or continue to. Raises PluginError with the state in which that leaves the source."""
    note = moves.note_of(source)
    if note is None or only_check:
        left = "The source stays as it is." if moves.active_seal(source) else "The source wasn't sealed or changed."
        again = f"{left} Run the command again to start over."
        interruption.advise(again)
        try:
            planned = Move.checked(side, source, to, options)
            body = manifests.trial(to, source, planned.spec, planned.options)
            # Ctrl-C also ends kubectl's proxy, so the plugin can't delete the trial itself.
            delete = to.typed("delete", "etcd", "-l", f"{TRIAL_OF}={to.name}")
            interruption.advise(again, f"Otherwise delete the trial, which has a copy of your data: {delete}")
            planned.show(trial.run(to, body))
            interruption.advise(again)
            if only_check:
                say(Styled("Checked.", GOOD), f" {side.name} can move. The trial was deleted.")
                return
            if not yes:
                restore.confirm(side.name)
            note = planned.again().prepare()
        except PluginError as error:
            raise PluginError(f"{error}\n{left}") from None
    with seal.undo_advice(side):
        _destination(to, note)
        try:
            source = seal.sealed(side, note.seal, note)
        except seal.NotSealedError as error:
            left = f"The EtcdCluster, EtcdUsers and Secrets at {to.title} stay for the next attempt."
            raise seal.NotSealedError(f"{error}\n{left}") from None
        _start(side, source, to, options, note)
        moved = to.until("Restore", lambda found: _has_arrived(to, found, source))
    _report(source, to, moved)


def _destination(to: Side, note: moves.Note) -> Json:
    """Return the one EtcdCluster that may restore this seal."""
    found = to.find()
    if note.stopped:
        raise PluginError("an undo of this move has begun, and has to finish first")
    if found is None or found["metadata"]["uid"] != note.uid:
        raise PluginError(
            f"the seal is for the EtcdCluster with the UID {note.uid}, in {note.place}. It isn't at {to.title}, "
            "and a second restore could let two clusters serve. Check --to-context and --to-namespace"
        )
    return found


def _start(side: Side, source: Json, to: Side, options: Options, note: moves.Note) -> None:
    """Start the restore unless it has started. The credentials may have changed until the seal."""
    found, revision = _destination(to, note), moves.seal_of(source)["revision"]
    if moves.is_reserved(found, source):
        access = _copy_again(side, source, to)
        target = {"path": moves.seal_of(source)["path"], "revision": revision}
        bootstrap = {"restore": {"target": target}, "takeOver": access.offered}
        _require_sealed(side, note)
        to.kube.patch("etcdclusters", found, {"spec": {"paused": False, "bootstrap": bootstrap}})
    elif moves.is_predecessor(found, source) and _needs_failback(to, source):
        body = manifests.failback(to, source, found, checks.completed(to, source, options), revision)
        _copy_again(side, source, to)
        created = to.kube.create("etcdrestores", body)
        try:
            _require_sealed(side, note)
        except PluginError:
            to.kube.delete("etcdrestores", created)
            raise


def _copy_again(side: Side, source: Json, to: Side) -> credentials.Credentials:
    """The plan hasn't shown later deletions, and the destination may have the last copy of those credentials."""
    access = credentials.read(side, source, to)
    if names := list(map(name_of, access.revoked)):
        raise PluginError(
            f"the EtcdUsers {', '.join(names)} were deleted at the source during the move. Create them there again, "
            f"or delete them at {to.title} too: {to.typed('delete', 'etcdusers', *names)}"
        )
    access.copy()
    return access


def _needs_failback(to: Side, source: Json) -> bool:
    """Return whether the EtcdRestore has to be created. Delete one that was rejected without replacing any data."""
    request = _failback(to, source)
    status = {} if request is None else request.get("status", {})
    if request is not None and status.get("phase") == "Rejected" and "clusterID" not in status:
        to.kube.delete("etcdrestores", request)
        return True
    return request is None


def _require_sealed(side: Side, note: moves.Note) -> None:
    if not moves.is_sealed(source := side.cluster()) or moves.note_of(source) != note:
        raise seal.NotSealedError("the seal is being undone, so the destination wasn't started")


def _failback(to: Side, source: Json) -> Json | None:
    return to.find("etcdrestores", manifests.failback_name(to, source))


def _has_arrived(to: Side, found: Json, source: Json) -> bool:
    if moves.is_predecessor(found, source):
        if (request := _failback(to, source)) is None:
            raise PluginError(f"the EtcdRestore at {to.title} was deleted")
        restore.progress(request)  # raises if it was rejected
        return False
    if moves.is_sealed(found):
        raise seal.NotSealedError(f"{to.name} has moved to {to.title}, and was sealed there. Move it from there")
    return moves.is_available(found) and "inPlace" not in found["status"]


def _report(source: Json, to: Side, moved: Json) -> None:
    revision, restored = moves.seal_of(source)["revision"], moved["status"].get("restore", {})
    if not moves.has_data_of(moved, source):
        raise PluginError(
            f"{to.name} serves at {to.title}, but its last restore has revision {restored.get('revision', 'none')} of "
            f"{restored.get('path', 'no backup')}, and the seal has revision {revision}. Keep the source's volumes, "
            f"and find out who has changed it: {to.typed('etcd', 'events', to.name)}"
        )
    say(
        Styled("Moved.", GOOD), f" {to.name} serves at {to.title} with every write up to the seal, revision {revision}."
    )
    say("Point your clients to it. Their certificates and passwords are still valid.")
    if to.namespace != source["metadata"]["namespace"]:
        say(f"Its Service is now in namespace {to.namespace}, so its DNS name has changed.")
    if moves.restores(moved, source):
        remove = to.typed("patch", "etcd", to.name, "--type=merge", "-p", '{"spec":{"bootstrap":null}}')
        say("Remove spec.bootstrap, so that a recreated cluster doesn't start at the seal: ", Styled(remove, BOLD))
    say("To see when all members have joined and backups work: ", Styled(to.typed("etcd", "status", to.name), BOLD))
