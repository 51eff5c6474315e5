"""Accidents at every moment of an operation on a cluster, or at as many as `--moments` says."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.simulation.explore import spread
from tests.simulation.interruptions import ALL
from tests.simulation.process_pool import Job

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.mark.parametrize("job", [Job(operation) for operation in ALL], ids=str)
def test_a_cluster_recovers_from_accidents_during(explored: Callable[[Job], None], job: Job) -> None:
    explored(job)


def test_accidents_at_a_few_moments_each_cover_all_moments_together() -> None:
    assert [spread(range(9), 3, offset=accident) for accident in range(3)] == [[0, 3, 6], [1, 4, 7], [2, 5, 8]]


@pytest.mark.parametrize("count", [None, 9, 10])
def test_all_moments_are_tried_unless_they_exceed_the_limit(count: int | None) -> None:
    assert spread(range(9), count, offset=1) == range(9)
