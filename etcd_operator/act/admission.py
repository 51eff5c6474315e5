"""Creates Pods and Jobs in the form that their namespace admits.

OpenShift rejects a user outside of the namespace's range, and assigns one to Pods that have none. Dry runs find that
out without a permission or a setting. Where the default user is allowed it stays, because it owns the volumes' files.
`chosen` are the fields of `spec.pod.securityContext`, which always stay.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.act.resource_quota import is_over_quota
from etcd_operator.kube.errors import Refused
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.security import has_ids, without_default_ids

if TYPE_CHECKING:
    from collections.abc import Collection

    from etcd_operator.kube.port import Json, Kube

_SUFFIX = "-dry-run"
"""The API server returns the admitted Pod only if its name is free."""


async def create_pod(kube: Kube, namespace: str, pod: Json, chosen: Collection[str], *, dry_run: bool = False) -> None:
    """Create the Pod, without the default IDs if the namespace rejects them and assigns others. Raises KubeError."""
    try:
        await kube.create(Kind.POD, namespace, pod, dry_run=dry_run)
    except Refused as refusal:
        await _require_assigned_ids(kube, namespace, pod, chosen, refusal)
        await kube.create(Kind.POD, namespace, without_default_ids(pod, chosen), dry_run=dry_run)


async def create_job(kube: Kube, namespace: str, job: Json, chosen: Collection[str]) -> None:
    """Create the Job, without the default IDs if the namespace rejects them and assigns others. Raises KubeError.

    If its Pods are rejected for another reason, it is created anyway: Kubernetes retries them, and reports why.
    """
    template = job["spec"]["template"]
    about = {**template["metadata"], "name": job["metadata"]["name"]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": about, "spec": template["spec"]}
    try:
        await kube.create(Kind.POD, namespace, pod, dry_run=True)
    except Refused as refusal:
        try:
            await _require_assigned_ids(kube, namespace, pod, chosen, refusal)
            template = without_default_ids(template, chosen)
        except Refused as second:
            if is_over_quota(second) and not is_over_quota(refusal):  # a Job can't be changed once that is known
                raise
    await kube.create(Kind.JOB, namespace, {**job, "spec": {**job["spec"], "template": template}})


async def _require_assigned_ids(
    kube: Kube, namespace: str, pod: Json, chosen: Collection[str], refusal: Refused
) -> None:
    """Raise Refused unless the Pod that got `refusal` is admitted without the default IDs, and gets others."""
    unassigned = without_default_ids(pod, chosen)
    if unassigned == pod or is_over_quota(refusal):
        raise refusal
    renamed = {**unassigned, "metadata": {**pod["metadata"], "name": pod["metadata"]["name"] + _SUFFIX}}
    try:
        admitted = await kube.create(Kind.POD, namespace, renamed, dry_run=True)
    except Refused as second:
        message = second.message.replace(_SUFFIX, "")
        if message != refusal.message and not is_over_quota(second):
            message = f"{message}; and with the default user: {refusal.message}"
        raise Refused(message, code=second.code, reason=second.reason) from second
    if not has_ids(admitted):
        way = "set runAsUser, runAsGroup and fsGroup in pod.securityContext to IDs that the namespace allows"
        raise Refused(f"{refusal.message}; {way}", code=refusal.code, reason=refusal.reason)
