"""An application that writes through the client Service, and remembers each write that etcd has acknowledged."""

import base64
import tempfile
from datetime import UTC, datetime
from functools import partial
from itertools import count
from pathlib import Path

import urllib3

from e2e.drill.judge import Write
from e2e.drill.site import NAME, Site
from e2e.support.kube import Json, Kind
from e2e.support.polling import eventually

PREFIX = "/ledger/"
BATCH = 5


def _encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


_ALL = {"key": _encoded(PREFIX), "range_end": _encoded(f"{PREFIX}~")}


class Ledger:
    """`writes` are those of the current history, in order. `revision` is that of the last change."""

    def __init__(self, site: Site) -> None:
        self._site = site
        self._numbers = count()
        self.writes: list[Write] = []
        self.revision = 0

    def write(self) -> None:
        """Write a batch of new keys. The value of each is its name."""
        for _ in range(BATCH):
            key = f"{PREFIX}{next(self._numbers):03}"
            self._change("put", {"key": _encoded(key), "value": _encoded(key)})
            self.writes.append(Write(key, self.revision, datetime.now(UTC)))
        self._site.note(f"{len(self.writes)} writes are acknowledged, up to revision {self.revision}")

    def delete_all(self) -> None:
        """Delete the keys by mistake. They stay in the ledger."""
        self._change("deleterange", _ALL)

    def compact(self) -> None:
        """Drop etcd's history."""
        self._change("compaction", {"revision": self.revision})

    def keys(self, address: str = "") -> frozenset[str]:
        """Return the keys with the right value, from the Service or one member. Raises AssertionError if that fails."""
        found = self._call("range", _ALL, address).get("kvs", ())
        return frozenset(base64.b64decode(each["key"]).decode() for each in found if each["key"] == each.get("value"))

    def _change(self, method: str, request: Json) -> None:
        self.revision = int(eventually(partial(self._call, method, request), every=1)["header"]["revision"])

    def _call(self, method: str, request: Json, address: str = "") -> Json:
        """Call etcd's JSON gateway. The Secret and the Service are read each time, because a disaster replaces them."""
        kube, namespace = self._site.kube, self._site.namespace
        secret = kube.get(Kind.SECRET, namespace, f"{NAME}-client")["data"]
        with tempfile.TemporaryDirectory() as folder:
            for name, content in secret.items():
                Path(folder, name).write_bytes(base64.b64decode(content))
            with urllib3.HTTPSConnectionPool(
                address or kube.get(Kind.SERVICE, namespace, NAME)["spec"]["clusterIP"],
                2379,
                ca_certs=f"{folder}/ca.crt",
                cert_file=f"{folder}/tls.crt",
                key_file=f"{folder}/tls.key",
                server_hostname=f"{NAME}.{namespace}.svc",
            ) as server:
                try:
                    answer = server.request("POST", f"/v3/kv/{method}", json=request, timeout=10, retries=False)
                except urllib3.exceptions.HTTPError as error:
                    raise AssertionError(f"etcd doesn't respond: {error}") from error
        assert answer.status == 200, answer.data
        return dict(answer.json())
