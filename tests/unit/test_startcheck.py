"""The start check, on volumes in any state that etcd, failures and users can leave behind."""

from __future__ import annotations

import errno
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from etcd_operator.startcheck import peers
from etcd_operator.startcheck.check import ExitCode, Verdict, main, members_of, verdict_of

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

MEMBER = "orders-x7k2p"
INITIAL_CLUSTER = f"orders-bbbbb=https://b.shop.svc:2380,{MEMBER}=https://a.shop.svc:2380"
BOOTSTRAP_DISABLED = "none=http://none.invalid:2380"
LOG = "wal/0000000000000000-0000000000000000.wal"
PEERS = "https://b.shop.svc:2380,https://c.shop.svc:2380"
FILES = ("--peer-trusted-ca-file=/tls/ca", "--peer-cert-file=/tls/crt", "--peer-key-file=/tls/key")
QUESTION = (f"--peers={PEERS}", "--peer-url=https://a.shop.svc:2380", *FILES)


class Volume:
    """A member's mounted volume, and the file for the container's termination message."""

    def __init__(self, path: Path) -> None:
        self.mount = path / "etcd"
        self.mount.mkdir()
        self.data = self.mount / "data"
        self.member = self.data / "member"
        self.start, self.owner = self.member / f"start-{MEMBER}", self.member / "owner"
        self.message = path / "termination-log"

    def write(self, *files: str) -> None:
        """Write these files below `member`."""
        for file in files:
            path = self.member / file
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(b"data")

    def contents(self) -> set[str]:
        """Return all paths on the volume."""
        return {str(path.relative_to(self.mount)) for path in self.mount.rglob("*")}

    def arguments(self, initial_cluster: str, *question: str) -> list[str]:
        """Return the command-line arguments of the start check."""
        about = [f"--name={MEMBER}", f"--data-dir={self.data}", f"--initial-cluster={initial_cluster}"]
        return [*about, "--etcd=/bin/etcd", *question]

    def check(self, initial_cluster: str, *question: str) -> ExitCode:
        """Run the start check as the Pod does."""
        return main(self.arguments(initial_cluster, *question), termination_log=self.message)

    @property
    def verdict(self) -> Verdict | None:
        """The verdict that the operator reads."""
        return verdict_of(self.message.read_text())


@pytest.fixture
def volume(tmp_path: Path) -> Volume:
    return Volume(tmp_path)


class Members:
    """The other members. They expect one question."""

    def __init__(self, *, started: bool) -> None:
        self.started = started
        self.question: peers.Question | None = None
        self.peers: tuple[str, ...] = ()
        self.wait = False

    def ever_started(
        self, question: peers.Question, peers: Sequence[str], *, wait: bool, log: Callable[[str], None]
    ) -> bool:
        """Remember the question, and answer it."""
        self.question, self.peers, self.wait = question, tuple(peers), wait
        log("waiting for example")
        return self.started


@pytest.fixture
def members(monkeypatch: pytest.MonkeyPatch) -> Members:
    """Return members that list this one as not started."""
    members = Members(started=False)
    monkeypatch.setattr(peers, "ever_started", members.ever_started)
    return members


def test_a_member_that_may_bootstrap_starts_on_an_empty_volume(volume: Volume) -> None:
    assert volume.check(INITIAL_CLUSTER) is ExitCode.PASSED
    assert volume.start.readlink() == Path("/bin/etcd")
    assert volume.member.stat().st_mode & 0o777 == 0o700
    assert not volume.message.exists()


def test_the_lost_and_found_directory_is_not_data(volume: Volume) -> None:
    (volume.mount / "lost+found").mkdir()
    assert volume.check(INITIAL_CLUSTER) is ExitCode.PASSED


def test_a_member_that_may_not_bootstrap_does_not_start_on_an_empty_volume(volume: Volume) -> None:
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.DATA_LOST
    assert volume.contents() == set()
    assert volume.verdict is not None
    assert volume.verdict.code is ExitCode.DATA_LOST
    assert MEMBER in volume.verdict.message
    assert "is gone" in volume.verdict.message


@pytest.mark.parametrize("initial_cluster", [INITIAL_CLUSTER, BOOTSTRAP_DISABLED])
def test_a_member_with_a_write_ahead_log_always_starts(volume: Volume, initial_cluster: str) -> None:
    volume.write(LOG, "snap/db")
    assert volume.check(initial_cluster) is ExitCode.PASSED
    assert volume.start.readlink() == Path("/bin/etcd")


