"""What install.yaml adds to Kubernetes' roles view, edit and admin. Each of them includes the one before."""

from __future__ import annotations

from itertools import product

import pytest
import yaml

from deploy.render import INSTALL

READ = ("get", "list", "watch")
WRITE = ("create", "update", "patch", "delete", "deletecollection")


@pytest.mark.parametrize(
    ("role", "verbs", "resources"),
    [
        (
            "view",
            READ,
            (
                "etcdclusters",
                "etcdclusters/scale",
                "etcdbackups",
                "etcdrestores",
                "etcdreverts",
                "etcdusers",
                "etcdbackupstores",
            ),
        ),
        (
            "edit",
            WRITE,
            ("etcdclusters", "etcdclusters/scale", "etcdbackups", "etcdrestores", "etcdreverts", "etcdusers"),
        ),
        ("admin", WRITE, ("etcdbackupstores",)),
    ],
)
def test_only_admins_may_write_stores_and_no_user_may_write_a_status(
    role: str, verbs: tuple[str, ...], resources: tuple[str, ...]
) -> None:
    label = f"rbac.authorization.k8s.io/aggregate-to-{role}"
    roles = [each for each in yaml.safe_load_all(INSTALL.read_text()) if each and each["kind"] == "ClusterRole"]
    rules = [rule for each in roles if each["metadata"]["labels"].get(label) == "true" for rule in each["rules"]]
    granted = {right for rule in rules for right in product(rule["apiGroups"], rule["resources"], rule["verbs"])}
    assert granted == set(product(["etcd-operator.dev"], resources, verbs))
