"""Generates derived files: the charts' copies of CRDs, rules and dashboards, install.yaml, and pages of the docs.

Run `python -m deploy.render` after changes to crds/, the chart, or the data that the pages show. Tests compare the
results.
"""  # noqa: INP001 - deploy/ is a folder of manifests with one program, not a package

from __future__ import annotations

import subprocess
from pathlib import Path

from deploy import metrics_page, status_page, versions_page
from e2e.cluster import binaries

ROOT = Path(__file__).parents[1]
CHART = ROOT / "deploy" / "chart"
STACK = ROOT / "deploy" / "monitoring"
OBSERVABILITY = ROOT / "deploy" / "observability"
INSTALL = ROOT / "deploy" / "install.yaml"
NAMESPACE = "etcd-operator-system"
OLDEST_KUBERNETES = "1.30.0"
"""The Kubernetes version for which Helm renders. No template depends on a newer one."""

HEADER = f"""\
# Installs the operator with kubectl alone: kubectl apply -f install.yaml
# Generated from deploy/chart by deploy/render.py. Do not edit.
apiVersion: v1
kind: Namespace
metadata:
  name: {NAMESPACE}
  labels:
    pod-security.kubernetes.io/enforce: restricted
"""


def definitions() -> dict[Path, Path]:
    """Return the path of the chart's copy of each CRD, from which Helm upgrades it, with its content."""
    return {source: CHART / "files" / source.name for source in sorted((ROOT / "crds").glob("*.yaml"))}


def shared() -> dict[Path, str]:
    """Return the path and content of each file that both charts get from deploy/observability."""
    from deploy.observability import dashboards, panels

    files = {f"generated/{name}": (OBSERVABILITY / name).read_text() for name in ("members.yaml", "rules.yaml")}
    files |= {f"generated/{board.uid}.json": dashboards.rendered(board) for board in panels.BOARDS}
    copies = {chart / name: text for chart in (CHART, STACK) for name, text in files.items()}
    # All charts of a release share the names of their templates, and the two may have different versions.
    templates = (OBSERVABILITY / "_shared.tpl").read_text()
    for chart, name in ((CHART, "etcd-operator"), (STACK, "etcd-monitoring")):
        copies[chart / "templates/_shared.tpl"] = templates.replace('"observability.', f'"{name}.observability.')
    return copies


def rendered(helm: Path) -> str:
    """Return install.yaml, rendered by `helm` with the chart's default values."""
    command = [str(helm), "template", "etcd-operator", str(CHART)]
    command += [f"--namespace={NAMESPACE}", f"--kube-version={OLDEST_KUBERNETES}"]
    result = subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE)  # noqa: S603
    return HEADER + result.stdout


def write() -> None:
    """Write all derived files."""
    for source, copy in definitions().items():
        copy.write_bytes(source.read_bytes())
    for path, text in shared().items():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
    INSTALL.write_text(rendered(binaries.ensure("helm")))
    versions_page.PAGE.write_text(versions_page.rendered())
    status_page.PAGE.write_text(status_page.rendered())
    metrics_page.PAGE.write_text(metrics_page.rendered())


if __name__ == "__main__":
    write()