@pytest.mark.parametrize("file", ["wal/0.tmp", "wal.tmp/0000000000000000-0000000000000000.wal", f"start-{MEMBER}.new"])
def test_temporary_files_do_not_count_as_a_write_ahead_log(volume: Volume, file: str) -> None:
    volume.write(file)
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.DATA_LOST


def test_a_database_without_a_write_ahead_log_is_lost_data(volume: Volume) -> None:
    volume.write("snap/db")
    before = volume.contents()
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.DATA_LOST
    assert volume.contents() == before
    assert volume.verdict is not None
    assert "write-ahead log" in volume.verdict.message


def test_a_first_start_that_never_reached_its_peers_can_be_repeated(volume: Volume) -> None:
    volume.write("snap/db")
    assert volume.check(INITIAL_CLUSTER) is ExitCode.PASSED


@pytest.mark.parametrize("name", ["0000000000000002-000000000000c352.snap", "000000000000c353.snap.db"])
def test_a_snapshot_without_a_write_ahead_log_is_always_lost_data(volume: Volume, name: str) -> None:
    volume.write(f"snap/{name}")
    assert volume.check(INITIAL_CLUSTER) is ExitCode.DATA_LOST


@pytest.mark.parametrize("other", ["orders-x7k2", "orders-x7k2pp", "x7k2p", "orders-X7K2P"])
def test_a_member_may_not_bootstrap_if_the_initial_cluster_has_only_a_similar_name(volume: Volume, other: str) -> None:
    assert volume.check(f"{other}=https://a.shop.svc:2380") is ExitCode.DATA_LOST


def test_a_member_asks_the_other_members_before_its_first_start(volume: Volume, members: Members) -> None:
    assert volume.check(INITIAL_CLUSTER, *QUESTION, "--cluster-id=ab", "--wait") is ExitCode.PASSED
    files = peers.TLSFiles(Path("/tls/ca"), Path("/tls/crt"), Path("/tls/key"))
    assert members.question == peers.Question("https://a.shop.svc:2380", 0xAB, files)
    assert members.peers == ("https://b.shop.svc:2380", "https://c.shop.svc:2380")
    assert members.wait
    assert volume.start.is_symlink()


def test_a_member_that_etcd_lists_as_started_does_not_start_on_an_empty_volume(
    volume: Volume, members: Members
) -> None:
    members.started = True
    assert volume.check(INITIAL_CLUSTER, *QUESTION) is ExitCode.DATA_LOST
    assert volume.contents() == set()
    assert volume.verdict is not None
    assert "etcd lists it as started" in volume.verdict.message
    assert not members.wait


