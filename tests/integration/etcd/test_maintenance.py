"""What maintenance relies on: sizes after a compaction, hashes under load, and the options of a start."""

import asyncio
import subprocess
from contextlib import suppress

from e2e.cluster import binaries
from etcd_operator.act.maintenance import IncomparableError, compact, compare_hashes
from etcd_operator.etcd.errors import Refusal
from etcd_operator.startcheck.database import database_revision
from tests.integration.etcd_servers import STABLE_LEADER, healthy, refused, until

MI = 2**20
VALUE = bytes(MI // 2)


def _defragment(server, version, *, skip):
    """Run the command of the init container, and return the size of the database."""
    etcdutl = binaries.ensure("etcdutl", version=str(version))
    subprocess.run([etcdutl, "defrag", f"--data-dir={server.data}", f"--help={skip}"], check=True, timeout=120)
    return (server.data / "member/snap/db").stat().st_size


async def test_a_full_database_has_room_after_a_compaction_and_a_start_that_defragments(client, lab, version):
    quota = f"--quota-backend-bytes={8 * MI}"
    servers = await lab.connected_cluster(client, version, 3, arguments=(*STABLE_LEADER, quota))
    members = [server.endpoint() for server in servers]

    async def fill():
        for _ in range(100):
            await client.put(members[0], b"key", VALUE, within=30)

    assert (await refused(fill())).reason is Refusal.NO_SPACE
    revision = (await client.get(members[0], b"key", within=30)).revision
    await compact(client, members, revision)
    for server, member in zip(servers, members, strict=True):
        assert (await client.status(member, within=30)).db_size_in_use < 2 * MI
        await asyncio.to_thread(server.close)
        assert database_revision(server.data / "member/snap/db") >= revision
        assert await asyncio.to_thread(_defragment, server, version, skip="true") > 4 * MI
        assert await asyncio.to_thread(_defragment, server, version, skip="false") < 2 * MI
        await asyncio.to_thread(server.start, servers, state="existing", arguments=(*STABLE_LEADER, quota))
        await healthy(client, server)
        assert (await client.status(member, within=30)).db_size < 2 * MI
    await client.disarm_alarms(members[0], only="CORRUPT", within=30)
    assert "NOSPACE" in (await client.status(members[0], within=30)).alarms
    await client.disarm_alarms(members[0], only="NOSPACE", within=30)
    await client.put(members[0], b"key", b"again", within=30)


async def test_a_thousand_comparisons_under_writes_and_compaction_find_no_difference(client, lab, version):
    members = [each.endpoint() for each in await lab.connected_cluster(client, version, 3, arguments=STABLE_LEADER)]

    async def churn():
        for number in range(10**6):
            revision = await client.put(members[number % 3], b"key%d" % (number % 7), b"%d" % number, within=30)
            if number % 20 == 19:
                await compact(client, members[:1], revision)

    writes, results = asyncio.create_task(churn()), []
    try:
        while len(results) < 1000 and not writes.done():
            with suppress(IncomparableError):
                results.append(await compare_hashes(client, members))
    finally:
        writes.cancel()
        await asyncio.gather(writes, return_exceptions=True)
    assert results == [(("m0", "m1", "m2"),)] * 1000


async def test_a_value_that_changes_after_the_last_compaction_of_an_idle_cluster_is_found(client, lab, version):
    servers = await lab.connected_cluster(client, version, 3, arguments=STABLE_LEADER)
    members = [server.endpoint() for server in servers]
    await compact(client, members, await client.put(members[0], b"key", b"precious", within=30))
    assert len(await compare_hashes(client, members)) == 1
    with (servers[1].data / "member/snap/db").open("r+b") as file:
        content = file.read()
        file.seek(0)
        file.write(content.replace(b"precious", b"~recious"))
    assert await until(lambda: compare_hashes(client, members)) == (("m0", "m2"), ("m1",))
