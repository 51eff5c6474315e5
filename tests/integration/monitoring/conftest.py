"""Renders the chart deploy/monitoring with the real Helm."""

import pytest
import yaml

from deploy.render import OLDEST_KUBERNETES, STACK
from tests.integration.deploy.helm import Programs


@pytest.fixture(scope="session")
def helm(tmp_path_factory):
    """Helm without an API server."""
    return Programs(tmp_path_factory.mktemp("home"))


@pytest.fixture(scope="session")
def stack(helm):
    """A function that returns the objects of the release `team` in the namespace `shop`, by kind and name."""

    def render(**values):
        file = helm.home / "values.yaml"
        file.write_text(yaml.safe_dump(values))
        options = ("--namespace=shop", f"--kube-version={OLDEST_KUBERNETES}", f"--values={file}")
        objects = [
            each
            for each in yaml.load_all(helm.helm("template", "team", str(STACK), *options), yaml.CSafeLoader)
            if each
        ]
        return {_key(each): each for each in objects}

    return render


def _key(manifest):
    """Return Kind/name, with the namespace in front unless it is the release's."""
    namespace = manifest["metadata"].get("namespace", "shop")
    return f"{'' if namespace == 'shop' else namespace + '/'}{manifest['kind']}/{manifest['metadata']['name']}"
