"""Reads the state of etcd: each member's own status, and the member list on which a quorum agrees."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar

from etcd_operator.api.adoption import AdoptionPhase
from etcd_operator.api.cluster import ClientTLS
from etcd_operator.etcd.client import Endpoint, Tls
from etcd_operator.etcd.errors import (
    EtcdError,
    Refusal,
    RefusedError,
    UnansweredError,
    UnreachableError,
    WrongClusterError,
)
from etcd_operator.observation import Etcd, MemberView, Unauthorized, Unknown
from etcd_operator.resources.names import CLIENT_PORT, METRICS_PORT, Identity, member_host
from etcd_operator.resources.secret import CA_BUNDLE, CERTIFICATE, KEY, SERVER_NAME
from etcd_operator.resources.settings import built_with

if TYPE_CHECKING:
    from collections.abc import Awaitable, Iterable

    from etcd_operator.etcd.client import EtcdClient, MemberList
    from etcd_operator.observation import KnownRevision, Observation

Answer = TypeVar("Answer")

DEADLINE = 2.0
"""Seconds for one request: longer than a slow disk needs, and short enough for a current status."""

SHORT_DEADLINE = 0.25
"""Seconds for a member that isn't expected to answer: on a lost node, or not ready yet.

The connection attempt continues in the background, so a slow one succeeds in a later reconcile.
"""


async def read(etcd: EtcdClient, observed: Observation, highest: KnownRevision | None = None) -> Etcd:
    """Ask each Pod that has an address for its status and the member list.

    `members` is the first list on which a quorum agreed, `Unknown` if there is none. Answers of another cluster are
    ignored. Revisions are compared with `highest`, which must be from before this call.
    """
    endpoints = _endpoints(observed)
    await etcd.retain_only((*endpoints, *observed.cluster.source_urls.values()))
    at_least = 0 if highest is None else highest.revision
    answers = await asyncio.gather(*(_ask_pod(etcd, observed, each, at_least) for each in endpoints.values()))
    views = dict(zip(endpoints, answers, strict=True))
    return Etcd(views=views, members=best_list(answers), endpoints=endpoints, highest=highest)


async def _ask_pod(etcd: EtcdClient, observed: Observation, endpoint: Endpoint, at_least: int) -> MemberView:
    """A new member may leave a connection unanswered for seconds while it already votes. No reconcile waits twice."""
    pod, within = observed.pods[endpoint.member], _deadline(observed, endpoint.member)
    starts, lacked_quorum = not pod.receives_traffic, bool(observed.cluster.reported.revision)
    if starts and pod.first_start and observed.cluster.record.bootstrapped and etcd.is_connecting(endpoint):
        reads_ok = await etcd.reads_ok(endpoint, within=within)
        if etcd.is_connecting(endpoint):
            silent = Unknown(f"{endpoint.member} at {endpoint.address} doesn't accept connections yet")
            return MemberView(silent, silent, reads_ok=reads_ok)
    return await ask(etcd, endpoint, within=within, starts=starts, at_least=at_least, lacked_quorum=lacked_quorum)


def best_list(views: Iterable[MemberView]) -> MemberList | Unknown:
    """Return the first member list on which a quorum has agreed, or why there is none."""
    # A member whose volume is from the time when it was alone has a quorum of its own.
    best = min(
        views,
        key=lambda view: (
            isinstance(view.agreed, Unknown),
            not isinstance(view.agreed, Unauthorized),
            view.behind_at is not None,
        ),
        default=None,
    )
    return Unknown("no member runs") if best is None else best.agreed


def _deadline(observed: Observation, member: str) -> float:
    known = {} if isinstance(observed.nodes, Unknown) else observed.nodes
    pod = observed.pods[member]
    node = known.get(pod.node or "")
    adoption = observed.cluster.record.adoption
    # An adoption holds with a learner, which is never ready. The user's next step depends on its answer.
    is_holding = adoption is not None and adoption.phase is AdoptionPhase.HOLDING
    is_up = pod.receives_traffic or ((pod.etcd_ready or is_holding) and not pod.meta.deleting)
    return DEADLINE if is_up and (node is None or node.ready) else SHORT_DEADLINE


def _endpoints(observed: Observation) -> dict[str, Endpoint]:
    """Return the addresses of the Pods, so that neither DNS nor kube-proxy can interfere."""
    cluster = observed.cluster
    identity = Identity(cluster.meta.name, cluster.namespace, cluster.meta.uid)
    secret = observed.secrets.get(identity.operator_secret)
    data = {} if secret is None else secret.data
    endpoints: dict[str, Endpoint] = {}
    for pod in observed.pods.values():
        if pod.ip is None or not pod.running:
            continue
        built, tls = built_with(pod, cluster.spec), None
        # Once a cluster turns TLS off, the operator's Secret loses its files, but older Pods accept plaintext.
        has_no_files = cluster.spec.tls.client is ClientTLS.OFF or (
            built.client is ClientTLS.MUTUAL and CERTIFICATE not in data
        )
        if built.client is not ClientTLS.OFF and not (built.allow_plaintext and has_no_files):
            if CA_BUNDLE not in data:
                continue
            host = member_host(identity, identity.client_service if SERVER_NAME in data else pod.member)
            tls = Tls(data[CA_BUNDLE], data.get(CERTIFICATE), data.get(KEY), host)
        host = f"[{pod.ip}]" if ":" in pod.ip else pod.ip
        endpoints[pod.member] = Endpoint(
            pod.member, f"{host}:{CLIENT_PORT}", tls, cluster.record.cluster_id, f"http://{host}:{METRICS_PORT}"
        )
    return endpoints


async def ask(
    etcd: EtcdClient, endpoint: Endpoint, *, within: float, starts: bool, at_least: int, lacked_quorum: bool = False
) -> MemberView:
    """Return one member's answers. `starts` is whether it has no clients, and `at_least` its expected revision.

    A member without a leader answers for the member list only after an election. If the cluster `lacked_quorum` in the
    last reconcile, none is awaited, because that would delay each step of a restore.
    """
    list_within = within
    if lacked_quorum:
        first = await _or_error(etcd.status(endpoint, within=within))
        if isinstance(first, UnreachableError | UnansweredError):
            within = list_within = SHORT_DEADLINE
        elif not isinstance(first, EtcdError) and not first.leader_id:
            list_within = SHORT_DEADLINE
    status, agreed, reads_ok = await asyncio.gather(
        _or_error(etcd.status(endpoint, within=within)),
        _or_error(etcd.member_list(endpoint, within=list_within)),
        etcd.reads_ok(endpoint, within=within) if starts else _not_asked(),
    )
    # Its metrics port does not say of which cluster it is.
    elsewhere = any(isinstance(answer, WrongClusterError) for answer in (status, agreed))
    view = MemberView(_or_unknown(status), _or_unknown(agreed), reads_ok=reads_ok and not elsewhere)
    if not starts and not isinstance(status, UnreachableError | UnansweredError):
        view = replace(view, connection_problem=await etcd.connection_problem(endpoint, within=DEADLINE))
    if isinstance(view.status, Unauthorized) and not isinstance(view.agreed, Unknown):
        view = replace(view, agreed=view.status)  # some releases return the member list to everyone
    if view.rejects_operator:
        return replace(view, reads_ok=await etcd.reads_ok(endpoint, within=within) and not elsewhere)
    if isinstance(agreed, EtcdError) or (0 if isinstance(status, EtcdError) else status.revision) >= at_least:
        return view
    # The member may only have been catching up. Once it has returned the list, it has applied every committed write.
    again = await _or_error(etcd.status(endpoint, within=DEADLINE))
    if isinstance(again, EtcdError):  # the member list may be outdated, too
        return replace(view, agreed=_or_unknown(again))
    return replace(view, status=again, behind_at=again.revision if again.revision < at_least else None)


async def _not_asked() -> bool:
    return False


async def _or_error(question: Awaitable[Answer]) -> Answer | EtcdError:
    try:
        return await question
    except EtcdError as error:
        return error


def _or_unknown(answer: Answer | EtcdError) -> Answer | Unknown:
    if isinstance(answer, RefusedError) and answer.reason is Refusal.NOT_AUTHENTICATED:
        return Unauthorized(str(answer))
    return Unknown(str(answer)) if isinstance(answer, EtcdError) else answer
