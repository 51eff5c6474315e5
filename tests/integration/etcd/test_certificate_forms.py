"""The operator accepts a user's certificate exactly if a real etcd serves it to etcdctl and to gRPC's C core."""

import asyncio
import re
import shutil
import subprocess
from datetime import UTC, datetime

import pytest

from e2e.cluster import binaries
from e2e.support.ports import free_ports
from etcd_operator import pki
from etcd_operator.etcd.client import Endpoint, Tls
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from tests.integration.etcd.certificate_forms import (
    CLIENT_CAS,
    ENCODINGS,
    HOST,
    SERVERS,
    UNREADABLE,
    Files,
    first,
    server,
)
from tests.integration.etcd_servers import until

SOCKET = f"unixs://{HOST}:2379"
"""etcdctl verifies the name of a socket file, so the host needs no DNS."""

TLS_FAILURE = re.compile(r"(?i)\btls\b|handshake|x509|certificate")

pytestmark = pytest.mark.filterwarnings(
    "ignore:Parsed a serial number", "ignore:PKCS#7 certificates could not be parsed as DER"
)


def verdict(verify, files, **more):
    """Return the files that the operator passes on, or why it rejects them."""
    try:
        pair, root = verify(pki.KeyPair(files.crt, files.key), files.ca, now=datetime.now(UTC), **more)
    except ValueError as error:
        return str(error)
    return Files(pair.certificate, pair.key, root)


@pytest.fixture
def failure(tmp_path, etcd_versions):
    """A function that starts etcd with a server's files, and returns why a client can't use it; None if both can."""
    version = "3.6" if "3.6" in etcd_versions else etcd_versions[0]
    etcd, etcdctl = (binaries.ensure(name, version=version) for name in ("etcd", "etcdctl"))

    async def run(served, *, client=None, client_ca=b""):
        files = {"server.crt": served.crt, "server.key": served.key, "ca.crt": served.ca, "client-ca.crt": client_ca}
        files |= {"client.crt": client.crt, "client.key": client.key} if client else {}
        for name, content in files.items():
            (tmp_path / name).write_bytes(content)
        address, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
        command = [etcd, "--cert-file=server.crt", "--key-file=server.key", "--unsafe-no-fsync", "--log-level=error"]
        command += [f"--listen-client-urls=https://{address},{SOCKET}", f"--advertise-client-urls=https://{address}"]
        command += [f"--listen-peer-urls=http://{peer}", "--heartbeat-interval=10", "--election-timeout=100"]
        command += ["--trusted-ca-file=client-ca.crt"] if client else []
        ctl = [etcdctl, f"--endpoints={SOCKET}", "--cacert=ca.crt", "--command-timeout=500ms", "get", "k"]
        ctl += ["--cert=client.crt", "--key=client.key"] if client else []
        at = Endpoint("m0", address, Tls(served.ca, client and client.crt, client and client.key, HOST))
        with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.DEVNULL) as process:  # noqa: ASYNC220
            try:
                return await until(lambda: _of_grpc(process, at)) or await until(lambda: _of_etcdctl(ctl, tmp_path))
            finally:
                process.kill()
                process.wait()
                shutil.rmtree(tmp_path / "default.etcd", ignore_errors=True)

    return run


async def _of_grpc(process, at):
    if process.poll() is not None:
        return "etcd doesn't start"
    client = GrpcEtcdClient()
    try:
        await client.status(at, within=10)
    except EtcdError as error:
        if TLS_FAILURE.search(error.detail) and "timed out" not in error.detail:
            return f"gRPC: {error.detail}"
        raise
    finally:
        await client.close()
    return None


async def _of_etcdctl(command, folder):
    done = await asyncio.to_thread(subprocess.run, command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0 or TLS_FAILURE.search(done.stderr), done.stderr
    return f"etcdctl: {done.stderr[-400:]}" if done.returncode else None


@pytest.mark.parametrize("form", ENCODINGS)
async def test_a_good_certificate_works_in_every_encoding(failure, form):
    passed = verdict(pki.verified_server, ENCODINGS[form](), name=HOST)
    assert isinstance(passed, Files), passed
    assert b"PRIVATE" not in passed.crt + passed.ca
    assert verdict(pki.verified_server, passed, name=HOST) == passed
    assert await failure(passed) is None


@pytest.mark.parametrize("form", UNREADABLE)
async def test_what_etcd_cannot_read_is_rejected_with_the_cause(failure, form):
    make, cause = UNREADABLE[form]
    assert re.search(cause, verdict(pki.verified_server, make(), name=HOST))
    assert await failure(make()) is not None


@pytest.mark.parametrize("form", SERVERS)
async def test_a_server_certificate_is_accepted_exactly_if_it_works(failure, form):
    files = SERVERS[form]()
    passed = verdict(pki.verified_server, files, name=HOST)
    if isinstance(passed, Files):
        assert await failure(passed) is None
    else:
        assert await failure(files) is not None, passed


@pytest.mark.parametrize("form", CLIENT_CAS)
async def test_a_client_ca_is_accepted_exactly_if_its_certificates_work(failure, form):
    files = CLIENT_CAS[form]()
    passed = verdict(pki.verified_ca, files)
    ca = passed if isinstance(passed, Files) else files

    def signed(profile, *names):
        pair = pki.KeyPair(ca.crt, ca.key)
        leaf = pki.issue(pair, profile, common_name="a", names=names, fresh=pki.fresh(), now=datetime.now(UTC))
        return Files(leaf.certificate + (b"" if ca.crt == ca.ca else ca.crt), leaf.key, ca.ca)

    found = await failure(signed(pki.Profile.SERVER, HOST), client=signed(pki.Profile.CLIENT), client_ca=first(ca.crt))
    assert (found is None) is isinstance(passed, Files), (found, passed)


async def test_a_key_with_three_primes_is_the_one_form_that_works_but_is_rejected(failure):
    """`cryptography` can't read it, so the operator can't compare it with the certificate."""
    files = server(key="genrsa -primes 3 2048")
    assert "a form that the operator can't read" in verdict(pki.verified_server, files, name=HOST)
    assert await failure(files) is None
