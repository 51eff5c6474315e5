"""With the settings that the operator chooses, etcd's quota stops writes before the smallest volume is full."""

from dataclasses import replace

import pytest

from etcd_operator.api.sizing import Sizing
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.resources.tuning import LOG_RESERVE, tuning
from tests.builders import a_spec
from tests.integration.etcd_servers import healthy

VOLUME = 2**30
USABLE = VOLUME * 9 // 10
"""A file system needs the rest."""


async def fill(client, server):
    for number in range(VOLUME // 1_400_000):
        await client.put(server.endpoint(), f"key-{number}".encode(), bytes(1_400_000), within=60)


async def test_large_values_reach_the_quota_before_they_fill_the_volume(lab, client, version):
    chosen = tuning(replace(a_spec(storage={"size": VOLUME}), sizing=Sizing(LOG_RESERVE)))
    arguments = (f"--quota-backend-bytes={chosen.quota}", f"--snapshot-count={chosen.snapshot_count}")
    (server,) = lab.cluster(version, 1, arguments=arguments)
    await healthy(client, server)
    with pytest.raises(EtcdError, match="space exceeded"):
        await fill(client, server)
    server.kill()
    sizes = {file: file.stat().st_size for file in server.data.rglob("*") if file.is_file()}
    for file in sizes:
        file.unlink()
    assert 2 * chosen.quota < sum(sizes.values()) < USABLE
