"""Writes stable clusters for the benchmark `fleet`: `python -m tests.simulation.fleet FILE COUNT`.

The real reconciler creates each cluster in the simulation, with its own CAs and two EtcdUsers. A line of FILE has the
objects of one cluster, and what its members answer. It patches the simulation, so it runs in a process of its own.
"""

import asyncio
import base64
import json
import logging
import os
import sys
import uuid
from datetime import UTC, datetime, timedelta
from pathlib import Path

import structlog

from etcd_operator.api.times import timestamp
from etcd_operator.controllers.user import UserObservation, user_status
from etcd_operator.etcd import rpc_pb2 as rpc
from etcd_operator.observe.users import UsersReader, parse_user
from etcd_operator.resources.backup import scheduled_backup
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import Identity
from etcd_operator.resources.secret import SERVER_CERTIFICATE, SERVER_KEY
from tests.simulation import kubernetes, restore_requests, users, world
from tests.simulation.caches import cached
from tests.simulation.invariants import require
from tests.simulation.scenario import NAME, Scenario, nothing, spec
from tests.spec import backup_settings, maintenance_settings

BACKUPS = 30
NOW = datetime.now(UTC).replace(microsecond=0)
LAST_BACKUP = (NOW - timedelta(hours=2)).replace(minute=0, second=0)
SPEC = spec({"auth": {"enabled": True, "defaultClient": "Root"}, "maintenance": maintenance_settings()})


def stable_cluster(namespace, loop):
    """Return the objects and the members of a new cluster."""
    for name, module in sys.modules.items():
        if name.startswith("tests.simulation.") and hasattr(module, "NAMESPACE"):
            module.NAMESPACE = namespace
    one = world.World.of(Scenario("fleet", nothing, SPEC, before=users._two_users), loop)  # noqa: SLF001
    restore_requests.create_store(one)
    while one.probing is None:
        require(one, one.ticks < 200, "the cluster doesn't become stable")
        one.tick()
    one.operator.users = UsersReader()
    observed = loop.run_until_complete(one.operator.observe())
    one.cluster["spec"] = {**one.cluster["spec"], "backup": backup_settings(schedule=f"0 {LAST_BACKUP.hour} * * *")}
    objects = [(kind.name, body) for (kind, place, _), body in one.server.objects.items() if place]
    for user in (body for kind, body in objects if kind == Kind.USER.name):
        user["status"] = user_status(UserObservation(parse_user(user), {}, observed.cluster, NOW))
    identity = Identity(NAME, namespace, observed.cluster.meta.uid)
    objects += [(Kind.BACKUP.name, _backup(identity, one.status, days)) for days in range(BACKUPS)]
    members = {at.tls.server_name: _member(observed, name) for name, at in observed.etcd.endpoints.items()}
    return {"namespace": namespace, "name": NAME, "objects": objects, "members": members}


def _backup(identity, status, days_ago):
    slot = LAST_BACKUP - timedelta(days=days_ago)
    body, at = scheduled_backup(identity, slot, restore_test=True), timestamp(slot + timedelta(minutes=1))
    body["metadata"] |= {"uid": str(uuid.uuid4()), "creationTimestamp": at, "generation": 1}
    message = "The backup is in the store, and has passed a restore test."
    true = {"status": "True", "message": message, "observedGeneration": 1, "lastTransitionTime": at}
    body["status"] = {
        "phase": "Complete",
        "message": message,
        "storeName": "prod",
        "location": "s3://backups",
        "path": f"{identity.namespace}/{identity.name}/{identity.uid}/{body['metadata']['name']}",
        "clusterUID": identity.uid,
        "clusterID": status["clusterID"],
        "etcdVersion": status["version"],
        "createdAt": at,
        "revision": 2,
        "duration": "3s",
        "size": "80.0Mi",
        "storedSize": "9.0Mi",
        "restoreTest": {"result": "Passed", "message": message, "time": at, "duration": "5s", "keys": 900},
        "conditions": [
            true | {"type": "Complete", "reason": "Complete"},
            true | {"type": "Restorable", "reason": "Passed"},
        ],
    }
    return body


def _member(observed, name):
    """Return a member's key pair, and its responses by method and, if there is one, the name in the request."""
    view, store, secret = observed.etcd.views[name], observed.auth, observed.secrets[name].data
    own = view.status
    responses = {
        "Status": rpc.StatusResponse(
            version=own.version,
            storageVersion=own.storage_version,
            dbSize=own.db_size,
            dbSizeInUse=own.db_size_in_use,
            leader=own.leader_id,
            raftTerm=own.raft_term,
            raftIndex=own.raft_index,
            raftAppliedIndex=own.raft_applied_index,
        ),
        "MemberList": rpc.MemberListResponse(
            members=[
                rpc.Member(ID=each.id, name=each.name, peerURLs=each.peer_urls, clientURLs=each.client_urls)
                for each in view.agreed.members
            ]
        ),
        "AuthStatus": rpc.AuthStatusResponse(enabled=store.status.enabled, authRevision=store.status.revision),
        "UserList": _names(store.users),
        "RoleList": _names(store.roles),
        **{f"UserGet {user}": _names(roles or ()) for user, roles in store.users.items()},
        **{f"RoleGet {role}": _permissions(granted or ()) for role, granted in store.roles.items()},
    }
    for response in responses.values():
        response.header.cluster_id, response.header.member_id = own.cluster_id, own.member_id
    encoded = {call: base64.b64encode(response.SerializeToString()).decode() for call, response in responses.items()}
    return {
        "certificate": secret[SERVER_CERTIFICATE].decode(),
        "key": secret[SERVER_KEY].decode(),
        "responses": encoded,
    }


def _names(names):
    return rpc.AuthNamesResponse(names=[name.encode() for name in names])


def _permissions(granted):
    kinds = {(True, False): "READ", (False, True): "WRITE", (True, True): "READWRITE"}
    return rpc.AuthRoleGetResponse(
        perm=[
            rpc.Permission(permType=kinds[each.read, each.write], key=each.key, range_end=each.range_end)
            for each in granted
        ]
    )


def main(file, count):
    """Write `count` clusters, which stay stable for 20 hours. Other tests check the invariants, so this doesn't."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    world.START = NOW - timedelta(hours=1)
    kubernetes._uid = lambda *_: str(uuid.uuid4())  # noqa: SLF001
    world.World._next_entropy = lambda _: os.urandom(32)  # noqa: SLF001
    world.World._on_send = world.World._write_next_key = lambda *_: None  # noqa: SLF001
    world.invariants.check_always = lambda one: one.history
    world.restore_invariants.check_always = nothing
    loop = asyncio.new_event_loop()
    with Path(file).open("w") as lines, cached(plans=False):
        for number in range(int(count)):
            print(json.dumps(stable_cluster(f"fleet-{number}", loop)), file=lines)


if __name__ == "__main__":
    main(*sys.argv[1:])
