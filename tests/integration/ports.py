"""Free ports for servers that need a fixed port, and keep it when they are restarted."""

import fcntl
import functools
import os
import random
import socket
from pathlib import Path

from e2e.cluster import cache

_FIRST = 20000
_RESERVATIONS = cache.folder("locks") / "ports.lock"
_given: set[int] = set()


def free_ports(count: int) -> list[int]:
    """Return `count` free ports. No port is returned twice, nor to two running processes.

    They are below the range that the kernel uses for outgoing connections. A port in that range could be taken before
    the server opens it.
    """
    lowest = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    candidates = random.sample(range(_FIRST, lowest), k=lowest - _FIRST)
    found: list[int] = []
    for port in candidates:
        if len(found) == count:
            break
        if port not in _given and _reserve(port) and _is_free(port):
            found.append(port)
    assert len(found) == count, f"no {count} ports are free between {_FIRST} and {lowest}"
    _given.update(found)
    return found


def _reserve(port: int) -> bool:
    """Lock the byte number `port` of a shared file until this process ends. Return False if another one has it."""
    try:
        fcntl.lockf(_reservations(), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
    except BlockingIOError:
        return False
    return True


@functools.cache
def _reservations() -> int:
    return os.open(_RESERVATIONS, os.O_WRONLY | os.O_CREAT)


def _is_free(port: int) -> bool:
    """Return whether `port` is free on all IPv4 and IPv6 addresses."""
    try:
        socket.create_server(("", port), family=socket.AF_INET6, dualstack_ipv6=True).close()
    except OSError:
        return False
    return True
