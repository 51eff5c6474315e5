"""Deletes an application's settings in the demo's cluster, as a script with a wrong variable would."""

import json

from e2e.support.plugin import Plugin

PREFIX = "/config/"
KEYS = 100
DELETE = ("del", "--prefix", PREFIX)
NEWER = ("put", f"{PREFIX}setting-007", "written-after-the-mistake")


def happen(plugin: Plugin, name: str) -> int:
    """Write the settings, delete them, and write one of them again. Return the revision of the deletion."""
    puts = "".join(f"put {PREFIX}setting-{number:03} {number}\n" for number in range(KEYS))
    plugin.run("ctl", name, "--", "txn", stdin=f"\n{puts}\n\n")
    deleted = json.loads(plugin.run("ctl", name, "--", *DELETE, "--write-out=json").stdout)
    plugin.run("ctl", name, "--", *NEWER)
    return int(deleted["header"]["revision"])
