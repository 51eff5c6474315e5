"""`move`, `seal` and `export-secrets`. The world checks all the time that one side serves at most, with every write."""

import io
import shlex
from contextlib import suppress
from copy import deepcopy
from itertools import count

import pytest
import yaml

from etcd_operator.api.adoption import ADOPT_FOR
from etcd_operator.resources.ownership import (
    CLUSTER,
    MOVED_TO,
    PASSWORD_FOR,
    REVOKED_USERS,
    ROTATE,
    TAKE_OVER,
    TRIAL_OF,
    UNDO_SEAL,
)
from kubectl_etcd import follow, interruption
from kubectl_etcd.__main__ import run
from kubectl_etcd.cli import move_cli
from kubectl_etcd.cluster import operator_state
from kubectl_etcd.cluster.findings import findings
from kubectl_etcd.cluster.health import judge
from tests.unit.plugin.moving import Killed, World
from tests.unit.plugin.recorded import DOWN, UP, a_health, objects

THERE, BACK, UNDO = "move orders --to-context new -y", "move orders --to-context old -y", "seal orders --undo -y"


@pytest.fixture
def world():
    return World()


@pytest.fixture
def types(monkeypatch, capsys):
    """Return a function that runs a command at a place, and returns its output; None if it was killed `after`."""
    monkeypatch.setenv("KUBECTL_ETCD_DEBUG", "1")
    monkeypatch.setattr(operator_state, "read", lambda _: UP)
    monkeypatch.setattr(follow, "EVERY", 0)
    monkeypatch.setattr(interruption, "_advice", [])

    def command(place, line, code=0, *, after=None, only_stdout=False):
        world = place.world
        monkeypatch.setattr(
            move_cli, "connect", lambda instead=None: getattr(world, instead["context"][0]) if instead else place
        )
        world.limit = None if after is None else world.requests + after
        capsys.readouterr()
        with suppress(Killed):
            exited, (out, err) = run(shlex.split(line)), capsys.readouterr()
            assert code in {None, exited}, err + out
            return out if only_stdout else err + out
        return None

    return command


def interrupted(types, direction, **settings):
    """Yield the two places and the command, after it was killed before each request that follows a change."""
    start, seen = World(), None
    if direction == "back":
        types(start.old, THERE)
        start.new.add_user("cart", "c2Vjb25k")
    vars(start).update(settings)
    moments = []
    line = BACK if direction == "back" else THERE

    def remember():
        nonlocal seen
        if (now := (dict(start.old.objects), dict(start.new.objects))) != seen:
            seen = now
            moments.append(deepcopy(start))

    start.meanwhile = remember
    types(start.new if direction == "back" else start.old, line)
    assert len(moments) > 20
    for each in moments:
        each.meanwhile = lambda: None
        yield (each.new, each.old, line) if direction == "back" else (each.old, each.new, line)


@pytest.mark.parametrize("direction", ["there", "back"])
def test_a_move_continues_after_an_interruption_at_any_step(types, direction):
    for source, to, line in interrupted(types, direction):
        assert "Moved." in types(source, line)
        assert (to.serves, to.credentials()) == (True, source.credentials())
        assert not [key for key in to.objects if "trial" in key[1]]


@pytest.mark.parametrize("direction", ["there", "back"])
def test_an_undo_at_any_step_either_wins_the_race_with_the_restore_or_refuses(types, direction):
    outcomes = set()
    for source, to, line in interrupted(types, direction, restore_steps=16):
        printed = types(source, UNDO, None)
        for _ in range(20):
            source.world.tick()
        outcomes.add(outcome := next(it for it in ("Undone.", "has admitted clients", "no seal") if it in printed))
        assert (to if outcome == "has admitted clients" else source).serves
        assert not (to.serves and to.orders["spec"]["paused"])
        if outcome == "Undone.":
            assert "Moved." in types(source, line)
    assert len(outcomes) == 3


def stuck(types, source, to, line):
    """Return the output of a move whose restore is blocked after it has begun."""

    def block():
        status = to.orders.get("status", {})
        if "progress" in status or "inPlace" in status:
            to.blocked["orders"] = "Unschedulable"

    source.world.meanwhile = block
    printed = types(source, line, 1)
    source.world.meanwhile, source.world.restore_steps, to.blocked = lambda: None, 500, {}
    return printed


