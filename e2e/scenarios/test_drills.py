"""Fixed disasters, handled as on-call would. `make drill` runs random ones."""

import pytest

from e2e.cluster import ExistingClusterError
from e2e.drill.plans import FIXED
from e2e.drill.run import run, shared_store


@pytest.fixture(scope="module")
def store(cluster, kube):
    try:
        with shared_store(cluster, kube) as started:
            yield started
    except ExistingClusterError as error:
        pytest.skip(str(error))


@pytest.mark.parametrize("name", FIXED)
def test_the_newest_data_comes_back_and_the_stated_loss_is_true(cluster, store, name):
    result = run(name, cluster, store)
    assert result.findings == [], result.transcript.read_text()
