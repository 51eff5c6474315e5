"""`image.tag` and `image.digest` belong to one version, so they can't bypass the checks of an upgrade."""

from dataclasses import replace

import pytest

from etcd_operator.api.conditions import BlockReason
from etcd_operator.observation import Unknown
from etcd_operator.observe import parse
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.pod import image
from tests.builders import (
    MEMBERS,
    Stage,
    a_pod,
    a_spec,
    an_observation,
    cluster_json,
    having,
    not_responding,
    reporting,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import block_reasons, cluster_state, created_body, decide, steps_of
from tests.unit.status.write import status_of

A, B, C = MEMBERS[:3]
OLD, NEW = f"sha256:{'a' * 64}", f"sha256:{'b' * 64}"
STABLE = an_observation(Stage.STABLE)
PINNED = with_spec(STABLE, image={"digest": OLD})


def requesting(before, **changes):
    """Return `before` with its saved status, after a user has changed the spec."""
    return replace(before, cluster=parse.cluster(cluster_json(status=status_of(before), **changes)))


@pytest.mark.parametrize(
    ("pin", "suffix"),
    [({}, ":v3.6.18"), ({"tag": "fips"}, ":fips"), ({"digest": OLD}, f":v3.6.18@{OLD}")],
)
def test_the_image_has_the_tag_and_the_digest(pin, suffix):
    spec = a_spec(image=pin)
    assert image(spec) == spec.image.repository + suffix


@pytest.mark.parametrize(("pin", "setting"), [({"tag": "fips"}, "image.tag"), ({"digest": OLD}, "image.digest")])
def test_a_new_tag_or_digest_restarts_the_members(pin, setting):
    assert cluster_state(with_spec(STABLE, image=pin)).changed_settings(STABLE.pods[A]) == (setting,)


@pytest.mark.parametrize(("before", "suffix"), [(PINNED, f":v3.6.18@{OLD}"), (STABLE, ":v3.6.18")])
def test_pods_keep_the_image_of_their_version_until_the_new_one_is_accepted(before, suffix):
    waiting = requesting(before, version="3.7.99", image={"digest": NEW})
    again = without(requesting(waiting, version="3.7.99", image={"digest": NEW}), Kind.POD, C)
    assert created_body(decide(again), "Pod", C)["spec"]["containers"][0]["image"].endswith(suffix)


def test_a_pin_that_is_removed_from_the_spec_is_forgotten():
    assert requesting(PINNED).cluster.spec.pins == ()


def test_the_pin_of_a_version_that_never_ran_is_forgotten():
    assert requesting(requesting(STABLE, version="3.7.99", image={"digest": NEW})).cluster.spec.pins == ()


def test_the_requested_tag_is_not_taken_for_an_edit_of_the_pod():
    tagged = with_spec(STABLE, image={"tag": "fips"})
    pod = replace(a_pod(A, spec=tagged.cluster.spec), edited=True, image="example.com/etcd:fips")
    assert cluster_state(tagged).changed_settings(pod) == ()


def test_no_other_member_restarts_if_the_image_has_another_version():
    restarted = having(PINNED, a_pod(C, spec=PINNED.cluster.spec, voter=True))
    assert steps_of(decide(restarted)) == {f"patch Pod {B}"}
    wrong = reporting(restarted, C, version="3.7.5")
    assert steps_of(decide(wrong)) == set()
    assert block_reasons(decide(wrong)) == [BlockReason.VERSION_REJECTED]
    assert steps_of(decide(with_spec(wrong, image={"digest": NEW}))) == {f"patch Pod {C}"}


def with_wrong_image(before, **changes):
    """Return `before` after C has restarted with the digest NEW, which has another etcd."""
    changed = with_spec(before, **{"image": {"digest": NEW}, **changes})
    changed = with_record(changed, target_version=changed.cluster.spec.version, previous_version="3.6.18")
    return reporting(having(changed, a_pod(C, spec=changed.cluster.spec, voter=True)), C, version="3.7.9")


def evicted(observed, *members):
    return without(not_responding(observed, *members), Kind.POD, *members)


def next_image(observed, member):
    return created_body(decide(observed), "Pod", member)["spec"]["containers"][0]["image"]


RUNNING = an_observation(spec=a_spec(replicas=3, image={"digest": OLD}))


@pytest.mark.parametrize("before", [STABLE, RUNNING])
@pytest.mark.parametrize(
    "changes", [{}, {"version": "3.6.17"}, {"image": {"repository": "example.com/etcd", "digest": NEW}}]
)
def test_an_evicted_member_gets_the_last_correct_image_and_keeps_it(before, changes):
    wrong = evicted(with_wrong_image(before, **changes), A)
    assert next_image(wrong, A) == image(before.cluster.spec)
    starting = having(wrong, a_pod(A, spec=cluster_state(wrong).spec_of(A), running=False))
    assert f"delete Pod {A}" not in steps_of(decide(starting))


def test_without_a_correct_pod_or_a_quorum_members_get_the_default_tag():
    wrong = evicted(with_wrong_image(RUNNING), A, B)
    wrong = replace(wrong, etcd=replace(wrong.etcd, members=Unknown("no quorum")))
    assert next_image(wrong, A).endswith(":v3.6.18")


def test_the_member_with_the_wrong_image_keeps_it():
    wrong = with_wrong_image(RUNNING)
    assert cluster_state(wrong).changed_settings(wrong.pods[C]) == ()


def test_an_evicted_member_gets_a_corrected_image():
    corrected = with_spec(with_wrong_image(RUNNING), image={"tag": "fips"})
    assert next_image(evicted(corrected, A), A).endswith(":fips")
