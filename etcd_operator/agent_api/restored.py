"""The command lines that restore a snapshot, and those that serve data privately: for a test, or to replay a log.

The data may be confidential. So etcd only listens on sockets in a private folder, and only accepts the certificate in
that folder. The certificate is for the user root, because authentication may be enabled.
"""

from __future__ import annotations

import re

CERTIFICATE, KEY = "tls.crt", "tls.key"
"""Files in the private folder. The certificate is its own CA, and is used by server and client."""

SERVER_NAME = "localhost"
"""The name in the certificate."""

COPY = "data"
"""The data directory that `etcd-backup copy-volume` creates in the private folder."""

REPLAY_ENVIRONMENT: dict[str, str] = {
    # etcd connects to the old peers until it has applied their removal. Nothing can listen on port 0.
    **dict.fromkeys(("HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"), "http://127.0.0.1:0"),
    **dict.fromkeys(("NO_PROXY", "no_proxy"), "none.invalid"),
    # With this variable of CGI and a proxy, Go refuses all plain HTTP, also to the addresses that it never proxies.
    "REQUEST_METHOD": "none",
}
"""The environment in which the etcd of `replay_arguments` reaches no peer."""

_NAME = "restore-test"
# Required by etcd, but nothing listens there.
_PEER_URL = "http://localhost:2380"
_CLIENT_URL = "https://localhost:2379"

_KILLED = 126  # from here on, a program couldn't be started, or got a signal
_ROUTINE = re.compile(r'"level":"(debug|info|warn)"|\t(debug|info|warn)\t')
_LOCAL_CAUSES = re.compile(
    "no space left on device|disk quota exceeded|file too large|input/output error|read-only file system"
    "|permission denied|operation not permitted|not supported|no such file or directory|too many open files"
    "|out of memory|cannot allocate memory|failed to reserve|resource temporarily unavailable|failed to create new OS"
    "|address already in use|bind: |exec format error|unknown flag|unknown command|flag provided but not defined"
    "|not empty",
    re.IGNORECASE,
)


def may_be_damage(exit_code: int, output: str) -> bool:
    """Return whether bad data could have made `etcdutl` or `etcd` exit, rather than the machine or a wrong program."""
    lines = (line for line in output.splitlines() if not _ROUTINE.search(line))
    return 0 < exit_code < _KILLED and not any(map(_LOCAL_CAUSES.search, lines))


def client_url(folder: str) -> str:
    """Return the URL for clients."""
    return f"unixs://{folder}/client"


def restore_arguments(snapshot: str, data: str, *, name: str = _NAME, peer_url: str = _PEER_URL) -> tuple[str, ...]:
    """Return the arguments with which `etcdutl` creates the data directory of a cluster with one member."""
    return (
        "snapshot",
        "restore",
        snapshot,
        f"--data-dir={data}",
        f"--name={name}",
        f"--initial-cluster={name}={peer_url}",
        f"--initial-advertise-peer-urls={peer_url}",
    )


def serve_arguments(data: str, folder: str) -> tuple[str, ...]:
    """Return the arguments with which `etcd` serves that data, started in `folder`: peer sockets have no path."""
    return (
        f"--name={_NAME}",
        f"--data-dir={data}",
        "--listen-peer-urls=unix://peer",
        f"--initial-advertise-peer-urls={_PEER_URL}",
        f"--initial-cluster={_NAME}={_PEER_URL}",
        f"--listen-client-urls={client_url(folder)}",
        f"--advertise-client-urls={_CLIENT_URL}",
        "--client-cert-auth",
        f"--trusted-ca-file={folder}/{CERTIFICATE}",
        f"--cert-file={folder}/{CERTIFICATE}",
        f"--key-file={folder}/{KEY}",
    )


def replay_arguments(data: str, folder: str) -> tuple[str, ...]:
    """Return the arguments with which `etcd` applies the log of a copied member, started in `folder`.

    The limits for requests and transactions stay as they are: etcd checks them before an entry is in the log.
    """
    return (
        *serve_arguments(data, folder),
        "--force-new-cluster",
        "--quota-backend-bytes=-1",  # none: only the alarms in the log decide which writes are rejected
        "--heartbeat-interval=10",
        "--election-timeout=100",  # the member waits this long before it elects itself
        "--enable-grpc-gateway=false",
    )
