"""Options for the first start of a Pod: to defragment before etcd starts, and to skip the comparison with its peers.

They are variables, which the kubelet takes from the Pod's annotations at each start of a container. The operator resets
the annotations afterwards, so a later crash or reboot is followed by a quick start with the check.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api import GROUP
from etcd_operator.resources.containers import defragment_container
from etcd_operator.resources.flags import corruption_checks

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.api.effective import EffectiveSpec
    from etcd_operator.resources.start import Restart

DEFRAGMENT_AT_START = f"{GROUP}/defragment-at-start"
"""1 while the Pod defragments when it starts, and otherwise 0. Pods of earlier releases pass it to etcd."""

SKIP_DEFRAGMENTATION = f"{GROUP}/skip-defragmentation"
"""The opposite, as the flag of `etcdutl` needs it."""

INITIAL_CHECK = f"{GROUP}/initial-check"
"""Whether etcd compares its data with its peers' data when it starts. That pauses their writes."""

USUAL = {DEFRAGMENT_AT_START: "0", SKIP_DEFRAGMENTATION: "true", INITIAL_CHECK: "true"}


def with_start_options(pod: Json, spec: EffectiveSpec, start: Restart) -> Json:
    """Return the Pod with the options of `start`. Without any, it is unchanged."""
    if not (start.defragment or start.skip_initial_check):
        return pod
    check, inits, (etcd, *others) = corruption_checks(spec)[0], pod["spec"]["initContainers"], pod["spec"]["containers"]
    args = [check.replace("=true", "=$(INITIAL_CHECK)", 1) if each == check else each for each in etcd["args"]]
    etcd = _reading({**etcd, "args": args}, "INITIAL_CHECK", INITIAL_CHECK)
    options = {DEFRAGMENT_AT_START: str(int(start.defragment)), INITIAL_CHECK: "false"}
    if start.defragment:
        # Init containers run again after a reboot, and etcd's image has no shell that could skip the command.
        inits = [*inits, _reading(defragment_container(spec, "--help=$(SKIP)"), "SKIP", SKIP_DEFRAGMENTATION)]
        options[SKIP_DEFRAGMENTATION] = "false"
    return {
        **pod,
        "metadata": {**pod["metadata"], "annotations": pod["metadata"]["annotations"] | options},
        "spec": {**pod["spec"], "initContainers": inits, "containers": [etcd, *others]},
    }


def _reading(container: Json, variable: str, annotation: str) -> Json:
    source = {"fieldRef": {"fieldPath": f"metadata.annotations['{annotation}']"}}
    return {**container, "env": [*container["env"], {"name": variable, "valueFrom": source}]}
