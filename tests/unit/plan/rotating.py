"""Builds clusters in the stages of a rotation, by running the real steps on their Secrets."""

from contextlib import suppress
from dataclasses import replace
from functools import cache

from etcd_operator import pki
from etcd_operator.act.execute import Executor
from etcd_operator.api.certificates import RETIRE_CA, ROTATE_CA
from etcd_operator.observation.certificates import Certificates, Credential, Handshakes
from etcd_operator.observe import parse
from etcd_operator.plan.model import ChangeCA, CreateCA, KeepCA, WriteSecret
from etcd_operator.resources.trust import TRUSTED_CAS, trust_of_secret
from tests.builders import IDENTITY, Stage, a_secret, an_observation, having, secret_json
from tests.simulation.kubernetes import merged
from tests.unit.plan.decide import cluster_state, decide

CLIENT_CA, PEER_CA = IDENTITY.client_ca_secret, IDENTITY.peer_ca_secret


class _Secrets:
    """The part of the API server that the steps on Secrets need."""

    def __init__(self, observed):
        self.observed = observed

    async def create(self, _kind, _namespace, body):
        return self._store(a_secret(body["metadata"]["name"], {}), body)

    async def patch(self, _kind, _namespace, name, patch, **_):
        return self._store({**self.observed.secrets, **self.observed.kept_cas}[name], patch)

    def _store(self, old, patch):
        body = merged(secret_json(old), {"data": patch["data"]})
        new = replace(old, data=parse.secret(body).data)
        is_copy = old.meta.name == IDENTITY.kept_ca_secret
        self.observed = replace(self.observed, kept_cas={old.meta.name: new}) if is_copy else having(self.observed, new)
        return {"metadata": {"resourceVersion": "changed"}}


def ran(observed, *kinds):
    """Return the cluster after those steps of its next plan that are of these kinds."""
    kube = _Secrets(observed)
    for step in decide(observed).steps:
        if isinstance(step, kinds):
            with suppress(StopIteration):  # nothing waits, so this needs no event loop
                Executor(kube, None, observed).execute(step).send(None)
    return kube.observed


def written(observed):
    """Return the cluster with up-to-date Secrets, except those of the CAs."""
    return ran(ran(observed, WriteSecret), KeepCA)


def changed(observed):
    """Return the cluster after the next change of its CAs."""
    return ran(observed, ChangeCA, CreateCA)


def annotated(thing, annotations):
    return replace(thing, meta=replace(thing.meta, annotations={**thing.meta.annotations, **annotations}))


def asked(observed, key=ROTATE_CA, value="1"):
    return replace(observed, cluster=annotated(observed.cluster, {key: value}))


def restarted(observed):
    """Return the cluster with Pods that were created from the current Secrets."""
    markers = {name: ",".join(trust_of_secret(observed.secrets[name]).markers) for name in observed.pods}
    return having(observed, *(annotated(pod, {TRUSTED_CAS: markers[name]}) for name, pod in observed.pods.items()))


def seen(observed, **fields):
    return replace(observed, certificates=replace(observed.certificates, **fields))


def settled(observed):
    """Return the cluster when the current stage is complete, and handshakes show that."""
    observed = written(restarted(written(observed)))
    handshakes = {
        (member, ca): Handshakes(
            b"".join(pki.certificates(observed.secrets[member].data.get(key, b""))[:1]), accepts_new=True
        )
        for member in observed.pods
        for ca, key in ((PEER_CA, "peer.crt"), (CLIENT_CA, "server.crt"))
    }
    return seen(observed, handshakes=handshakes, backups=())


def ca_of(observed, name=CLIENT_CA):
    return cluster_state(observed).cas.intact[name]


def confirmed(observed):
    return asked(observed, RETIRE_CA, ca_of(observed).rotation_id)


def in_stage(number, observed=None):
    """Return the cluster at the end of this stage, confirmed. After stage 5 the rotation is over."""
    observed = settled(changed(observed or asked(an_observation(Stage.STABLE))))
    for _ in range(number - 1):
        observed = settled(changed(confirmed(observed)))
    return confirmed(observed)


@cache
def stage(number):
    """Return the usual cluster at the end of this stage. Call it in a test: with a mutant, it may raise."""
    return in_stage(1) if number == 1 else confirmed(settled(changed(stage(number - 1))))


def ca_changes(observed):
    """Return the changes of CAs in the next plan, by the name of the Secret."""
    return {step.name: step.change for step in decide(observed).steps if isinstance(step, ChangeCA)}


def offering(observed, *, ca=None, server=None, root=None, source="own"):
    """Return the cluster whose spec names a Secret with this CA or server certificate."""
    found = Credential(ca or server, root.certificate, source)
    spec = observed.cluster.spec
    settings = replace(spec.certificates, **{"client_ca_secret_name" if ca else "server_secret_name": source})
    observed = replace(observed, cluster=replace(observed.cluster, spec=replace(spec, certificates=settings)))
    return replace(observed, certificates=Certificates(*((found, None) if ca else (None, found)), backups=()))


def is_signed(observed, secret, key, ca):
    return pki.is_signed(observed.secrets[secret].data[key], by=ca.certificate)
