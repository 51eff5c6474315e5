"""A set of backup names that fits into a termination message."""

from __future__ import annotations

import base64
import zlib

import pytest

from etcd_operator.agent_api.name_set import compact, encode, may_have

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


def test_names_that_collide_with_one_salt_are_separated_by_another():
    names = (f"orders-{number:06}" for number in range(1, 10**6))
    twin = next(name for name in names if zlib.crc32(name.encode()) % 8192 == zlib.crc32(b"orders-000000") % 8192)
    assert not all(may_have(encode(["orders-000000"]), twin) for _ in range(5))


def test_a_set_of_the_released_agent_is_still_read():
    bits = (1 << zlib.crc32(b"0a1b2c3dnightly") % 8192).to_bytes(1024, "little")
    released = "0a1b2c3d" + base64.b64encode(bits).decode()
    assert (may_have(released, "nightly"), may_have(released, "weekly")) == (True, False)


@pytest.mark.parametrize("unreadable", ["", "3:of a later agent", encode([])[:-4]], ids=["empty", "newer", "cut off"])
def test_a_set_that_cannot_be_read_proves_nothing(unreadable):
    assert may_have(unreadable, "nightly")


def test_a_compact_set_has_all_names_and_is_shorter():
    found = compact(KEPT)
    assert all(may_have(found, name) for name in KEPT)
    assert not all(may_have(found, name) for name in GONE)
    assert len(found) < len(encode(KEPT)) / 2
    assert may_have(found[:-40], "nightly"), "it is cut off"
