"""Runs one drill in a namespace of its own."""

import secrets
import tempfile
import traceback
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from e2e.cluster import Cluster, LocalClusterError
from e2e.drill import plans
from e2e.drill.judge import Fault, Finding, judge
from e2e.drill.site import Site, spec_of
from e2e.drill.staging import Stage
from e2e.drill.terminal import StuckError, Terminal
from e2e.drill.user import User
from e2e.support.kube import Kind, Kube
from e2e.support.operator import ROOT, Operator
from e2e.support.polling import eventually
from e2e.support.store import Store

TRANSCRIPTS = ROOT / "build" / "drill"


@dataclass(frozen=True, slots=True)
class Result:
    """How a drill ended."""

    name: str
    findings: list[Finding]
    transcript: Path

    @property
    def passed(self) -> bool:
        """Whether a limit excuses every finding."""
        return all(each.excuse for each in self.findings)


@contextmanager
def shared_store(cluster: Cluster, kube: Kube) -> Iterator[Store]:
    """Run an S3 server in a namespace that no disaster hits. Raises LocalClusterError if drills can't run here."""
    if "disks" not in cluster.exec_on_node(cluster.nodes[0], ["ls", "/"]).split():
        raise LocalClusterError("the nodes of this local cluster share no disk: run `make clean` to get a new one")
    namespace = kube.create(Kind.NAMESPACE, None, {"metadata": {"generateName": "drill-store-"}})["metadata"]["name"]
    try:
        eventually(lambda: kube.raw(f"/api/v1/namespaces/{namespace}/serviceaccounts/default"))
        store = Store(kube, namespace)
        store.start(cluster)
        yield store
    finally:
        kube.delete(Kind.NAMESPACE, None, namespace)


def run(name: str, cluster: Cluster, store: Store, *, checkout: Path = ROOT, into: Path = TRANSCRIPTS) -> Result:
    """Run a seed or a fixed drill with the plugin of `checkout`, and write its transcript to the folder `into`."""
    plan, namespace = plans.named(name), f"drill-{name}-{secrets.token_hex(2)}"
    site = Site(cluster, store.kube, store, namespace, spec_of(plan), into / f"{name}.log")
    into.mkdir(parents=True, exist_ok=True)
    site.transcript.write_text(f"Drill {name}: {plan}\n{site.spec}\n")
    with ExitStack() as cleanup:
        terminal = Terminal(site, checkout, Path(cleanup.enter_context(tempfile.TemporaryDirectory())))
        stage = Stage(plan, site, terminal)
        cleanup.callback(stage.volumes.close)
        cleanup.callback(site.kube.delete, Kind.NAMESPACE, None, namespace)
        result = Result(name, _findings(plan, site, terminal, stage), site.transcript)
        site.note("\n".join(("passed" if result.passed else "FAILED", *map(str, result.findings))))
        if not result.passed:
            _save_state(site)
    return result


def _findings(plan: plans.Plan, site: Site, terminal: Terminal, stage: Stage) -> list[Finding]:
    try:
        stage.live()
        truth = stage.strike()
        user = User(plan, site, terminal, stage, truth)
        user.recover()
        keys = eventually(stage.ledger.keys, every=1)
    except StuckError as error:
        return [error.finding]
    except Exception as error:  # noqa: BLE001 - this drill fails, and the others continue
        site.note(traceback.format_exc())
        return [Finding(Fault.NOT_STAGED, repr(error))]
    site.note(f"the cluster has {len(keys)} keys, and the ledger has {len(truth.writes)}")
    return judge(truth, keys, user.stated)


def _save_state(site: Site) -> None:
    """Write the objects and the operator's log next to the transcript."""
    log = Operator(site.cluster, site.kube).log(tail=10_000).splitlines()
    parts = (
        site.kubectl("get", "pods,events", "--output=wide"),
        site.kubectl("get", "etcd,etcdrestores,etcdbackups,pvc", "--output=yaml"),
        *(line for line in log if site.namespace in line),
    )
    site.transcript.with_suffix(".state").write_text("\n".join(parts))
