"""Applications get their own users, by certificate or by password, and reach only their prefixes."""

import base64
import json

import pytest

from e2e.support.backups import back_up
from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import Etcd
from e2e.support.etcdctl import etcdctl
from e2e.support.kube import Kind
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.service import service
from e2e.support.store import Store
from e2e.support.users import EtcdUser
from e2e.support.waiting import eventually
from e2e.support.writer import Writer
from etcd_operator.etcd.errors import RefusedError
from etcd_operator.resources.ownership import PASSWORD_FOR, SERVING

OVERTAKEN = "revision of auth store is old"


def _key(text):
    return base64.b64encode(text.encode()).decode()


def _writes(user, key, secret=None):
    if "password" in (secret or user.secret()):
        return "header" in user.gateway("kv/put", {"key": _key(key), "value": _key("1")}, secret)
    with Etcd(user.endpoints(secret)) as etcd:
        try:
            etcd.put(key, "1")
        except RefusedError as error:
            if error.detail != "permission denied":
                raise
            return False
    return True


def _is_revoked(user, secret):
    assert not _writes(user, f"/{user.name}/a", secret)


def _pod_uids(orders):
    return {pod["metadata"]["uid"] for pod in orders.pods()}


def test_users_are_enabled_confined_rotated_and_revoked_on_a_running_cluster(orders, kube, operator):
    orders.apply().becomes_healthy()
    etcdctl(orders, "user", "add", "alice:secret", member=orders.members()[0])
    pods = _pod_uids(orders)
    cart, shop = EtcdUser(orders, "cart").apply(), EtcdUser(orders, "shop").apply(method="Password")
    cart.becomes("AuthNotConfigured")

    with Writer(service(orders), within=20) as writer:
        orders.change(auth={"enabled": True})
        cart.becomes()
        shop.becomes()
    assert writer.failures == ()
    assert orders.status()["auth"]["otherUsers"] == ["alice"]

    for user in (cart, shop):
        assert [_writes(user, key) for key in (f"/{user.name}/a", f"/{user.name}s", "/")] == [True, False, False]
    assert "permission denied" in json.dumps(shop.gateway("kv/range", {"key": _key("/cart/a")}))
    assert "permission denied" in json.dumps(shop.gateway("watch", {"create_request": {"key": _key("/cart/a")}}))
    assert "canceled" not in shop.gateway("watch", {"create_request": {"key": _key("/shop/a")}})["result"]

    before = {user: user.secret() for user in (cart, shop)}
    with Writer(cart.endpoints(), prefix="/cart/w", within=20) as writer:
        for user in before:
            user.rotate("1")
    assert all(OVERTAKEN in failure for failure in writer.failures)
    for user, old in before.items():
        assert user.secret()["username"] != old["username"]
        assert _writes(user, f"/{user.name}/a")
        assert _writes(user, f"/{user.name}/a", old)

    passwords = [before[shop]["password"].decode(), shop.secret()["password"].decode()]
    public = json.dumps([orders.object(), shop.object(), kube.list(Kind.EVENT, orders.namespace), orders.pods()])
    public += operator.log(tail=5000) + "".join(
        kube.log(orders.namespace, name, tail=5000) for name in orders.members()
    )
    assert not any(password in public for password in passwords)

    kube.delete(Kind.SECRET, orders.namespace, "shop-etcd-user")
    kube.delete(Kind.USER, orders.namespace, "cart")
    for user, old in before.items():
        eventually(lambda user=user, old=old: _is_revoked(user, old))
    assert _writes(shop.becomes(), "/shop/a")
    assert _pod_uids(orders) == pods

    orders.change(auth={"defaultClient": "None"})
    destroy_volumes(orders, orders.members()[0])
    orders.becomes("Degraded", "True")
    orders.becomes_healthy()
    assert _writes(shop, "/shop/a")
    with orders.etcd() as etcd, pytest.raises(RefusedError, match="permission denied"):
        etcd.put("/shop/a", "1")


def test_a_restore_brings_back_no_revoked_user_and_locks_out_no_new_one(orders, cluster, kube):
    orders.apply(replicas=1, auth={"enabled": True}, backup={"storeName": "prod"})
    Store(kube, orders.namespace).start(cluster)
    gone = EtcdUser(orders, "gone").apply().becomes()
    orders.becomes_healthy()
    revoked, backup = gone.secret(), back_up(orders, "first", restoreTest=True)
    kube.delete(Kind.USER, orders.namespace, "gone")
    late = EtcdUser(orders, "late").apply(method="Password").becomes()
    secret = late.secret()

    EtcdRestore(orders, "back").apply(backup={"storeName": "prod", "path": backup["path"]}).completes()
    _is_revoked(gone, revoked)
    assert _writes(late, "/late/a", secret)


@pytest.mark.parametrize("mode", ["Server", "Disabled"])
def test_authentication_by_hand_takes_no_endpoint_away(orders, kube, mode):
    orders.apply(replicas=1, tls={"client": mode}).becomes_healthy()
    (member,) = orders.members()
    command = [f"--namespace={orders.namespace}", "exec", member, "--container=etcd", "--", "etcdctl"]
    command += ["--cacert=/etc/etcd-operator/member/client-ca.crt"] if mode == "Server" else []
    for words in ("user add root:secret", "user grant-role root root", "auth enable"):
        kube.kubectl(*command, *words.split())
    orders.becomes_blocked("RejectedByEtcd", "tls.client is Mutual")
    first = orders.pod(member)["metadata"]["uid"]
    kube.delete(Kind.POD, orders.namespace, member, grace_seconds=1)

    def serves_again():
        about = orders.pod(member)["metadata"]
        assert about["uid"] != first
        assert SERVING in about["labels"]
        orders.becomes("Available", "True", within=0)

    eventually(serves_again)
    kube.kubectl(*command, "--user=root:secret", "auth", "disable")
    orders.becomes_healthy()


def test_a_user_in_another_namespace_gets_nothing(orders, kube, namespaces):
    orders.apply(replicas=1, auth={"enabled": True}).becomes_healthy()
    with namespaces.new("another-team") as other:
        EtcdUser(EtcdCluster(kube, other), "admin").apply(root=True).becomes("ClusterNotFound")
        assert kube.list(Kind.SECRET, other) == []
    assert "users" not in orders.status()["auth"]


def test_a_reader_of_all_keys_follows_the_password_of_a_secret_that_opts_in(orders, kube):
    def choose(password, labels):
        about = {"name": "own", "labels": labels}
        body = {"apiVersion": "v1", "kind": "Secret", "metadata": about, "data": {"password": _key(password)}}
        kube.apply(body, namespace=orders.namespace)

    def reads_with(password):
        assert audit.secret()["password"] == password.encode()
        assert "header" in audit.gateway("kv/range", {"key": _key("\0"), "range_end": _key("\0")})

    choose("\ufeffgrüne Wiese\r\n", {})
    audit = EtcdUser(orders, "audit")
    orders.apply(replicas=1, auth={"enabled": True})
    audit.apply(method="Password", passwordSecretName="own", readAllKeys=True, permissions=[])
    audit.becomes("PasswordUnusable")
    assert kube.find(Kind.SECRET, orders.namespace, "audit-etcd-user") is None

    choose("\ufeffgrüne Wiese\r\n", {PASSWORD_FOR: "audit"})
    audit.becomes()
    eventually(lambda: reads_with("grüne Wiese"))
    assert not _writes(audit, "/audit/a")

    choose("correct horse\n", {PASSWORD_FOR: "audit"})
    eventually(lambda: reads_with("correct horse"))
