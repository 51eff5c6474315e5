"""The simulated kubelet: advances a Pod by one container at a time, with its Secrets and volume as they are then."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING

from etcd_operator.resources.containers import DEFRAGMENT_CONTAINER
from etcd_operator.resources.flags import DATA_DIR
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.pod import ETCD_CONTAINER, START_CHECK_CONTAINER, START_COMMAND
from etcd_operator.startcheck import check as startcheck
from tests.simulation import peers
from tests.simulation.controllers import claim_of, warn
from tests.simulation.kubernetes import secret_data
from tests.simulation.pod_status import ContainerFailure, back_off, is_sidecar, just_exited, stages
from tests.simulation.process import Exit, Launch
from tests.simulation.volumes import Mounted

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.kube.port import Json
    from tests.simulation.etcd import Etcd
    from tests.simulation.kubernetes import ApiServer

FAILS = ["false"]
"""The command of an injected container that exits with an error as soon as it starts."""

_NO_SUCH_FILE = (
    "failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: "
    'unable to start container process: exec: "{0}": stat {0}: no such file or directory: unknown'
)


@dataclass(frozen=True, slots=True)
class Sandbox:
    """A Pod on its node. `stage` is the container that runs, or runs next, and `files` is what it mounts of Secrets.

    `environment` is set while a start check waits for other members. It was read when the container started. `synced`
    are the Pod's annotations when the files were last refreshed.
    """

    node: str
    ip: str
    stage: str
    files: Mapping[str, bytes]
    running: bool = False
    trouble: ContainerFailure | None = None
    environment: Mapping[str, str] | None = None
    synced: str = ""


@dataclass(frozen=True, slots=True)
class Kubelet:
    """What a kubelet can see of the world. Images in `missing_images` can't be pulled.

    With `lazy_mounts`, it refreshes a mounted Secret only when the Pod changes; for `frozen_mounts` never.
    """

    server: ApiServer
    etcd: Etcd
    missing_images: frozenset[str]
    lazy_mounts: bool = False
    frozen_mounts: frozenset[str] = frozenset()

    def advanced(self, pod: Json, sandbox: Sandbox) -> Sandbox:
        """Return the sandbox one container further, or with what keeps it from getting there."""
        sandbox = self._refreshed(pod, sandbox)
        match sandbox.stage:
            case _ if pod["metadata"]["uid"] in self.etcd.processes:
                return sandbox if sandbox.trouble is None else replace(sandbox, trouble=None)
            case stage if stage == ETCD_CONTAINER and sandbox.running and sandbox.trouble is None:
                return replace(sandbox, trouble=just_exited(self._exit(pod)), running=False)
            case stage if image_trouble := self._pull(pod, stage):
                return replace(sandbox, trouble=image_trouble, running=False)
            case stage if stage == START_CHECK_CONTAINER:
                return self._check(pod, sandbox)
            case stage if stage == ETCD_CONTAINER:
                return self._start(pod, sandbox)
            case stage:
                return self._defragment(pod, sandbox) if stage == DEFRAGMENT_CONTAINER else _initialized(pod, sandbox)

    def injected(self, pod: Json) -> dict[str, ContainerFailure | None]:
        """Return the injected containers that run beside etcd, each with the reason why it doesn't run, if any."""
        spec = pod["spec"]
        sidecars = [body for body in spec["initContainers"] if is_sidecar(body)]
        beside = [*sidecars, *(body for body in spec["containers"] if body["name"] != ETCD_CONTAINER)]
        return {body["name"]: self._pull(pod, body["name"]) or _failure(pod, body) for body in beside}

    def mounts(self, pod: Json) -> bool:
        """Return whether the volume and the Secrets that the Pod mounts exist. An event says what is missing."""
        metadata = pod["metadata"]
        if self._claim_uid(pod) not in self.etcd.volumes:
            words = f'MountVolume.SetUp failed for volume "{claim_of(pod)}": path does not exist'
            warn(self.server, metadata, "FailedMount", words)
            return False
        for volume in pod["spec"]["volumes"]:
            source = volume.get("secret")
            if source is None:
                continue
            found = secret_data(self.server, metadata["namespace"], source["secretName"])
            if any(item["key"] not in found for item in source["items"]):
                words = f'MountVolume.SetUp failed: secret "{source["secretName"]}" not found'
                warn(self.server, metadata, "FailedMount", words)
                return False
        return True

    def files(self, pod: Json) -> dict[str, bytes]:
        """Return what can be mounted of the member's Secret."""
        return secret_data(self.server, pod["metadata"]["namespace"], pod["metadata"]["name"])

    def _refreshed(self, pod: Json, sandbox: Sandbox) -> Sandbox:
        """Return the sandbox with the current files. They stay when the Secret is deleted."""
        synced = str(pod["metadata"].get("annotations")) if self.lazy_mounts else ""
        if pod["metadata"]["name"] in self.frozen_mounts or (self.lazy_mounts and synced == sandbox.synced):
            return sandbox
        return replace(sandbox, files={**sandbox.files, **self.files(pod)}, synced=synced)

    def _pull(self, pod: Json, stage: str) -> ContainerFailure | None:
        image = _container(pod, stage)["image"]
        if image not in self.missing_images:
            return None
        return ContainerFailure("ImagePullBackOff", f'Back-off pulling image "{image}"')

    def _environment(self, pod: Json, container: Json) -> Mapping[str, str] | ContainerFailure:
        """Return the variables of a container, with the current content of their Secrets."""
        values: dict[str, str] = {}
        for variable in container.get("env", ()):
            if "value" in variable:
                values[variable["name"]] = variable["value"]
                continue
            if path := variable["valueFrom"].get("fieldRef", {}).get("fieldPath"):
                values[variable["name"]] = pod["metadata"]["annotations"].get(path.split("'")[1], "")
                continue
            source = variable["valueFrom"]["secretKeyRef"]
            found = secret_data(self.server, pod["metadata"]["namespace"], source["name"])
            if source["key"] not in found and source.get("optional"):
                continue
            if source["key"] not in found:
                missing = f'secret "{source["name"]}" not found' if not found else f"couldn't find key {source['key']}"
                return ContainerFailure("CreateContainerConfigError", missing)
            values[variable["name"]] = found[source["key"]].decode()
        return values

    def _check(self, pod: Json, sandbox: Sandbox) -> Sandbox:
        """Run the real start check on the volume. It may have to wait for other members."""
        container, metadata = _container(pod, START_CHECK_CONTAINER), pod["metadata"]
        environment = sandbox.environment or self._environment(pod, container)
        if isinstance(environment, ContainerFailure):
            return replace(sandbox, trouble=environment, running=False)
        options = dict(argument.removeprefix("--").partition("=")[::2] for argument in container["args"])
        volume = Mounted(dict(self.etcd.volumes[self._claim_uid(pod)]))
        data, minimum = (
            self.etcd.stored.get(self._claim_uid(pod)),
            environment.get(startcheck.MINIMUM_REVISION_VARIABLE),
        )
        too_old = data and minimum and startcheck.too_old(options["name"], data.log.revision, minimum=int(minimum))
        try:
            verdict = too_old or startcheck.check(
                options["name"],
                volume.at(PurePosixPath(options["data-dir"])),
                may_bootstrap=startcheck.members_of(_expanded(options["initial-cluster"], environment)),
                etcd=Path(options["etcd"]),
                ever_started=peers.PeerQuery(self.etcd, metadata["name"], options, sandbox.files).ever_started,
            )
        except peers.Waiting:
            return replace(sandbox, trouble=None, running=True, environment=environment)
        self.etcd.volumes[self._claim_uid(pod)] = volume.files
        if verdict.code is startcheck.ExitCode.PASSED:
            return _next(pod, sandbox)
        trouble = back_off(container["name"], pod, code=verdict.code, reason="Error", message=verdict.to_json())
        return replace(sandbox, trouble=trouble.after(sandbox.trouble), running=False, environment=None)

    def _defragment(self, pod, sandbox):
        container, claim = _container(pod, DEFRAGMENT_CONTAINER), self._claim_uid(pod)
        environment, database = self._environment(pod, container), self.etcd.databases.get(claim)
        if database is None or "--help=true" in (_expanded(each, environment) for each in container["args"]):
            return _next(pod, sandbox)
        if not database.can_defragment:
            trouble = back_off(container["name"], pod, code=1, reason="Error", message="Error: no space left on device")
            return replace(sandbox, trouble=trouble.after(sandbox.trouble), running=False)
        self.etcd.databases = {**self.etcd.databases, claim: replace(database, size=database.in_use)}
        return _next(pod, sandbox)

    def _start(self, pod: Json, sandbox: Sandbox) -> Sandbox:
        """Start etcd as the container runtime does: through the link on the volume."""
        container, metadata, claim = _container(pod, ETCD_CONTAINER), pod["metadata"], self._claim_uid(pod)
        environment, before = self._environment(pod, container), self.etcd.exits.get(metadata["uid"])
        if isinstance(environment, ContainerFailure):
            return replace(sandbox, trouble=environment, running=False)
        link = PurePosixPath(container["command"][0])
        if link.is_relative_to(DATA_DIR) and link not in self.etcd.volumes.get(claim, {}):
            message = _NO_SUCH_FILE.format(START_COMMAND)
            trouble = back_off(container["name"], pod, code=128, reason="StartError", message=message)
            return replace(sandbox, trouble=trouble.after(sandbox.trouble), running=False)
        started = self.etcd.launch(
            Launch(
                namespace=metadata["namespace"],
                pod=metadata["uid"],
                claim=claim,
                member=metadata["name"],
                ip=sandbox.ip,
                version=container["image"].rpartition(":v")[2],
                arguments=tuple(_expanded(argument, environment) for argument in container["args"]),
                environment=environment,
                files=sandbox.files,
            )
        )
        ended = started if isinstance(started, Exit) else before
        # A process that crashed before counts as running only once it lasts. Otherwise each attempt changes the status.
        crashed = None if ended is None else _crashed(pod, ended).after(sandbox.trouble)
        return replace(sandbox, trouble=crashed, running=not isinstance(started, Exit))

    def _exit(self, pod: Json) -> Exit:
        """Return how etcd exited: on its own, or because it was killed."""
        return self.etcd.exits.get(pod["metadata"]["uid"], Exit(137, ""))

    def _claim_uid(self, pod: Json) -> str:
        claim = self.server.find(Kind.CLAIM, pod["metadata"]["namespace"], claim_of(pod))
        return "" if claim is None else str(claim["metadata"]["uid"])


