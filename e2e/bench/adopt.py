"""Measures what an application notices of an adoption, and how long the new members need to join."""

import os
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from e2e.bench.harness import NAMESPACE, Bench, Scenario
from e2e.bench.results import Goal, Result, Run, median_of, ratio
from e2e.bench.subjects import create_hand_written
from e2e.bench.writer import DEADLINE, Writer
from e2e.support.adoptions import awaits, finish, follow_advice
from e2e.support.etcd import Etcd
from e2e.support.keys import KeyClient
from e2e.support.sources import NAME, Source
from e2e.support.subscriber import subscribed
from etcd_operator.etcd.client import Endpoint
from etcd_operator.etcd.errors import EtcdError

MIB = 64
_SAMPLED_EVERY = 0.1


@contextmanager
def _new_terms(at: Endpoint) -> Iterator[list[float]]:
    """Yield a list that gets the time at which each new Raft term is first seen."""
    times, done = list[float](), threading.Event()

    def sample() -> None:
        term = 0
        with Etcd({NAME: at}) as etcd:
            while not done.wait(_SAMPLED_EVERY):
                with suppress(EtcdError):
                    seen = etcd.status(NAME).raft_term
                    times.extend([time.monotonic()] * (0 < term < seen))
                    term = max(term, seen)

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield times
    finally:
        done.set()
        thread.join()


def _adopt(bench: Bench, folder: Path) -> Run:
    source = Source(bench.kube, NAMESPACE, version=bench.etcd).start()
    at, manifest = source.service(), source.manifest()
    with subscribed(source.etcdctl(folder), "order", folder) as application:
        with KeyClient(at) as keys:
            keys.write({b"data/%d" % number: os.urandom(4096) for number in range(MIB * 256)})
        with _new_terms(at) as transfers, Writer([at], prefix="order") as writer:
            began = time.monotonic()
            shop = source.apply(manifest)
            follow_advice(shop, "Consent")
            awaits(shop, "Finish")
            holds = time.monotonic()
            source.move_applications(shop)
            finish(shop)
            ended = time.monotonic()
        history = writer.history()
        written = [f"order/{each.number}" for each in history.writes if each.acknowledged is not None]
        lost, has_lease = application.lost_events(written), application.has_lease()
    dropped = {it for moved in transfers for it in history.between(moved - DEADLINE, moved).writes if it.error}
    for failure in history.failures(since=began):
        bench.console.print(f"  failed at {failure}")
    bench.console.print(f"  the leader changed at {', '.join(f'{each - began:+.2f} s' for each in transfers)}")
    return {
        "seconds": round(holds - began, 2),
        "finish_seconds": round(ended - holds, 2),
        "failed_writes": history.failed() - len(dropped),
        "dropped_in_transfers": len(dropped),
        "lost_events": len(lost),
        "expired_leases": int(not has_lease),
    }


def _measure(bench: Bench) -> Result:
    runs, baseline = list[Run](), list[Run]()
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(bench))
        with bench.cleared(), tempfile.TemporaryDirectory() as folder:
            runs.append(_adopt(bench, Path(folder)))
        bench.console.print(f"run {number}: {runs[-1]}, StatefulSet {baseline[-1]['seconds']:.1f} s")
    counts = ("failed_writes", "dropped_in_transfers", "lost_events", "expired_leases")
    figures = {
        "hold_ratio": ratio(runs, baseline, of="seconds"),
        "hold_seconds": median_of(runs, "seconds"),
        "finish_seconds": median_of(runs, "finish_seconds"),
        **{name: sum(run[name] for run in runs) for name in counts},
    }
    return Result("adopt", runs, baseline, figures)


SCENARIO = Scenario(
    title=f"adopt three members with {MIB} MiB while an application uses them; baseline: creating the StatefulSet",
    goals=(
        Goal("failed_writes", "≤", 0),
        Goal("lost_events", "≤", 0),
        Goal("expired_leases", "≤", 0),
        Goal("hold_ratio", "≤", 3),
    ),
    measure=_measure,
)