@pytest.mark.parametrize("direction", ["there", "back"])
def test_a_later_failure_prints_the_undo_which_survives_interruptions(types, world, direction):
    sides = (world.old, world.new, THERE)
    if direction == "back":
        types(world.old, THERE)
        sides = (world.new, world.old, BACK)
    assert f"kubectl etcd seal orders --undo {sides[0].kubectl.flags[0]}" in stuck(types, *sides)
    for requests in count():
        source, to, _ = deepcopy(sides)
        has_ended = types(source, UNDO, after=requests)
        assert "Undone." in types(source, UNDO)
        assert (source.serves, to.all("persistentvolumeclaims"), to.all("etcdrestores")) == (True, {}, {})
        if has_ended:
            break


def spec(**changes):
    return lambda world: world.old.put("etcdclusters", "orders", spec=changes)


def there(resource, name, metadata=None, **parts):
    return lambda world: world.new.put(resource, name, metadata, **parts)


def flag(side, name, value=True):  # noqa: FBT002
    return lambda world: setattr(getattr(world, side), name, value)


def stranger(name="orders", phase="Sealed"):
    status = {"clusterID": "7", "seal": {"id": "7-1", "attempt": 1, "phase": phase, "path": "a/b/c/d", "revision": 1}}
    return there("etcdclusters", name, spec={"paused": True}, status=status)


REFUSALS = {
    "has no change stream": spec(backup={"continuous": None}),
    "for backup.secondary": spec(backup={"secondary": {"storeName": "vault"}}),
    "is paused": spec(paused=True),
    "has 0 replicas": spec(replicas=0),
    'no StorageClass "fast"': spec(storage={"storageClassName": "fast"}),
    "being rotated": lambda it: it.old.put("etcdclusters", "orders", status={"certificates": {"rotation": {}}}),
    "EtcdRevert oops": lambda it: it.old.put("etcdreverts", "oops", spec={"clusterName": "orders", "confirmed": True}),
    "client CA is missing": lambda it: it.old.objects.pop(("secrets", "orders-client-ca")),
    "orders-client-ca is unusable": lambda it: it.old.put("secrets", "orders-client-ca", data={"tls.key": None}),
    "CRDs at the source are too old": flag("old", "has_old_crds"),
    "CRDs at the destination are too old": flag("new", "has_old_crds"),
    "operator at the destination is too old": flag("new", "is_old"),
    "no response": flag("new", "is_unreachable"),
    "check the replication": flag("new", "lags"),
    **{
        reason: flag("new", "blocked", {"orders-trial": reason})
        for reason in ("StoreUnavailable", "BackupRejected", "RejectedByKubernetes", "Unschedulable")
    },
    'no namespace "shop"': lambda it: it.new.objects.clear(),
    "Use --identity-secret": there("etcdbackupstores", "prod", spec={"encryption": {}}),
    "needs Secret s3": there("etcdbackupstores", "prod", spec={"credentialsSecretName": "s3"}),
    "doesn't come from that seal": stranger(),
    "isn't sealed": stranger(phase="Stopping"),
    "needs the name orders-trial": stranger("orders-trial"),
    "has services/orders": there("services", "orders"),
    "persistentvolumeclaims/orders-x": there("persistentvolumeclaims", "orders-x", {"labels": {CLUSTER: "orders"}}),
    "EtcdUser cart at the destination belongs to other": there("etcdusers", "cart", spec={"clusterName": "other"}),
    "Secret cart-etcd-user exists": there("secrets", "cart-etcd-user"),
}


@pytest.mark.parametrize("words", REFUSALS)
def test_a_refusal_has_a_sentence_and_changes_nothing(types, world, words):
    REFUSALS[words](world)
    world.tick()
    before = deepcopy((world.old.objects, world.new.objects))
    printed = types(world.old, THERE, 1).partition("error: ")[2]
    assert words in printed
    assert "The source wasn't sealed" in printed
    assert (world.old.objects, world.new.objects) == before


def test_a_move_needs_another_place_and_running_operators(types, world, monkeypatch):
    assert "already there" in types(world.old, BACK, 1)
    monkeypatch.setattr(operator_state, "read", lambda place: DOWN if place is world.new else UP)
    assert "at the destination, the operator has been down" in types(world.old, THERE, 1)


@pytest.mark.parametrize(("flags", "code"), [("", 1), ("--check", 0)])
def test_no_secret_leaves_the_source_before_the_answer(types, world, monkeypatch, flags, code):
    monkeypatch.setattr("sys.stdin", io.StringIO("yes\n"))
    printed = types(world.old, f"move orders --to-context new {flags}", code)
    assert all(words in printed for words in ("cart-etcd-user, orders-client-ca", "Pause", "shop/orders in new"))
    assert (world.old.serves, list(world.new.objects)) == (True, [("etcdbackupstores", "prod")])


