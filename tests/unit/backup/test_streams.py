"""How a snapshot is compressed, encrypted and checked while it is transferred."""

from __future__ import annotations

import hashlib
import random
import time
from functools import partial
from typing import TYPE_CHECKING

import pyrage
import pytest

from etcd_backup import codecs
from etcd_backup.errors import DamagedError, InputError
from etcd_backup.formats.snapshot import HashCheck
from etcd_backup.pipeline import Pipeline, StalledError
from etcd_backup.store.body import Body

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_backup.pipeline import Pipe

CONTENT = random.Random(1).randbytes(3_000_000) + bytes(3_000_000)  # noqa: S311 - the same for each run
IDENTITY = pyrage.x25519.Identity.generate()
ENCRYPT = partial(codecs.encrypt, recipients=[IDENTITY.to_public()])
DECRYPT = partial(codecs.decrypt, identities=[IDENTITY], recipients=[str(IDENTITY.to_public())])


def passed(content: bytes, *steps: Callable[[Pipe[bytes], Pipe[bytes]], None], block: int = 1_000_000) -> bytes:
    """Return `content` after it has passed through the steps."""
    pipeline = Pipeline(stall=10, deadline=time.monotonic() + 30)
    source: Pipe[bytes] = pipeline.pipe()

    def write(first: Pipe[bytes]) -> None:
        for start in range(0, len(content), block):
            first.put(content[start : start + block])
        first.end()

    pipeline.start("write", partial(write, source))
    for number, step in enumerate(steps):
        sink: Pipe[bytes] = pipeline.pipe()
        pipeline.start(str(number), partial(step, source, sink))
        source = sink
    received: list[bytes] = []
    pipeline.start("read", lambda: received.extend(source))
    pipeline.wait()
    return b"".join(received)


@pytest.mark.parametrize("content", [b"", b"x", CONTENT])
def test_a_stream_is_restored_unchanged(content: bytes) -> None:
    assert passed(content, codecs.compress, ENCRYPT, DECRYPT, codecs.decompress) == content


@pytest.mark.parametrize(
    ("change", "message"),
    [
        pytest.param(lambda stored: stored[:-1], "can't be decrypted", id="a byte cut off"),
        pytest.param(lambda stored: stored[: len(stored) // 2], "can't be decrypted", id="half of it"),
        pytest.param(lambda stored: stored + b"x", "can't be decrypted", id="a byte added"),
        pytest.param(lambda stored: stored[:70] + b"~" + stored[71:], "can't be decrypted", id="its header changed"),
        pytest.param(lambda stored: stored[:-99] + b"~~" + stored[-97:], "can't be decrypted", id="bytes changed"),
    ],
)
def test_damage_to_an_encrypted_stream_is_detected(change: Callable[[bytes], bytes], message: str) -> None:
    stored = passed(CONTENT, codecs.compress, ENCRYPT)
    with pytest.raises(DamagedError, match=message):
        passed(change(stored), DECRYPT, codecs.decompress)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        pytest.param(lambda stored: stored[:-1], "cut off", id="a byte cut off"),
        pytest.param(lambda _: b"", "cut off", id="nothing left"),
        pytest.param(lambda stored: stored + b"x", "continues after the end", id="a byte added"),
        pytest.param(lambda stored: stored[:-99] + b"~~" + stored[-97:], "can't be decompressed", id="bytes changed"),
    ],
)
def test_damage_to_a_compressed_stream_is_detected(change: Callable[[bytes], bytes], message: str) -> None:
    stored = passed(CONTENT, codecs.compress)
    with pytest.raises(DamagedError, match=message):
        passed(change(stored), codecs.decompress)


def test_a_wrong_key_is_not_reported_as_damage() -> None:
    stored = passed(CONTENT, ENCRYPT)
    with pytest.raises(InputError, match="encrypted for other keys"):
        passed(stored, partial(codecs.decrypt, identities=[pyrage.x25519.Identity.generate()], recipients=["age1"]))


def test_only_the_first_failure_of_a_pipeline_is_reported() -> None:
    class _BrokenError(Exception):
        pass

    def fail(source: Pipe[bytes], _sink: Pipe[bytes]) -> None:
        next(iter(source))
        raise _BrokenError

    for steps in ((fail, ENCRYPT), (ENCRYPT, fail), (codecs.compress, ENCRYPT, fail), (fail, codecs.compress, ENCRYPT)):
        with pytest.raises(_BrokenError):
            passed(CONTENT, *steps)


@pytest.mark.parametrize(("stall", "within", "message"), [(0.1, 30, "no data was transferred"), (30, 0.1, "--timeout")])
def test_a_stalled_pipeline_is_stopped(stall: float, within: float, message: str) -> None:
    pipeline = Pipeline(stall=stall, deadline=time.monotonic() + within)
    pipe: Pipe[bytes] = pipeline.pipe()
    pipeline.start("read", lambda: list(pipe))
    with pytest.raises(StalledError, match=message):
        pipeline.wait()


def test_data_that_is_sent_again_is_no_progress() -> None:
    pipeline = Pipeline(stall=0.5, deadline=time.monotonic() + 30)

    def send_again_and_again() -> None:
        body = Body(memoryview(CONTENT), pipeline)
        while True:
            body.restart()
            body.is_sent = True
            while body.read():
                time.sleep(0.01)

    pipeline.start("send", send_again_and_again)
    with pytest.raises(StalledError, match="no data was transferred"):
        pipeline.wait()


@pytest.mark.parametrize("block", [1, 31, 32, 33, 500, 544])
def test_a_snapshot_is_complete_if_it_ends_with_its_hash(block: int) -> None:
    snapshot = CONTENT[:512] + hashlib.sha256(CONTENT[:512]).digest()
    check = HashCheck()
    for start in range(0, len(snapshot), block):
        check.feed(snapshot[start : start + block])
    assert (check.finish(), check.size) == (hashlib.sha256(snapshot).hexdigest(), 544)


@pytest.mark.parametrize(
    ("snapshot", "message"),
    [
        (b"", "cut off"),
        (CONTENT[:512], "cut off"),
        (CONTENT[:512] + hashlib.sha256(CONTENT[:512]).digest()[:-1], "cut off"),
        (CONTENT[:544], "doesn't match the hash"),
    ],
)
def test_a_snapshot_without_its_hash_is_rejected(snapshot: bytes, message: str) -> None:
    check = HashCheck()
    check.feed(snapshot)
    with pytest.raises(DamagedError, match=message):
        check.finish()