def test_nothing_is_written_before_the_other_members_have_answered(
    volume: Volume, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupted(*_: object, **__: object) -> bool:
        raise KeyboardInterrupt

    monkeypatch.setattr(peers, "ever_started", interrupted)
    with pytest.raises(KeyboardInterrupt):
        volume.check(INITIAL_CLUSTER, *QUESTION)
    assert volume.contents() == set()


def test_a_member_with_a_write_ahead_log_asks_no_other_member(volume: Volume, members: Members) -> None:
    volume.write(LOG)
    assert volume.check(INITIAL_CLUSTER, *QUESTION, "--wait") is ExitCode.PASSED
    assert members.question is None


@pytest.mark.parametrize("initial_cluster", [BOOTSTRAP_DISABLED, "other=http://a:2380"])
def test_a_member_that_may_not_bootstrap_asks_no_other_member(
    volume: Volume, members: Members, initial_cluster: str
) -> None:
    assert volume.check(initial_cluster, *QUESTION, "--wait") is ExitCode.DATA_LOST
    assert members.question is None


def test_the_log_says_what_the_member_waits_for(
    volume: Volume, members: Members, capsys: pytest.CaptureFixture[str]
) -> None:
    volume.check(INITIAL_CLUSTER, *QUESTION)
    said = capsys.readouterr().out.splitlines()
    assert said == [f"{MEMBER}: waiting for example", f"{MEMBER} starts for the first time"]
    assert members.question is not None


@pytest.mark.parametrize(
    ("question", "problem"),
    [
        (["--wait"], "--wait needs --peers"),
        (["--peers=", "--wait"], "--wait needs --peers"),
        (["--peers=http://b:2380"], "--peers needs --peer-url"),
        (["--peers=b:2380", "--peer-url=http://a:2380"], "not a list of URLs"),
        (["--peers=http://b:2380,", "--peer-url=http://a:2380"], "not a list of URLs"),
        (["--peers=https://b:2380", "--peer-url=https://a:2380"], "to ask https"),
        (["--peers=https://b:2380", "--peer-url=https://a:2380", *FILES[:2]], "to ask https"),
        (["--peers=http://b:2380", "--peer-url=http://a:2380", *FILES[:2]], "or none of them"),
        (["--cluster-id=orders"], "not a cluster ID"),
    ],
)
def test_invalid_options_are_rejected(
    volume: Volume, capsys: pytest.CaptureFixture[str], question: list[str], problem: str
) -> None:
    with pytest.raises(SystemExit) as ended:
        volume.check(INITIAL_CLUSTER, *question)
    assert ended.value.code not in set(ExitCode)
    assert problem in capsys.readouterr().err
    assert volume.contents() == set()


def test_the_first_start_records_the_owner_of_the_volume(volume: Volume) -> None:
    assert volume.check(INITIAL_CLUSTER) is ExitCode.PASSED
    assert volume.owner.readlink() == Path(MEMBER)


@pytest.mark.parametrize("initial_cluster", [INITIAL_CLUSTER, BOOTSTRAP_DISABLED])
@pytest.mark.parametrize("held", [[LOG, "snap/db"], ["snap/db"], []], ids=len)
def test_a_member_does_not_start_on_the_volume_of_another_member(
    volume: Volume, members: Members, held: list[str], initial_cluster: str
) -> None:
    volume.write(*held)
    volume.member.mkdir(parents=True, exist_ok=True)
    volume.owner.symlink_to("orders-ccccc")
    before = volume.contents()
    assert volume.check(initial_cluster, *QUESTION) is ExitCode.DATA_LOST
    assert volume.contents() == before
    assert volume.owner.readlink() == Path("orders-ccccc")
    assert volume.verdict is not None
    assert volume.verdict.message == f"the volume of {MEMBER} holds the data of orders-ccccc"
    assert members.question is None


def test_data_without_a_recorded_owner_belongs_to_the_member(volume: Volume) -> None:
    volume.write(LOG)
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.PASSED
    assert volume.owner.readlink() == Path(MEMBER)


def test_a_member_with_data_starts_although_the_disk_is_full(volume: Volume, monkeypatch: pytest.MonkeyPatch) -> None:
    volume.write(LOG)
    volume.start.symlink_to("/bin/etcd")
    monkeypatch.setattr(Path, "symlink_to", raise_disk_full)
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.PASSED
    assert not volume.owner.is_symlink()


def test_a_first_start_fails_if_the_owner_cannot_be_recorded(volume: Volume, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Path, "symlink_to", raise_disk_full)
    assert volume.check(INITIAL_CLUSTER) is ExitCode.VOLUME_UNREADABLE
    assert not volume.start.is_symlink()


def raise_disk_full(*_: object) -> None:
    raise OSError(errno.ENOSPC, "No space left on device")


def test_an_existing_link_to_etcd_is_not_written_again(volume: Volume) -> None:
    assert volume.check(INITIAL_CLUSTER) is ExitCode.PASSED
    before = volume.start.lstat()
    assert volume.check(INITIAL_CLUSTER) is ExitCode.PASSED
    assert volume.start.lstat() == before


def test_a_link_to_another_program_is_replaced(volume: Volume) -> None:
    volume.write(LOG)
    volume.start.symlink_to("/bin/old")
    unfinished = volume.member / f"start-{MEMBER}.new"
    unfinished.symlink_to("/bin/older")
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.PASSED
    assert volume.start.readlink() == Path("/bin/etcd")
    assert not unfinished.is_symlink()


def test_a_volume_that_is_not_mounted_does_not_count_as_empty(volume: Volume) -> None:
    volume.mount.rmdir()
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.VOLUME_UNREADABLE
    assert volume.verdict is not None
    assert volume.verdict.code is ExitCode.VOLUME_UNREADABLE


@pytest.mark.parametrize("place", ["data", "data/member/wal", "data/member/snap"])
def test_data_that_cannot_be_read_does_not_count_as_lost(volume: Volume, place: str) -> None:
    path = volume.mount / place
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("a file where a directory belongs")
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.VOLUME_UNREADABLE


def test_an_io_error_does_not_count_as_lost_data(volume: Volume, monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(_: Path) -> list[Path]:
        raise OSError(5, "Input/output error")

    monkeypatch.setattr(Path, "iterdir", broken)
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.VOLUME_UNREADABLE
    assert volume.verdict is not None
    assert "Input/output error" in volume.verdict.message


def test_the_exit_code_is_correct_even_if_the_termination_message_cannot_be_written(
    volume: Volume, capsys: pytest.CaptureFixture[str]
) -> None:
    volume.message.mkdir()
    assert volume.check(BOOTSTRAP_DISABLED) is ExitCode.DATA_LOST
    assert "termination message" in capsys.readouterr().err


def test_each_start_check_logs_its_result_in_one_line(volume: Volume, capsys: pytest.CaptureFixture[str]) -> None:
    volume.check(INITIAL_CLUSTER)
    volume.check(BOOTSTRAP_DISABLED)
    assert len(capsys.readouterr().out.splitlines()) == 2


@pytest.mark.parametrize("text", ["", "orders", "=http://a:2380", "a=http://a:2380,", "$(ETCD_INITIAL_CLUSTER)", "a=b"])
def test_an_invalid_initial_cluster_is_an_error_and_not_lost_data(volume: Volume, text: str) -> None:
    with pytest.raises(ValueError, match="use name=url"):
        members_of(text)
    with pytest.raises(SystemExit) as ended:
        volume.check(text)
    assert ended.value.code not in set(ExitCode)
    assert volume.contents() == set()


@pytest.mark.parametrize("text", ["", "{}", "[]", "null", "panic: x", '{"verdict": "Fine", "message": "m"}'])
def test_other_termination_messages_are_no_verdict(text: str) -> None:
    assert verdict_of(text) is None


def test_a_verdict_is_read_back_as_it_was_written() -> None:
    verdict = Verdict(ExitCode.DATA_LOST, 'the data of "a" is gone')
    assert verdict_of(verdict.to_json()) == verdict
    assert "\n" not in verdict.to_json()


def test_the_exit_codes_are_fixed() -> None:
    assert (ExitCode.PASSED, ExitCode.DATA_LOST, ExitCode.VOLUME_UNREADABLE) == (0, 65, 74)
    assert ExitCode.DATA_LOST.word == "DataLost"


ALONE = """
import runpy, sys
try:
    runpy.run_module("etcd_operator.startcheck", run_name="__main__", alter_sys=True)
finally:
    foreign = {name.partition(".")[0] for name in sys.modules} - set(sys.stdlib_module_names)
    print(sorted(foreign - {"__main__", "etcd_operator"}))
    print("etcd_operator.startcheck.peers" in sys.modules, {"ssl", "http.client"} <= set(sys.modules))
"""
ROOT = Path(__file__).parents[2]


def run_alone(arguments: list[str]) -> list[str]:
    """Run the start check without installed packages, and return the lines that it printed."""
    command = [sys.executable, "-S", "-c", ALONE, *arguments]
    ended = subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT)
    assert ended.returncode == ExitCode.PASSED, ended.stderr
    return ended.stdout.splitlines()


def test_the_start_check_needs_only_the_standard_library(volume: Volume) -> None:
    unreachable = "--peers=http://127.0.0.1:1"
    assert run_alone(volume.arguments(INITIAL_CLUSTER, unreachable, "--peer-url=http://a:2380"))[-2] == "[]"
    assert volume.start.is_symlink()


def test_the_start_check_imports_only_the_modules_that_it_needs(volume: Volume) -> None:
    question = ("--peers=http://127.0.0.1:1", "--peer-url=http://a:2380")
    assert run_alone(volume.arguments(INITIAL_CLUSTER, *question))[-1] == "True False"
    volume.write(LOG)
    assert run_alone(volume.arguments(INITIAL_CLUSTER, *question))[-1] == "False False"


def test_a_start_check_that_waits_exits_on_sigterm(volume: Volume) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        question = (f"--peers=http://127.0.0.1:{silent.getsockname()[1]}", "--peer-url=http://a:2380", "--wait")
        command = [sys.executable, "-m", "etcd_operator.startcheck", *volume.arguments(INITIAL_CLUSTER, *question)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=ROOT) as waiting:
            assert waiting.stdout is not None
            assert "waiting for a member to answer" in waiting.stdout.readline()
            waiting.send_signal(signal.SIGTERM)
            assert waiting.wait(timeout=30) == 128 + signal.SIGTERM
    assert volume.contents() == set()