@pytest.mark.parametrize(("fault", "words"), [("is_old", "Upgrade the operator"), ("aborts", "finish in time")])
def test_a_seal_that_is_ignored_or_aborted_leaves_the_source_serving(types, world, fault, words):
    setattr(world.old, fault, True)
    printed = types(world.old, THERE, 1)
    assert (words in printed, "--undo" in printed) == (True, False)
    setattr(world.old, fault, False)
    for _ in range(9):
        world.tick()
    assert world.old.serves
    assert "Moved." in types(world.old, THERE)


def test_credentials_that_change_during_the_seal_arrive_too(types, world):
    world.meanwhile = lambda: "seal" in world.old.orders["spec"] and world.old.add_user("late", "bGF0ZQ==")
    types(world.old, THERE)
    assert world.new.credentials() == world.old.credentials()
    assert "late-etcd-user" in world.new.orders["spec"]["bootstrap"]["takeOver"]


def test_moving_back_brings_no_revoked_user_or_permission_back(types, world):
    world.old.add_user("fired", "b2xk")
    world.old.put("etcdusers", "cart", spec={"root": True})
    world.old.put("secrets", "cart-etcd-user", data={"next-password": "b2xk"})
    types(world.old, THERE)
    del world.new.objects["etcdusers", "fired"]
    world.new.put("etcdusers", "cart", {"annotations": {ROTATE: "2"}}, spec={"root": None})
    world.new.put("secrets", "cart-etcd-user", data={"next-password": None})
    world.new.put("etcdclusters", "orders", status={"restore": {"path": "restored/again/in/between"}})
    assert "Users to delete there   fired" in types(world.new, BACK)
    (cart,) = world.old.all("etcdusers").values()
    assert (cart["spec"], cart["metadata"]["annotations"]) == ({"clusterName": "orders"}, {ROTATE: "2"})
    assert world.old.credentials() == world.new.credentials()
    assert "Moved." in types(world.old, THERE)


def test_the_names_of_revoked_users_travel_with_the_ca(types, world):
    for source, to, line, names in ((world.old, world.new, THERE, "a"), (world.new, world.old, BACK, "a b")):
        source.put("etcdclusters", "orders", status={"auth": {"revoked": names.split()}})
        assert f"{REVOKED_USERS}: {names}\n" in types(source, "export-secrets orders")
        types(source, line)
        assert to.objects["secrets", "orders-client-ca"]["metadata"]["annotations"] == {REVOKED_USERS: names}


def test_moving_back_never_disables_authentication(types, world):
    types(world.old, THERE)
    world.new.put("etcdclusters", "orders", spec={"auth": {"enabled": True}})
    assert "auth.enabled is true at the source, but unset" in types(world.new, BACK, 1)


def test_the_new_spec_has_the_options_and_the_trial_admits_no_client(types, world):
    spec(service={"type": "LoadBalancer"}, tls={"peer": "Adopted"}, bootstrap={"adopt": {}})(world)
    world.new.put("etcdbackupstores", "replica", spec={"encryption": {}})
    world.new.put("secrets", "key")
    line = THERE + " --to-store replica --identity-secret key --patch '{spec: {replicas: 5}}'"
    tried = yaml.safe_load(types(world.old, f"{line} --manifest trial"))["spec"]
    assert (tried["replicas"], tried.keys() & {"service", "backup", "tls"}) == (5, set())
    types(world.old, line)
    new = world.new.orders["spec"]
    assert (new["replicas"], new["backup"]["storeName"], new["tls"]["peer"]) == (5, "replica", "Mutual")
    assert (new["bootstrap"].keys(), "seal" in new) == ({"restore", "takeOver"}, False)
    assert new["bootstrap"]["restore"]["identitySecretName"] == "key"


def test_the_manifests_move_a_cluster_there_and_back_and_contain_no_secret(types, world):
    world.old.put("etcdusers", "cart", {"annotations": {"note": "Zmlyc3Q="}})
    for source, to, line in ((world.old, world.new, THERE), (world.new, world.old, BACK)):
        assert "isn't known until" in types(source, f"{line} --manifest restore", 1)
        for place, step in ((source, "seal"), (to, "restore")):
            text = types(source, f"{line} --manifest {step}")
            assert not [value for data in source.credentials().values() for value in data.values() if value in text]
            if step == "restore":
                types(source, f"{line} --copy-secrets")
            for body in yaml.safe_load_all(text):
                place.put(f"{body['kind'].lower()}s", body["metadata"]["name"], **body)
            for _ in range(9):
                world.tick()
        assert (to.serves, to.credentials()) == (True, source.credentials())
        assert "has admitted clients" in types(source, f"{UNDO} --to-context {to.kubectl.context()}", 1)


