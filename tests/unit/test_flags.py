"""The operator's flags say what to write when they reject a value."""

import click
import pytest

from etcd_operator.__main__ import run


def limit(value: str):
    arguments = ["--start-check-image=image", "--lease-namespace=system", f"--max-concurrent-maintenance={value}"]
    return run.make_context("run", arguments).params["max_concurrent_maintenance"]


@pytest.mark.parametrize("number", [0, 25])
def test_the_maintenance_limit_is_a_whole_number(number: int):
    assert limit(str(number)) == number


@pytest.mark.parametrize("value", ["-1", "ten", "2.5", ""])
def test_a_bad_maintenance_limit_gets_an_example(value: str):
    with pytest.raises(click.BadParameter, match="such as 10, or 0 for no limit"):
        limit(value)
