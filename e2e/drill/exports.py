"""Exports a cluster's objects and volumes, and restores them as Velero does."""

from e2e.drill.site import CLUSTER, NAME, Site
from e2e.drill.volumes import Volumes
from e2e.support.kube import Json, Kind

Exported = dict[Kind, list[Json]]


def export(site: Site, volumes: Volumes) -> Exported:
    """Copy the voters' volumes, and return the objects in the order in which they are restored."""
    kube, voters = site.kube, site.voters()
    for name in voters:
        volumes.copy(name)
    labelled = (Kind.SECRET, Kind.SERVICE, Kind.BUDGET)
    return {
        **{kind: kube.list(kind, site.namespace, labels=f"{CLUSTER}={NAME}") for kind in labelled},
        **{kind: [kube.get(kind, site.namespace, name) for name in voters] for kind in (Kind.CLAIM, Kind.POD)},
        Kind.CLUSTER: [kube.get(Kind.CLUSTER, site.namespace, NAME)],
    }


def restore(site: Site, volumes: Volumes, exported: Exported, *, pods: bool) -> list[str]:
    """Create the objects that don't exist, and return the names of the claims among them."""
    site.prepare()
    claims = []
    for kind, objects in exported.items():
        for each in objects if pods or kind is not Kind.POD else ():
            name, body = each["metadata"]["name"], _portable(each)
            if site.kube.find(kind, site.namespace, name) is None:
                if kind is Kind.CLAIM:
                    body["spec"]["volumeName"] = volumes.create_from_copy(name)
                    claims.append(name)
                site.kube.create(kind, site.namespace, body)
    return claims


def _portable(original: Json) -> Json:
    """Return an object without its status, UID and owners, and without what Kubernetes has assigned to it."""
    about, body = original["metadata"], {key: value for key, value in original.items() if key != "status"}
    notes = {key: value for key, value in about.get("annotations", {}).items() if not key.startswith("pv.kubernetes")}
    body["metadata"] = {"name": about["name"], "labels": about.get("labels", {}), "annotations": notes}
    if "spec" in body and body["spec"].get("clusterIP") != "None":
        assigned = {"clusterIP", "clusterIPs", "nodeName"}
        body["spec"] = {key: value for key, value in body["spec"].items() if key not in assigned}
    return body
