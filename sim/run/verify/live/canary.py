"""Two pods of sim's own, in a namespace of their own: they show that probes can see both open and closed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial

from sim.backends.kubernetes.drilled import STAND_IN, PodProber
from sim.backends.kubernetes.resources import NAMESPACES, NETWORK_POLICIES, PODS, Object, name_of, namespace_of
from sim.backends.probing.model import Answer, Edge, Question, Reach
from sim.checks.verify.live import operations as ops
from sim.errors import Refused, SimError
from sim.manifests.render.kustomize.exporters import NOBODY
from sim.manifests.render.kustomize.objects import container_security, pod_security
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.recording import Recorder, outcome_of
from sim.run.verify.live.view import is_ready
from sim.support.waiting import poll, wait_until
from sim.topology.policy.objects import Protocol

PROBE_TIMEOUT_S = 1.0
SECOND_TIMEOUT_S = 4.0
_NAMESPACE = "sim-verify"
_PORT = 8080
_DEADLINE_S = 90.0


def full_name(pod: Object) -> str:
    return f"{namespace_of(pod)}/{name_of(pod)}"


def probe_twice(prober: PodProber, edges: Sequence[Edge]) -> list[Answer]:
    """What looks dropped is tried again for longer, since a busy machine also drops packets."""
    answers = dict(zip(edges, prober.probe(list(map(Question, edges)), PROBE_TIMEOUT_S), strict=True))
    dropped = [edge for edge, answer in answers.items() if answer.reach is Reach.DROPPED]
    answers.update(zip(dropped, prober.probe(list(map(Question, dropped)), SECOND_TIMEOUT_S), strict=True))
    return [answers[edge] for edge in edges]


@contextmanager
def canary_pods(platform: Deployed) -> Iterator[tuple[Object, Object]]:
    """The first also stands for any pod of the cluster that the manifests know nothing of."""
    api, clock = platform.cluster.api, platform.recorder.clock
    api.apply(NAMESPACES, {"metadata": {"name": _NAMESPACE}})
    try:
        for name in ("stranger", "canary"):
            # Refused until the namespace has its ServiceAccount.
            poll(partial(api.create, PODS, _pod(name)), clock, deadline_s=_DEADLINE_S, retry=Refused)
        wait_until(
            lambda: ", ".join(name_of(pod) for pod in api.items(PODS, _NAMESPACE) if not is_ready(pod)) or None,
            "sim's own two pods are ready",
            clock,
            deadline_s=_DEADLINE_S,
            poll_s=0.25,
            next_step="sim doctor",
        )
        canary, stranger = sorted(api.items(PODS, _NAMESPACE), key=name_of)
        yield stranger, canary
    finally:
        with suppress(SimError):
            api.delete(NAMESPACES, "", _NAMESPACE)


def _pod(name: str) -> Object:
    container = {
        "name": name,
        "image": STAND_IN,
        "ports": [{"containerPort": _PORT}],
        "readinessProbe": {"tcpSocket": {"port": _PORT}, "periodSeconds": 1},
        "securityContext": container_security(read_only_root=True),
    }
    spec = {"automountServiceAccountToken": False, "securityContext": pod_security(NOBODY), "containers": [container]}
    return {"metadata": {"name": name, "namespace": _NAMESPACE}, "spec": spec}


def try_canary(platform: Deployed, recorder: Recorder, prober: PodProber, source: Object, target: Object) -> None:
    """One edge, before and after a policy closes it."""
    edge = Edge(full_name(source), full_name(target), Protocol.TCP, _PORT)
    before = probe_twice(prober, [edge])[0].reach
    closing = {"podSelector": {}, "policyTypes": ["Ingress"]}
    platform.cluster.api.create(
        NETWORK_POLICIES, {"metadata": {"name": "closed", "namespace": _NAMESPACE}, "spec": closing}
    )
    after = poll(
        lambda: prober.probe([Question(edge)], PROBE_TIMEOUT_S)[0].reach,
        recorder.clock,
        deadline_s=_DEADLINE_S / 3,
        satisfied=lambda reach: reach is not Reach.CONNECTED,
    )
    worked = (before, after) == (Reach.CONNECTED, Reach.DROPPED)
    recorder.record(ops.CANARY, "canary", outcome_of(worked), actor="prober", before=before.value, after=after.value)
