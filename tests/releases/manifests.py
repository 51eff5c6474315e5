"""Finds the manifests that the documentation of a checkout shows, and tries manifests on an API server."""

import re
from contextlib import suppress

import yaml

from e2e.support.apiserver import RefusedError

_BLOCK = re.compile(r"^ *(?:```yaml|.*<<'?EOF'?)\n(.*?)^ *(?:```|EOF)", re.DOTALL | re.MULTILINE)


def install_definitions(server, checkout):
    """Let the API server serve the CRDs of `checkout`."""
    for definition in sorted((checkout / "crds").glob("*.yaml")):
        server.install(definition)


def accepted(server, manifest):
    """Return what the API server would store for a manifest. Raises RefusedError."""
    path = f"/apis/{manifest['apiVersion']}/namespaces/default/{manifest['kind'].lower()}s"
    return server.request("POST", f"{path}?dryRun=All&fieldValidation=Strict", manifest)


def examples(server, checkout):
    """Return the examples that the API server accepts. A `spec` alone is completed to an EtcdCluster."""
    found = []
    for page in (checkout / "README.md", *sorted((checkout / "docs").rglob("*.md"))):
        for block in _BLOCK.findall(page.read_text()):
            with suppress(yaml.YAMLError):
                found += filter(None, map(_manifest, yaml.safe_load_all(block)))
    return [each for number, each in enumerate(found) if each not in found[:number] and _is_accepted(server, each)]


def _manifest(document):
    if not isinstance(document, dict) or not isinstance(spec := document.get("spec"), dict):
        return None
    if document.keys() == {"spec"}:
        spec = {"replicas": 3, "version": "3.6.16"} | spec
        document = {"apiVersion": "etcd-operator.dev/v1alpha1", "kind": "EtcdCluster"}
    if not document.get("apiVersion", "").startswith("etcd-operator.dev/"):
        return None
    return document | {"metadata": {"name": "example"}, "spec": spec}


def _is_accepted(server, manifest):
    try:
        accepted(server, manifest)
    except RefusedError:
        return False
    return True
