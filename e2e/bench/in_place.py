"""Measures how long an application can't write during an EtcdRestore. The baseline is the creation of a StatefulSet."""

import time
from collections.abc import Callable

from e2e.bench.harness import Bench, Scenario
from e2e.bench.restore import SMALL, backups_in_store, source
from e2e.bench.results import Goal, Result, Run, median_of, ratio
from e2e.bench.subjects import create_hand_written, ours
from e2e.support.clusters import EtcdCluster
from e2e.support.guarantees import wait_for_writes
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.service import service
from e2e.support.waiting import eventually
from e2e.support.writer import Writer


def _runs(bench: Bench, restore: Callable[[EtcdCluster, Writer], Run]) -> tuple[list[Run], list[Run]]:
    """Call `restore` with a new cluster that has the small database in each run. Return both sides."""
    runs, baseline = list[Run](), list[Run]()
    with backups_in_store(bench, small=SMALL):
        for number in range(1, bench.runs + 1):
            baseline.append(create_hand_written(bench))
            with (
                bench.cleared(),
                ours(bench, bootstrap={"restore": source("small")}) as subject,
                Writer(service(subject.cluster), interval=0.05) as written,
            ):
                wait_for_writes(written)
                runs.append(restore(subject.cluster, written))
            bench.console.print(f"run {number}: {runs[-1]}, StatefulSet {baseline[-1]['seconds']:.1f} s")
    return runs, baseline


def _restore_backup(cluster: EtcdCluster, written: Writer) -> Run:
    began = time.monotonic()
    restore = EtcdRestore(cluster, cluster.name).apply(backup=source("small"))
    restore.reports(phase="Complete")
    wait_for_writes(written, 1)
    return {"seconds": round(time.monotonic() - began, 2), "outage_seconds": round(written.longest_gap(), 2)}


def _restore_volumes(cluster: EtcdCluster, written: Writer) -> Run:
    leader = cluster.status()["leader"]
    lost = time.monotonic()
    destroy_volumes(cluster, *(name for name in cluster.members() if name != leader))
    eventually(lambda: cluster.status()["recovery"]["fromVolumes"])
    began = time.monotonic()
    EtcdRestore.proposed(cluster)
    wait_for_writes(written, 1)
    return {"plan_seconds": round(began - lost, 2), "write_seconds": round(time.monotonic() - began, 2)}


def _from_backup(bench: Bench) -> Result:
    runs, baseline = _runs(bench, _restore_backup)
    figures = {"outage_ratio": ratio(runs, baseline, of="outage_seconds", over="seconds")}
    return Result("restore-in-place", runs, baseline, figures)


def _from_volumes(bench: Bench) -> Result:
    runs, baseline = _runs(bench, _restore_volumes)
    figures = {
        "write_ratio": ratio(runs, baseline, of="write_seconds", over="seconds"),
        "plan_seconds": median_of(runs, "plan_seconds"),
    }
    return Result("restore-from-volumes", runs, baseline, figures)


FROM_BACKUP = Scenario(
    title=f"replace the data of a running cluster with a backup of {SMALL} MiB; baseline: creating the StatefulSet",
    goals=(Goal("outage_ratio", "≤", 1.3),),
    measure=_from_backup,
)
FROM_VOLUMES = Scenario(
    title=f"restore {SMALL} MiB from the last of three volumes; baseline: creating the StatefulSet",
    goals=(Goal("write_ratio", "≤", 3), Goal("plan_seconds", "≤", 15)),
    measure=_from_volumes,
)