def _next(pod: Json, sandbox: Sandbox) -> Sandbox:
    order = stages(pod)
    following = order[order.index(sandbox.stage) + 1]
    return replace(sandbox, stage=following, running=False, trouble=None, environment=None)


def _initialized(pod: Json, sandbox: Sandbox) -> Sandbox:
    """Run an init container that only has to succeed. A sidecar counts as started even if it fails afterwards."""
    container = _container(pod, sandbox.stage)
    trouble = None if is_sidecar(container) else _failure(pod, container)
    if trouble is None:
        return _next(pod, sandbox)
    return replace(sandbox, trouble=trouble.after(sandbox.trouble), running=False)


def _failure(pod: Json, container: Json) -> ContainerFailure | None:
    """Return how an injected container fails at each start; None if it doesn't."""
    if container.get("command") != FAILS:
        return None
    return back_off(container["name"], pod, code=1, reason="Error", message="cannot reach the control plane")


def _crashed(pod: Json, ended: Exit) -> ContainerFailure:
    reason, message = ("Error", ended.message) if ended.code else ("Completed", "")
    return back_off(ETCD_CONTAINER, pod, code=ended.code, reason=reason, message=message)


def _container(pod: Json, name: str) -> Json:
    every = [*pod["spec"]["initContainers"], *pod["spec"]["containers"]]
    found: Json = next(container for container in every if container["name"] == name)
    return found


def _expanded(argument: str, environment: Mapping[str, str]) -> str:
    """Return the argument with `$(NAME)` replaced by its value and `$$` by `$`, as the kubelet does."""
    for name, value in environment.items():
        argument = argument.replace(f"$({name})", value)
    return argument.replace("$$", "$")
