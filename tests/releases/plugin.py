"""Runs the `kubectl etcd` of any checkout against a real API server with a recorded cluster. No member runs."""

import json
import os
import secrets
import subprocess
import sys
from datetime import UTC, datetime

from e2e.cluster import binaries
from etcd_operator import pki
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_UID
from tests.integration.plugin.objects import Shop
from tests.releases.backups import fields
from tests.releases.interface import importing
from tests.unit.plugin.recorded import NODE_OF

COMMANDS = (
    "status",
    "status orders",
    "why orders",
    "events orders",
    "backups orders",
    "certificates orders",
    "what-if orders --replicas=5",
    "what-if orders --replicas=0",
    "what-if orders --drain=etcd-operator-1",
    "what-if orders --lose-node=etcd-operator-1 --lose-node=etcd-operator-2",
    "restore orders",
    "restore orders --from-backup --dry-run",
    "backup orders --name=now",
    "status missing",
    "status orders --no-such-flag",
)


def answers(server, checkout, release):
    """Return the exit code and the fields of the JSON of each command, for a cluster with the status of `release`."""
    shop = Shop(server, f"release-{secrets.token_hex(3)}").fill()
    status = release.read("clusters.json")["stable"]["EtcdCluster"]["status"]
    shop.patch("etcdclusters/orders/status", {"status": {"certificates": status["certificates"]}})
    ca = pki.new_ca("orders", fresh=pki.fresh(), now=datetime.now(UTC)).certificate
    labels = {CLUSTER: "orders", CLUSTER_UID: shop.get("etcdclusters/orders")["metadata"]["uid"]}
    about = {"name": "orders-client-ca", "labels": labels}
    shop.create("secrets", {"metadata": about, "stringData": {"tls.crt": ca.decode()}})
    shop.patch("leases/etcd-operator", {"spec": {"renewTime": "2100-01-01T00:00:00.000000Z"}})
    environment = importing(checkout) | {
        "PATH": f"{binaries.ensure('kubectl').parent}{os.pathsep}{os.defpath}",
        "HOME": str(server.directory),
        "KUBECONFIG": str(server.kubeconfig),
        "KUBECTL_ETCD_LEASE": f"{shop.namespace}/etcd-operator",
    }
    ready = {"conditions": [{"type": "Ready", "status": "True"}]}
    for node in NODE_OF.values():
        server.request("POST", "/api/v1/nodes", {"metadata": {"name": node}, "status": ready})
    try:
        return {command: _run(f"{command} --namespace={shop.namespace}", environment) for command in COMMANDS}
    finally:
        for node in NODE_OF.values():
            server.request("DELETE", f"/api/v1/nodes/{node}")


def _run(command, environment):
    arguments = [sys.executable, "-P", "-m", "kubectl_etcd", *command.split(), "--output=json"]
    done = subprocess.run(arguments, env=environment, capture_output=True, text=True, timeout=300, check=False)
    assert not any(sign in done.stderr for sign in ("Traceback", "error: unexpected")), done.stderr
    printed = fields(json.loads(done.stdout)) if done.stdout else []
    return {"exitCode": done.returncode, "fields": [each for each in printed if "managedFields" not in each]}
