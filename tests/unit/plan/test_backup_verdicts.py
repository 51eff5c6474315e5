"""What a failed restore says about its backup, and to its user."""

from dataclasses import replace

import pytest

from etcd_operator.agent_api.reports import Failure, FoundBackup, RestoreReports
from etcd_operator.observation import StoredBackup
from etcd_operator.plan.model import Patch
from etcd_operator.resources.restore_pod import FETCH, FIND, IDENTITY_FILE, RESTORE
from tests.builders import IDENTITY, Stage, a_meta, an_observation, with_spec
from tests.spec import restore_settings
from tests.unit.fakes import apply_merge_patch
from tests.unit.plan.decide import decide
from tests.unit.plan.in_place import BACKUP, FIRST, PATH, SELECTED, SERVING, STORE, failed, in_phase, ran, restored

PASSED = {
    "path": PATH,
    "location": STORE.location,
    "restoreTest": {"result": "Passed", "duration": "3s", "keys": 7},
    "conditions": [{"type": "Complete", "status": "True"}, {"type": "Restorable", "status": "True"}],
}
FETCHING = in_phase(SERVING, "Preparing", SELECTED)
NEW = replace(with_spec(an_observation(Stage.EMPTY), bootstrap={"restore": restore_settings(path=PATH)}), store=STORE)
CUT_OFF = RestoreReports(found=FoundBackup(PATH, "it is cut off"))
DAMAGED = ran(FETCHING, FIRST, failed("Damaged"), error="it is cut off", failed_container=FETCH)


def corrected(observed, status=PASSED):
    """Return the status of the EtcdBackup after the plan's steps."""
    plan = decide(replace(observed, stored_backups=(StoredBackup(a_meta("nightly"), status),)))
    for step in plan.steps:
        if isinstance(step, Patch) and step.name == "nightly" and step.status:
            status = apply_merge_patch(status, step.patch["status"])
    return status


@pytest.mark.parametrize(
    "observed",
    [
        DAMAGED,
        ran(in_phase(SERVING, "Preparing"), IDENTITY.restore_pod, CUT_OFF),
        ran(NEW, IDENTITY.restore_pod, CUT_OFF),
        ran(NEW, IDENTITY.restore_pod, failed("NotFound"), error="it is gone", failed_container=FIND),
    ],
)
def test_a_backup_that_a_restore_cannot_use_no_longer_shows_as_passed(observed):
    status = corrected(observed)
    assert status["restoreTest"]["result"] == "Failed"
    assert status["restoreTest"]["message"].startswith("a restore couldn't use it: it is ")
    assert [each["status"] for each in status["conditions"]] == ["True", "False"]
    assert corrected(observed, status) is status


@pytest.mark.parametrize(
    ("observed", "status"),
    [
        (DAMAGED, PASSED | {"path": f"{PATH}0"}),
        (DAMAGED, PASSED | {"location": "s3://copy", "storeName": "prod"}),
        (with_spec(DAMAGED, paused=True), PASSED),
        (ran(FETCHING, FIRST, failed("StoreUnavailable"), failed_container=FETCH), PASSED),
        (ran(FETCHING, FIRST, failed("InvalidInput"), failed_container=FETCH), PASSED),
        (ran(FETCHING, FIRST, failed(""), failed_container=RESTORE), PASSED),
        (ran(FETCHING, FIRST, restored()), PASSED),
    ],
)
def test_other_backups_and_other_failures_change_nothing(observed, status):
    assert corrected(observed, status) is status


def test_a_later_success_takes_the_finding_back():
    status = corrected(ran(FETCHING, FIRST, restored()), corrected(DAMAGED))
    assert status["restoreTest"]["result"] == "Untested"


@pytest.mark.parametrize(
    ("code", "error", "words"),
    [
        (
            "WrongIdentity",
            "",
            "Put the right private key into identity.txt of Secret key, and the operator will retry",
        ),
        ("WrongIdentity", "", "delete the EtcdRestore, and in a new one set backup.identitySecretName to another"),
        ("NoHash", "", "delete the EtcdRestore, and in a new one set backup.skipHashCheck to true"),
        ("", f"{IDENTITY_FILE} has no private key", "identity.txt of Secret key has no private key"),
        ("", "no space left; set storageClassName", "in a new one set storageClassName"),
    ],
)
def test_advice_fits_an_etcdrestore_whose_source_cannot_change(code, error, words):
    source = {"backup": BACKUP["backup"] | {"identitySecretName": "key"}}
    reports = RestoreReports(failure=Failure("words", "InvalidInput", code, "the cause"))
    (blocker,) = decide(ran(in_phase(SERVING, "Preparing", SELECTED, source), FIRST, reports, error=error)).blocked
    assert words in blocker.message
