"""Finds PostgreSQL's server, which Debian keeps outside PATH, and installs it if necessary."""

from pathlib import Path

from e2e.cluster import prerequisites

VERSIONS = Path("/usr/lib/postgresql")


def programs() -> Path:
    """Return the folder with `postgres` and `initdb`. Raises LocalClusterError if they can't be installed."""
    if not any(VERSIONS.glob("*/bin/initdb")):
        prerequisites.install(["postgresql"], "PostgreSQL")
    return max(VERSIONS.glob("*/bin/initdb")).parent
