"""What the operator's ClusterRole in deploy/install.yaml allows."""

from functools import cache
from pathlib import Path

import yaml

_MANIFEST = Path(__file__).parents[2] / "deploy" / "install.yaml"


@cache
def _granted():
    documents = _MANIFEST.read_text().split("\n---\n")
    roles = (yaml.safe_load(each) for each in documents if "\nkind: ClusterRole\n" in each)  # the CRDs take long
    (role,) = (each for each in roles if each["metadata"]["name"].endswith(":etcd-operator"))
    return {
        (verb, group, resource)
        for rule in role["rules"]
        for verb in rule["verbs"]
        for group in rule["apiGroups"]
        for resource in rule["resources"]
    }


def require_permission(verb, kind, *, status=False):
    """Raise AssertionError unless the operator may do this. It would handle a refusal, and so hide the mistake."""
    group, resource = kind.value.api_version.rpartition("/")[0], kind.value.plural + "/status" * status
    assert (verb, group, resource) in _granted(), f"the ClusterRole doesn't allow to {verb} {resource}"
