"""How a process of the simulated etcd starts, by its flags and its data directory (server/etcdserver/bootstrap.go)."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.etcd.versions import Version, parse_version
from etcd_operator.resources.secret import CLIENT_CA, PEER_CERTIFICATE
from tests.simulation.process import Exit, Process, file_of
from tests.simulation.raft import DataDirectory, cluster_id, initial_log, initial_members

if TYPE_CHECKING:
    from collections.abc import Iterable

    from tests.simulation.process import Launch

UNREADABLE = Exit(2, "panic: execute job failed")
"""How 3.7 exits if it reads an entry that 3.5 wrote."""

TOO_OLD = Exit(1, "invalid downgrade; server version is lower than determined cluster version")
"""How a version exits on data that is stored for a newer one."""


def rejects_old_entries(version: Version) -> bool:
    """Return whether this release exits on a log entry of 3.5. From 3.7.4 on, etcd skips such entries."""
    return Version(3, 7, 0) <= version < Version(3, 7, 4)


def create_process(launch: Launch, data: DataDirectory | None) -> Process | Exit:
    """Return the process with its data. Without data it only has a name, until `first_data` returns the rest."""
    flags = launch.flags
    if "ETCD_INITIAL_CLUSTER" in launch.environment and "initial-cluster" in flags:
        return Exit(1, 'conflicting environment variable "ETCD_INITIAL_CLUSTER" is shadowed by a flag')
    version = parse_version(launch.version)
    if data is not None and data.has_old_entries and rejects_old_entries(version):
        return UNREADABLE
    if data is not None and data.log.version > version.minor:
        return TOO_OLD
    quota = int(flags.get("quota-backend-bytes", 2**31))
    listens = flags.get("listen-client-urls", flags["advertise-client-urls"])
    lent = PEER_CERTIFICATE if "peer-auto-tls" in flags else ""  # without that file, it has one that no CA has signed
    return Process(
        namespace=launch.namespace,
        pod=launch.pod,
        claim=launch.claim,
        member=launch.member,
        ip=launch.ip,
        version=launch.version,
        peer_url=flags["initial-advertise-peer-urls"],
        client_url=flags["advertise-client-urls"],
        peer_trust=launch.files[file_of(flags, "peer-trusted-ca-file")] if "peer-trusted-ca-file" in flags else None,
        client_trust=launch.files[CLIENT_CA] if "trusted-ca-file" in flags else None,
        snapshot_count=int(flags.get("snapshot-count", "10000")),
        quota=quota if quota > 0 else 2**63,
        client_schemes=tuple(url.partition(":")[0] for url in listens.split(",")),
        serves_peers_with=file_of(flags, "peer-cert-file") or lent,
        dials_with=file_of(flags, "peer-client-cert-file", "peer-cert-file") or lent,
        trusts_peers_with=file_of(flags, "peer-trusted-ca-file"),
        auto_tls="peer-auto-tls" in flags,
        flags=tuple(flags.items()),
        replays_logins=data is None or not data.log.entries,
        data=DataDirectory(flags["name"], 0, 0) if data is None else data,
    )


def first_data(process: Process, launch: Launch, reached: Iterable[Process]) -> DataDirectory | Exit:
    """Return the data directory of a first start, after etcd has asked the peers that it reaches."""
    flags, named = launch.flags, launch.initial_cluster
    if flags["name"] not in named:
        return Exit(1, f"couldn't find local name {flags['name']!r} in the initial cluster configuration")
    urls = frozenset(named.values())
    peers = [peer for peer in reached if peer.peer_url in urls and peer.data.log.entries]
    if flags["initial-cluster-state"] == "existing":
        return _joining(process, urls, peers)
    return _bootstrapping(process, urls, flags["initial-cluster-token"], peers)


def _joining(process: Process, urls: frozenset[str], peers: list[Process]) -> DataDirectory | Exit:
    """Return the identity that the peers list for this member, and no log: the leader has to send all of it."""
    if not peers:
        return Exit(1, "could not retrieve cluster information from the given URLs")
    known = peers[0].data
    by_url = {url: member.id for member in known.log.members for url in member.peer_urls}
    if len(by_url) != len(urls):
        return Exit(1, "error validating peerURLs: member count is unequal")
    if by_url.keys() != urls:
        return Exit(1, "error validating peerURLs: PeerURLs: no match found for existing member")
    return replace(process.data, member_id=by_url[process.peer_url], cluster_id=known.cluster_id)


def _bootstrapping(process: Process, urls: frozenset[str], token: str, peers: list[Process]) -> DataDirectory | Exit:
    """Return the identity that follows from URLs and token, and the log with which all initial members start."""
    members = initial_members(urls, token)
    own = next(member_id for member_id, url in members if url == process.peer_url)
    listed = (peer.data.log.member(own) for peer in peers)
    if any(member is not None and member.started for member in listed):
        return Exit(1, f"member {own:x} has already been bootstrapped")
    return DataDirectory(process.data.name, own, cluster_id(members), initial_log(urls, token))
