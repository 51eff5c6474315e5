"""An S3 server in memory that counts requests. Filling a real one with half a million objects would take an hour."""

import threading
import time
from bisect import bisect_left, bisect_right, insort
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

from etcd_backup.store.location import Location


class MemoryS3(ThreadingHTTPServer):
    """One bucket on loopback, without uploads in parts. It serves in a thread until `shutdown`."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Request)
        self.location = Location("backups", endpoint_url=f"http://127.0.0.1:{self.server_port}")
        self.requests = 0
        self.objects: dict[str, tuple[bytes, float]] = {}
        self._keys: list[str] = []  # also those that were deleted
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def store(self, key: str, content: bytes, date: float) -> None:
        """Add or replace an object."""
        place = bisect_right(self._keys, key)
        if self._keys[place - 1 : place] != [key]:
            insort(self._keys, key)
        self.objects[key] = content, date

    def listing(self, prefix: str, after: str, size: int) -> bytes:
        """Return a page of ListObjectsV2."""
        rows, more = list[str](), ""
        for place in range(max(bisect_left(self._keys, prefix), bisect_right(self._keys, after)), len(self._keys)):
            if not (key := self._keys[place]).startswith(prefix):
                break
            if len(rows) == size:
                more = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{after}</NextContinuationToken>"
                break
            if found := self.objects.get(after := key):
                date = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(found[1]))
                rows.append(f"<Key>{key}</Key><LastModified>{date}</LastModified><Size>{len(found[0])}</Size>")
        contents = "".join(f"<Contents>{each}</Contents>" for each in rows)
        return f"<ListBucketResult><Name>backups</Name>{more}{contents}</ListBucketResult>".encode()


class _Request(BaseHTTPRequestHandler):
    server: MemoryS3
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    @property
    def _key(self) -> str:
        return unquote(urlsplit(self.path).path).removeprefix("/backups").removeprefix("/")

    def do_GET(self) -> None:
        query = dict(parse_qsl(urlsplit(self.path).query))
        if "list-type" in query:
            after = query.get("continuation-token", query.get("start-after", ""))
            self._answer(self.server.listing(query.get("prefix", ""), after, int(query.get("max-keys", 1000))))
        elif not self._key:
            self._answer(b"<ListMultipartUploadsResult/>")
        elif found := self.server.objects.get(self._key):
            self._answer(found[0])
        else:
            self._answer(b"<Error><Code>NoSuchKey</Code></Error>", HTTPStatus.NOT_FOUND)

    def do_PUT(self) -> None:
        self.server.store(self._key, self.rfile.read(int(self.headers["Content-Length"])), time.time())
        self._answer(b"")

    def do_DELETE(self) -> None:
        self.server.objects.pop(self._key, None)
        self._answer(b"", HTTPStatus.NO_CONTENT)

    def _answer(self, body: bytes, status: HTTPStatus = HTTPStatus.OK) -> None:
        self.server.requests += 1
        self.send_response_only(status)
        self.send_header("Date", self.date_time_string())
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
