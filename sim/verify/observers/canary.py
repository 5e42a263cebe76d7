"""Two pods of sim's own: they show that probes can see both open and closed, and what closed looks like here."""

from __future__ import annotations

from collections.abc import Sequence

from sim.cluster.probing import own_pods
from sim.cluster.probing.prober import PodProber, full_name
from sim.cluster.probing.relay import ready_pod
from sim.cluster.resources import NETWORK_POLICIES, PODS, Object, name_of
from sim.policies.objects import Protocol
from sim.stacks.probing.model import Edge, ProbeAnswer, ProbeQuestion, Reach
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.events.isolation import Canary

PROBE_TIMEOUT_S = 1.0
SECOND_TIMEOUT_S = 4.0
REJECTED = frozenset({Reach.REFUSED, Reach.NO_ROUTE})
"""How a denied connection ends where the network rejects it, as that of k3s does, instead of dropping it."""
_STRANGER, _CANARY = "stranger", "canary"
_PORT = 8080
_POLICY_ENFORCEMENT_TIMEOUT_S = 30.0
# The kernel completes a handshake by itself, so nothing has to accept.
_LISTEN = f"import signal, socket; server = socket.create_server(('', {_PORT}), backlog=4096); signal.pause()"


def probe_twice(prober: PodProber, edges: Sequence[Edge]) -> list[ProbeAnswer]:
    """Probes each edge. What looks dropped is tried again for longer, since a busy machine also drops packets."""
    answers = dict(zip(edges, prober.probe(list(map(ProbeQuestion, edges)), PROBE_TIMEOUT_S), strict=True))
    dropped = [edge for edge, answer in answers.items() if answer.reach is Reach.DROPPED]
    answers.update(zip(dropped, prober.probe(list(map(ProbeQuestion, dropped)), SECOND_TIMEOUT_S), strict=True))
    return [answers[edge] for edge in edges]


def canary_pods(platform: Deployed) -> tuple[Object, Object]:
    """Starts the canary's source and target pods.

    On sim's own cluster the source also stands for any pod that the manifests know nothing of.
    """
    cluster = platform.cluster
    for role in (_STRANGER, _CANARY):
        spec = own_pods.python_spec(cluster.probe_image, _LISTEN)
        cluster.create(PODS, {"metadata": own_pods.named(role, cluster.home), "spec": spec})
    return ready_pod(cluster, _STRANGER), ready_pod(cluster, _CANARY)


def try_canary(platform: Deployed, recorder: Recorder, prober: PodProber, source: Object, target: Object) -> Reach:
    """Probes one edge while a policy allows it, and after that policy allows nothing. Returns how it ended then."""
    cluster = platform.cluster
    edge = Edge(full_name(source), full_name(target), Protocol.TCP, _PORT)

    def await_reach(*, connected: bool) -> Reach:
        return poll(
            lambda: prober.probe([ProbeQuestion(edge)], PROBE_TIMEOUT_S)[0].reach,
            recorder.clock,
            deadline_s=_POLICY_ENFORCEMENT_TIMEOUT_S,
            satisfied=lambda reach: (reach is Reach.CONNECTED) == connected,
        )

    policy = cluster.create(NETWORK_POLICIES, own_pods.way_in(cluster.home, _CANARY, _STRANGER))
    before = await_reach(connected=True)
    cluster.api.patch(NETWORK_POLICIES, cluster.home, name_of(policy), {"spec": {"ingress": None}})
    closed_as = await_reach(connected=False)
    after = Reach.DROPPED if closed_as in REJECTED else closed_as  # its port is known to be open
    worked = (before, after) == (Reach.CONNECTED, Reach.DROPPED)
    canary = Canary(target="canary", outcome=outcome_of(worked), before=before, after=after, closed_as=closed_as.value)
    recorder.record(canary, actor="prober")
    return closed_as