def test_a_seal_prints_its_target_and_is_undone_only_with_evidence_or_on_request(types, world):
    target = yaml.safe_load(types(world.old, "seal orders -y", only_stdout=True))["target"]
    assert (target["storeName"], target["revision"]) == ("prod", world.acknowledged)
    assert "Name the destination" in types(world.old, UNDO, 1)
    assert "unknown whether it has served" in types(world.old, f"{UNDO} --to-context new", 1)
    world.new.is_unreachable = True
    assert "can't be checked" in types(world.old, f"{UNDO} --to-context new", 1)
    assert "Undone." in types(world.old, f"{UNDO} --skip-destination")


def test_a_destination_that_has_lost_its_status_or_is_gone_has_still_served(types, world):
    types(world.old, THERE)
    world.new.put("etcdclusters", "orders", spec={"paused": True}, status=None)
    assert "has admitted clients" in types(world.old, UNDO, 1)
    world.new.objects.clear()
    assert "unknown whether it has served" in types(world.old, UNDO, 1)
    assert "has moved, to namespace shop of the context new" in types(world.old, f"{THERE} --manifest restore", 1)
    assert "a second restore could let two clusters serve" in types(world.old, THERE, 1)


def test_an_undo_by_annotation_keeps_the_destination_from_starting(types, world):
    def undo():
        if (seal := world.old.orders["status"].get("seal", {})).get("phase") == "Sealed":
            world.old.put("etcdclusters", "orders", {"annotations": {UNDO_SEAL: seal["id"]}})

    world.meanwhile = undo
    assert "undone" in types(world.old, THERE, 1)
    assert world.new.orders["spec"]["paused"]


def test_another_revision_is_never_reported_as_a_success(types, world):
    types(world.old, THERE)
    world.new.put("etcdclusters", "orders", status={"restore": {"revision": 2}})
    assert "its last restore has revision 2" in types(world.old, THERE, 1)


def test_an_export_has_only_what_the_operator_would_use(types, world):
    spec(auth={"tokenKeySecretName": "jwt"}, tls={"clientCASecretName": "own", "serverSecretName": "bank"})(world)
    put = world.old.put
    put(
        "secrets", "orders-operator", {"labels": {CLUSTER: "orders"}}, data={"token.key": "a2V5", "tls.key": "cm9vdA=="}
    )
    put("secrets", "own", type="kubernetes.io/tls", data={"tls.key": "b3du"})
    put("secrets", "chosen", {"labels": {PASSWORD_FOR: "cart"}}, data={"password": "cHc=", "other": "eA=="})
    put("secrets", "bank", data={"password": "eA=="})
    put("etcdusers", "cart", spec={"passwordSecretName": "chosen"})
    put("etcdusers", "thief", spec={"clusterName": "orders", "passwordSecretName": "bank"})
    items = yaml.safe_load(types(world.old, "export-secrets orders", only_stdout=True))["items"]
    found = {each["metadata"].pop("name"): each for each in items}
    assert list(found) == ["own", "chosen", "jwt", "cart-etcd-user", "orders-client-ca"]
    assert (found["jwt"]["data"], found["chosen"]["data"]) == ({"token.key": "a2V5"}, {"password": "cHc="})
    assert found["jwt"]["metadata"] == {"labels": {ADOPT_FOR: "orders"}}
    assert found["orders-client-ca"]["metadata"] == {"labels": {CLUSTER: "orders", TAKE_OVER: "true"}}


def test_the_destination_keeps_a_certificate_of_its_own(types, world):
    spec(tls={"serverSecretName": "server"})(world)
    for place, key in ((world.old, "b2xk"), (world.new, "bmV3")):
        place.put("secrets", "server", type="kubernetes.io/tls", data={"tls.key": key})
    assert "keeps its own Secret server" in types(world.old, THERE)
    assert world.new.all("secrets")["server"]["data"] == {"tls.key": "bmV3"}


@pytest.mark.parametrize(
    "line",
    [
        *(f"{THERE} --patch '{text}'" for text in ("", "[", "replicas: 5", "spec: 5", "spec: {a: 2027-01-01}")),
        f"{THERE} --check --copy-secrets",
        "move orders --to-context ''",
        "move orders --to-context --yes",
        "seal orders --to-context new",
        f"{UNDO} --to-context new --skip-destination",
    ],
)
def test_a_wrong_command_line_sends_no_request(types, world, line):
    types(world.old, line, 2)
    assert world.requests == 0


def test_a_damaged_annotation_is_not_taken_for_a_missing_one(types, world):
    world.old.put("etcdclusters", "orders", {"annotations": {MOVED_TO: "frankfurt"}})
    assert "can't be read" in types(world.old, THERE, 1)


