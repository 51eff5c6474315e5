"""A set of backup names that fits into a termination message."""

from __future__ import annotations

from etcd_operator.agent_api.name_set import encode, may_have

KEPT = [f"orders-{number}" for number in range(400)]
GONE = [f"orders-{number}" for number in range(400, 500)]


def test_a_name_that_is_in_the_set_is_never_missed() -> None:
    assert all(may_have(encode(KEPT), name) for name in KEPT)


def test_a_false_positive_disappears_in_a_later_set() -> None:
    hidden = set(GONE)
    for _ in range(20):
        found = encode(KEPT)
        hidden = {name for name in hidden if may_have(found, name)}
    assert hidden == set()


def test_the_size_of_the_set_does_not_depend_on_the_names() -> None:
    assert len(encode([])) == len(encode(KEPT)) < 1400
