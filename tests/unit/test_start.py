"""What the operator finds out about the API server when it starts."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from etcd_operator.kube.errors import from_response
from etcd_operator.operator import SELECTOR_ATTEMPTS, _backup_selector
from etcd_operator.runtime.watches import UNFINISHED
from tests.unit.virtual_time import run

NEW_CRD = from_response(429, {"message": "storage is (re)initializing"}, retry_after=1)
OLD_CRD = from_response(400, {"message": "field label not supported: status.phase"}, retry_after=None)


@pytest.mark.parametrize(
    ("answers", "selector"),
    [([NEW_CRD, NEW_CRD, []], UNFINISHED), ([OLD_CRD], ""), ([NEW_CRD] * SELECTOR_ATTEMPTS, "")],
    ids=["a CRD that was just installed", "an older CRD", "a lasting failure"],
)
def test_finished_backups_are_left_out_unless_the_api_server_cannot_do_that(answers, selector):
    kube = AsyncMock(list=AsyncMock(side_effect=answers))
    assert run(_backup_selector(kube, SimpleNamespace(namespaces=("shop",)))) == selector
    assert kube.list.call_count == len(answers)