def test_the_predecessor_is_not_taken_for_the_successor_during_a_move_back(types):
    for _, old, _ in interrupted(types, "back"):
        if not old.all("etcdrestores"):
            assert "Undone." not in types(deepcopy(old), UNDO, 1)
            types(old, THERE, None)
            assert not old.world.new.all("etcdrestores")


def before_the_failback(types):
    """Return the two places when the move back has sealed its source, and was then interrupted."""
    moments = interrupted(types, "back")
    return next((new, old) for new, old, _ in moments if new.orders["status"].get("seal", {}).get("phase") == "Sealed")


def test_a_rejected_failback_is_created_again(types):
    new, old = before_the_failback(types)
    old.put("etcdrestores", f"orders-{new.orders['status']['seal']['id']}", spec={}, status={"phase": "Rejected"})
    assert "Moved." in types(new, BACK)


def test_a_resumed_move_deletes_no_user_that_the_plan_has_not_shown(types):
    new, old = before_the_failback(types)
    del new.objects["etcdusers", "cart"]
    assert "delete etcdusers cart" in types(new, BACK, 1)
    assert old.all("etcdusers")


def test_an_undo_that_has_not_finished_is_no_proof_and_deletes_no_other_restore(types):
    new, old = before_the_failback(types)
    old.put("etcdrestores", "other", spec={"clusterName": "orders"}, status={"phase": "Pending"})
    assert "isn't part of this move" in types(new, UNDO, 1)
    old.objects.clear()
    assert "unknown whether it has served" in types(new, UNDO, 1)


def test_a_seal_that_is_stopping_may_have_been_restored(types, world):
    types(world.old, "seal orders -y")
    world.old.blocked["orders"] = "SealIncomplete"
    world.old.put("etcdclusters", "orders", status={"seal": {"phase": "Stopping", "revision": None}})
    assert "Name the destination" in types(world.old, UNDO, 1)


def test_a_secret_that_the_user_does_not_own_is_not_exported(types, world):
    world.old.put("secrets", "cart-etcd-user", {"ownerReferences": None})
    assert "cart-etcd-user" not in types(world.old, "export-secrets orders", only_stdout=True)


def test_a_mistyped_store_gets_a_suggestion(types, world):
    world.new.put("namespaces", "shop")
    printed = types(world.old, f"{THERE} --to-store prd", 1)
    assert 'no EtcdBackupStore "prd" in namespace shop at the destination. Did you mean "prod"?' in printed


def test_an_interrupted_trial_says_how_to_delete_it(types, world, capsys):
    world.meanwhile = lambda: world.new.all("pods") and setattr(world, "limit", 0)
    types(world.old, THERE)
    interruption.report()
    assert f"kubectl delete etcd -l {TRIAL_OF}=orders --context=new" in capsys.readouterr().err
    assert world.new.all("etcdclusters")["orders-trial"]["metadata"]["labels"] == {TRIAL_OF: "orders"}


def test_the_advice_after_a_move_names_the_other_side(types, world):
    assert """'{"spec":{"bootstrap":null}}' --context=new""" in types(world.old, THERE)
    assert "may have newer writes" in types(world.old, "seal orders")
    assert "kubectl etcd move orders --to-context old --context=new" in types(world.old, UNDO, 1)
    assert "--to-context old --to-namespace shop -n far" in types(world.old, f"{UNDO} --to-namespace far", 1)
    assert "bootstrap" not in types(world.new, BACK)


def test_both_sides_of_an_interrupted_move_say_how_to_continue(types):
    moments = interrupted(types, "there")
    old, new, _ = next(each for each in moments if each[0].orders["status"].get("seal", {}).get("phase") == "Sealed")
    old.put("etcdclusters", "orders", status={"conditions": [], "seal": {"since": old.now().isoformat()}})
    health = a_health(objects())
    sealed = findings(health._replace(cluster=old.orders))[0]
    assert "namespace shop of the context new" in sealed.message
    assert ("etcd seal NAME --undo" in sealed.commands, UNDO_SEAL in sealed.message) == (True, False)
    assert [each.reason for each in findings(health._replace(cluster=new.orders))] == ["MoveUnfinished"]


def test_a_cluster_that_was_created_paused_has_lost_no_quorum():
    health = a_health(objects())
    cluster = {**health.cluster, "spec": {**health.cluster["spec"], "paused": True}, "status": {"phase": "Paused"}}
    reasons = {each.reason for each in findings(judge(cluster, health.operator, {}, {}))}
    assert reasons & {"Paused", "NoQuorum"} == {"Paused"}
