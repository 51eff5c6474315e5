"""Responses of kubectl's proxy."""

from datetime import UTC, datetime

import pytest

from kubectl_etcd.exchange import parse


def test_a_response_has_its_status_the_servers_time_and_its_whole_body():
    received = b"HTTP/1.0 404 Not Found\r\nDate: Sat, 26 Dec 2026 09:10:41 GMT\r\n\r\na\r\n\r\nb"
    assert parse(received) == (404, datetime(2026, 12, 26, 9, 10, 41, tzinfo=UTC), b"a\r\n\r\nb")


@pytest.mark.parametrize("received", [b"", b"HTTP/1.0 200 OK\r\n", b"HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\nok"])
def test_a_response_that_is_cut_off_is_an_error(received):
    with pytest.raises(ConnectionError):
        parse(received)
