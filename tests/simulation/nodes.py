"""The simulated nodes: machines that are on, off or disconnected, their Pods, and how Kubernetes handles outages."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import timedelta
from enum import Enum
from typing import TYPE_CHECKING

from etcd_operator.api.times import timestamp
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.secret import MINIMUM_REVISION
from tests.simulation import pod_status, restore_pods, streamer
from tests.simulation.controllers import claim_of, claims_of
from tests.simulation.kubelet import Kubelet, Sandbox
from tests.simulation.kubernetes import secret_data
from tests.simulation.pod_status import report, stages
from tests.simulation.restore_pods import NO_BACKUP, BackupStore, restores
from tests.simulation.scheduler import node, schedule

if TYPE_CHECKING:
    from datetime import datetime

    from etcd_operator.kube.port import Json
    from tests.simulation.etcd import Etcd
    from tests.simulation.kubernetes import ApiServer

ZONES = {"node-0": "a", "node-1": "b", "node-2": "c", "node-3": "a", "node-4": "b"}

GRACE = timedelta(seconds=10)
"""How long a node may be silent before Kubernetes reports it as not ready."""

EVICTION = timedelta(seconds=30)
"""How long a node may be not ready before its Pods are deleted. Nothing on it stops them."""


class Power(Enum):
    """The state of a machine."""

    ON = "on"
    CUT = "its kubelet is disconnected, and its processes keep running"
    OFF = "off"


@dataclass(slots=True)
class Nodes:
    """Every machine, and what runs on it by the UID of the Pod.

    `silent` has the nodes that aren't on, and since when. `ran` are the Pods in which etcd has run. `missing_images`
    can't be pulled. Pods of members in `stalled` make no progress, and volumes of members in `stuck` don't grow.
    `store` has the backup from which a cluster can be restored.
    """

    server: ApiServer
    etcd: Etcd
    power: dict[str, Power] = field(default_factory=dict)
    silent: dict[str, datetime] = field(default_factory=dict)
    sandboxes: dict[str, Sandbox] = field(default_factory=dict)
    ran: frozenset[str] = frozenset()
    missing_images: frozenset[str] = frozenset()
    lazy_mounts: bool = False
    frozen_mounts: frozenset[str] = frozenset()
    stalled: frozenset[str] = frozenset()
    stuck: frozenset[str] = frozenset()
    store: BackupStore = NO_BACKUP
    _addresses: int = 0

    @classmethod
    def of(cls, server: ApiServer, etcd: Etcd) -> Nodes:
        """Return five nodes in three zones."""
        nodes = cls(server, etcd)
        for name in ZONES:
            nodes.add(name)
        return nodes

    def copy(self, server: ApiServer, etcd: Etcd) -> Nodes:
        """Return a copy that uses `server` and `etcd`, and changes independently."""
        return replace(
            self,
            server=server,
            etcd=etcd,
            power=dict(self.power),
            silent=dict(self.silent),
            sandboxes=dict(self.sandboxes),
        )

    def add(self, name: str, **how: int) -> None:
        """Add a node. Its name up to the first dot decides its zone."""
        self.power[name] = Power.ON
        self.server.create(Kind.NODE, "", node(name, zone=ZONES[name.partition(".")[0]], **how))

    def replace_all(self, *names: str, room: int) -> None:
        """Replace all nodes by these, each with room for this number of Pods. Nothing may have run yet."""
        for name in list(self.power):
            del self.power[name]
            self.server.delete(Kind.NODE, "", name)
        for name in names:
            self.add(name, room=room)

    def add_image(self, image: str, *names: str) -> None:
        """Let these nodes list the image as present."""
        for name in names:
            part = {"status": {"images": [{"names": [image]}]}}
            self.server.patch(Kind.NODE, "", name, part, status=True)

    def remove(self, name: str) -> None:
        """Switch a node off for good, and delete its object."""
        self.power_off(name)
        self.server.delete(Kind.NODE, "", name)

    def cordon(self, name: str, *, cordoned: bool = True) -> None:
        """Cordon or uncordon a node."""
        if self.server.find(Kind.NODE, "", name) is not None:
            self.server.patch(Kind.NODE, "", name, {"spec": {"unschedulable": cordoned or None}})

    def cut_off(self, name: str) -> None:
        """Disconnect a node from the API server. Its processes keep running."""
        self.power[name] = Power.CUT
        self.silent[name] = self.server.now

    def power_off(self, name: str) -> None:
        """Switch a node off. Its processes end, and nothing reports that."""
        self.cut_off(name)
        self.power[name] = Power.OFF
        for uid in [uid for uid, sandbox in self.sandboxes.items() if sandbox.node == name]:
            self._kill(uid)

    def power_on(self, name: str) -> None:
        """Switch a node on or reconnect it. Its kubelet recreates every missing sandbox."""
        self.power[name] = Power.ON
        self.silent.pop(name, None)

    def restart_container(self, pod: Json) -> None:
        """Kill etcd. The kubelet restarts the container in place."""
        self.etcd.kill(pod["metadata"]["uid"])

    def restart_sandbox(self, pod: Json) -> None:
        """Kill the whole Pod on its node, with its init containers and network. Its object stays."""
        self._kill(pod["metadata"]["uid"])

    def mounted(self) -> frozenset[str]:
        """Return the claims of all Pods whose kubelet can reach the API server."""
        return frozenset(
            claim_of(pod)
            for pod in self.server.list(Kind.POD)
            if (box := self.sandboxes.get(pod["metadata"]["uid"])) is not None and self.power[box.node] is Power.ON
        )

    def step(self) -> None:
        """Advance each Pod by one container, and let Kubernetes react to silent nodes."""
        for pod in self.server.list(Kind.POD):
            if pod["metadata"]["name"] in self.stalled or _failed(pod) or pod["spec"].get("schedulingGates"):
                continue
            if "nodeName" not in pod["spec"]:
                schedule(self.server, self.etcd, pod)
            elif self.power.get(pod["spec"]["nodeName"]) is Power.ON:
                if restores(pod):
                    self._restore(pod)
                elif streamer.streams(pod):
                    self._stream(pod)
                else:
                    self._end(pod) if "deletionTimestamp" in pod["metadata"] else self._run(pod)
        self._end_orphans()
        self._handle_silent_nodes()

    def _kill(self, uid: str) -> None:
        self.etcd.kill(uid)
        self.sandboxes.pop(uid, None)

    def _end(self, pod: Json) -> None:
        """End the processes first and report that, then remove the object."""
        metadata = pod["metadata"]
        if (sandbox := self.sandboxes.get(metadata["uid"])) is not None:
            self._kill(metadata["uid"])
            report(self.server, pod, pod_status.stopped(pod, stage=sandbox.stage, ran=metadata["uid"] in self.ran))
        else:
            self.server.remove(Kind.POD, metadata["namespace"], metadata["name"])

    def _restore(self, pod: Json) -> None:
        """Run a Pod of a restore: it starts, and has ended a second later."""
        metadata = pod["metadata"]
        if "deletionTimestamp" in metadata:
            self.sandboxes.pop(metadata["uid"], None)
            self.server.remove(Kind.POD, metadata["namespace"], metadata["name"])
        elif pod["status"]["phase"] == "Succeeded":
            return
        elif metadata["uid"] not in self.sandboxes:
            self.sandboxes[metadata["uid"]] = Sandbox(pod["spec"]["nodeName"], "10.244.0.1", "", {})
            report(self.server, pod, restore_pods.running(pod))
        else:
            claims = (self.server.find(Kind.CLAIM, metadata["namespace"], name) for name in claims_of(pod))
            uids = ["" if claim is None else claim["metadata"]["uid"] for claim in claims]
            about = pod["metadata"]
            old = int(secret_data(self.server, about["namespace"], about["name"]).get(MINIMUM_REVISION, 0))
            status = restore_pods.ended(pod, self.etcd, self.store, uids, now=self.server.now, old=old)
            report(self.server, pod, status)

    def _stream(self, pod: Json) -> None:
        """Run the Pod of the change stream. Before it ends, it uploads the last writes."""
        about = pod["metadata"]
        if pod["status"]["phase"] == "Running":
            streamer.upload(self, pod)
        if "deletionTimestamp" in about:
            self.server.remove(Kind.POD, about["namespace"], about["name"])
        else:
            report(self.server, pod, streamer.running())

    def _end_orphans(self) -> None:
        """End processes whose Pod is gone, on nodes whose kubelet can reach the API server."""
        pods = {pod["metadata"]["uid"] for pod in self.server.list(Kind.POD)}
        for uid, sandbox in list(self.sandboxes.items()):
            if uid not in pods and self.power[sandbox.node] is Power.ON:
                self._kill(uid)

    def _run(self, pod: Json) -> None:
        uid = pod["metadata"]["uid"]
        kubelet = Kubelet(self.server, self.etcd, self.missing_images, self.lazy_mounts, self.frozen_mounts)
        sandbox = self.sandboxes.get(uid)
        if sandbox is None:
            if not kubelet.mounts(pod):
                report(self.server, pod, pod_status.waiting_for_volume(pod, ran=uid in self.ran))
                return
            self._addresses += 1
            ip = f"10.244.{self._addresses // 250}.{self._addresses % 250}"
            sandbox = Sandbox(pod["spec"]["nodeName"], ip, stages(pod)[0], kubelet.files(pod))
        else:
            sandbox = kubelet.advanced(pod, sandbox)
        self.sandboxes[uid] = sandbox
        self.etcd.files[uid] = sandbox.files
        process = self.etcd.processes.get(uid)
        self.ran |= frozenset() if process is None else {uid}
        ready = process is not None and (process.serving or self.etcd.reads_ok(process)) and not process.learns
        ready = ready and self.etcd.alarms <= {"NOSPACE"}
        status = pod_status.running_status(
            pod,
            ip=sandbox.ip,
            stage=sandbox.stage,
            trouble=sandbox.trouble,
            running=sandbox.running,
            ready=ready and process is not None and self.etcd.leader_of(process) is not None,
            ran=uid in self.ran,
            injected=kubelet.injected(pod),
        )
        report(self.server, pod, status)

    def _handle_silent_nodes(self) -> None:
        """Do what Kubernetes does about silent nodes: mark them, evict their Pods, and remove Pods of deleted nodes.

        Nothing is evicted while all nodes are silent: then it may be the control plane that is disconnected.
        """
        now = self.server.now
        for found in self.server.list(Kind.NODE):
            name = found["metadata"]["name"]
            if name not in self.silent:
                self._report_ready(found, "True")
            elif now - self.silent[name] >= GRACE:
                self._report_ready(found, "Unknown")
        known = {found["metadata"]["name"] for found in self.server.list(Kind.NODE)}
        for pod in self.server.list(Kind.POD):
            metadata, name = pod["metadata"], pod["spec"].get("nodeName")
            if name is not None and name not in known:
                self.server.remove(Kind.POD, metadata["namespace"], metadata["name"])
            elif name in self.silent and now - self.silent[name] >= GRACE:
                report(self.server, pod, pod_status.not_ready(pod))
                if now - self.silent[name] >= GRACE + EVICTION and not known <= self.silent.keys():
                    self.server.delete(Kind.POD, metadata["namespace"], metadata["name"])

    def _report_ready(self, found: Json, status: str) -> None:
        (ready,) = found["status"]["conditions"]
        if ready["status"] != status or "lastTransitionTime" not in ready:
            changed = {**ready, "status": status, "lastTransitionTime": timestamp(self.server.now)}
            part = {"status": {"conditions": [changed]}}
            self.server.patch(Kind.NODE, "", found["metadata"]["name"], part, status=True)


def _failed(pod: Json) -> bool:
    """Return whether the Pod was evicted, so that only its object is left."""
    return bool(pod["status"]["phase"] == "Failed" and "deletionTimestamp" not in pod["metadata"])
