"""The GitHub workflow is valid, and publishes under the names that the chart and install.yaml use."""

import os
import subprocess

import yaml

from deploy.render import CHART, ROOT
from e2e.cluster import binaries, versions

WORKFLOW = ROOT / ".github" / "workflows" / "ci.yaml"
JOBS = yaml.safe_load(WORKFLOW.read_text())["jobs"]
VERSION = yaml.safe_load((CHART / "Chart.yaml").read_text())["version"]


def test_actionlint_accepts_the_workflows():
    # Otherwise the result depends on whether this machine has these two linters.
    command = [binaries.ensure("actionlint"), "-shellcheck=", "-pyflakes=", *WORKFLOW.parent.iterdir()]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_all_versions_of_kubernetes_are_tested_before_a_release():
    assert JOBS["test"]["strategy"]["matrix"]["kubernetes"] == list(versions.KUBERNETES)
    assert "test" in JOBS["publish"]["needs"]


def test_a_release_needs_every_shard_of_all_tests():
    assert "test-all" in JOBS["publish"]["needs"]
    job = yaml.safe_load((ROOT / JOBS["test-all"]["uses"]).read_text())["jobs"]["shard"]
    shards = job["strategy"]["matrix"]["shard"]
    assert shards == [f"{number + 1}/{len(shards)}" for number in range(len(shards))]


def test_a_tag_publishes_the_image_that_the_chart_installs(tmp_path):
    assert read_names(f"v{VERSION}", tmp_path / "env").returncode == 0
    repository = yaml.safe_load((CHART / "values.yaml").read_text())["image"]["repository"]
    registry, owner, _ = repository.split("/")
    assert (tmp_path / "env").read_text().splitlines() == [
        f"IMAGE={repository}:{VERSION}",
        f"REGISTRY={registry}",
        f"CHARTS=oci://{registry}/{owner}/charts",
    ]


def test_a_tag_of_another_version_is_rejected(tmp_path):
    done = read_names("v0.0.1", tmp_path / "env")
    assert done.returncode == 1
    assert "The tag is v0.0.1, but deploy/install.yaml installs" in done.stderr


def read_names(tag, into):
    """Run the step that chooses the names, as GitHub does for `tag`."""
    (script,) = (step["run"] for step in JOBS["publish"]["steps"] if step.get("id") == "names")
    environment = {"PATH": os.environ["PATH"], "GITHUB_REF_NAME": tag, "GITHUB_ENV": str(into)}
    command = ["bash", "-eo", "pipefail", "-c", script]
    return subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
