"""A cluster with a change stream, as tests use it."""

import itertools
import time
from contextlib import ExitStack, contextmanager

import pyrage

from e2e.support import agent_command
from e2e.support.streamer import Streamer
from etcd_backup.formats.segment import time_text
from etcd_operator.etcd import rpc_pb2
from tests.integration.backup.survivors import Member, until

CLUSTER = "shop/orders"
ALL = {"key": b"\0", "range_end": b"\0"}


def call(member, method, request, reply=rpc_pb2.PutResponse):
    """Send a request. Every reply begins with its header."""
    return member.call(method, request, reply)


def head(member):
    return until(
        lambda: call(member, "KV/Range", rpc_pb2.RangeRequest(key=b"x"), rpc_pb2.RangeResponse)
    ).header.revision


def write(member, count, value=b"value"):
    """Write keys, and return the revision after them."""
    for number in range(count):
        member.put(f"key{number}", value)
    return head(member)


def pairs(member, revision=0):
    """Return all keys with their values and metadata."""
    request = rpc_pb2.RangeRequest(**ALL, revision=revision)
    return list(until(lambda: call(member, "KV/Range", request, rpc_pb2.RangeResponse)).kvs)


def compact(member, revision):
    call(member, "KV/Compact", rpc_pb2.CompactionRequest(revision=revision, physical=True))


def now():
    """Return the time, clear of the writes before and after it."""
    time.sleep(0.002)
    found = time_text(time.time_ns())
    time.sleep(0.002)
    return found


class Streamed(ExitStack):
    """Runs the agent's commands for one cluster. Its streamers end with it."""

    def __init__(self, location, folder, etcd_options):
        super().__init__()
        self.location, self.folder = location, folder
        self._numbers = itertools.count()
        identity = pyrage.x25519.Identity.generate()
        (folder / "identity").write_text(str(identity))
        self.identity = f"--identity={folder / 'identity'}"
        self.options = [CLUSTER, "--uid=u1", *etcd_options, f"--recipient={identity.to_public()}"]

    def run(self, *arguments):
        """Run any command."""
        return agent_command.run(self.location, *arguments)

    def stream(self, *more, spool=None):
        """Start a streamer, by default with a new spool."""
        folder = self.folder / (spool or f"spool{next(self._numbers)}")
        return self.enter_context(Streamer(self.location, folder, *self.options, "--interval=1s", *more))

    def save(self, *more):
        """Take a backup, and return its report."""
        saved = self.run("save", *self.options, f"--name=b{next(self._numbers)}", *more)
        assert saved.exit_code == 0, saved.notes
        return saved.document

    def begin(self, *more, spool=None):
        """Start a streamer, and take the base backup that it asks for."""
        streamer = self.stream(*more, spool=spool)
        streamer.until(lambda report: report.need)
        self.save()
        streamer.until(lambda report: report.need is None and report.windows)
        return streamer

    def fetch(self, *target, path=CLUSTER):
        """Run `fetch`."""
        return self.run("fetch", path, self.folder / "fetched.db", "--force", self.identity, *target)

    @contextmanager
    def restored(self, site, *target, path=CLUSTER, flags=()):
        """Yield a new etcd with the data at a target, and the report of `fetch`."""
        fetched = self.fetch(*target, path=path)
        assert fetched.exit_code == 0, fetched.notes
        site.run("etcdutl", "snapshot", "status", self.folder / "fetched.db")  # runs bbolt's own check
        member = Member(site, f"restored{next(self._numbers)}")
        restore(site, member, self.folder / "fetched.db", *flags)
        try:
            yield member, fetched.document
        finally:
            member.kill()


def restore(site, member, snapshot, *flags):
    """Start `member` as a cluster of its own on a snapshot."""
    peers = (f"--initial-cluster={member.name}={member.peer_url}", f"--initial-advertise-peer-urls={member.peer_url}")
    where = (f"--data-dir={member.data}", f"--name={member.name}")
    site.run("etcdutl", "snapshot", "restore", snapshot, *where, *peers, *flags)
    member.start([member], "--heartbeat-interval=20", "--election-timeout=200")
    head(member)


def streamed(location, folder, members):
    """Return a Streamed for members of a site."""
    return Streamed(location, folder, [f"--endpoints={','.join(f'127.0.0.1:{each.client_port}' for each in members)}"])
