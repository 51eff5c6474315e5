"""Checks that a running API server continues after its etcd was restored from a backup."""

from collections.abc import Callable

from e2e.cluster.waiting import until
from e2e.support.apiserver import ApiServer, RefusedError
from e2e.support.waiting import DEADLINE

_MAPS = "/api/v1/namespaces/default/configmaps"
_CACHED = "resourceVersion=0"


def write_around(server: ApiServer, back_up: Callable[[], object]) -> int:
    """Create an object before the backup and one after it. Return the last revision."""
    _create(server, "old")
    back_up()
    return _create(server, "lost")


def continues(server: ApiServer, *, old: int, new: int, within: float = DEADLINE) -> None:
    """Check that no cache keeps objects that are newer than the backup, and that old watches get an error.

    `old` is the revision that `write_around` has returned, and `new` that of the restored data.
    """

    def names(query: str) -> list[str]:
        return [found["metadata"]["name"] for found in server.request("GET", f"{_MAPS}?{query}")["items"]]

    def is_restored() -> bool:
        try:
            # The cache comes first: other reads hang until the API server has reconnected to etcd.
            return "lost" not in names(_CACHED) and server.serves(_MAPS)
        except RefusedError:  # the API server may begin to refill its cache at any time
            return False

    until(is_restored, "the cache has the restored data", seconds=within)
    assert "old" in names(_CACHED)
    assert names(_CACHED) == names("")
    expired = server.request("GET", f"{_MAPS}?watch=1&timeoutSeconds=5&resourceVersion={old}")
    assert (expired["type"], expired["object"]["reason"]) == ("ERROR", "Expired"), expired
    assert _create(server, "new") >= new


def _create(server: ApiServer, name: str) -> int:
    return int(server.request("POST", _MAPS, {"metadata": {"name": name}})["metadata"]["resourceVersion"])
