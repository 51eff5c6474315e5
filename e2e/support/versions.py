"""Parameters for tests that run with each version of etcd."""

import pytest


def each_etcd(versions):
    """Return a parameter for each of these minor versions or releases, marked so that `--etcd` can select it."""
    return [pytest.param(version, id=str(version), marks=pytest.mark.etcd(_minor(version))) for version in versions]


def _minor(version):
    return ".".join(str(version).split(".")[:2])
