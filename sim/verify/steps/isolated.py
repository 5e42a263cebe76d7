"""Step 4: probes every port of every workload from every other, the host names in environments, and the buckets."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from sim.backends.effects import Effect
from sim.backends.kubernetes.drilled import Activity
from sim.backends.kubernetes.policies import namespace_from, pod_of, policy_of
from sim.backends.kubernetes.probing.own_pods import is_own
from sim.backends.kubernetes.probing.prober import PodProber, full_name, probing_from
from sim.backends.kubernetes.resources import NAMESPACES, NETWORK_POLICIES, Object, namespace_of
from sim.backends.probing.model import Answer, Edge, Question, Reach
from sim.history import Outcome
from sim.manifests.discover.inventory import discover
from sim.manifests.discover.model import Workload
from sim.topology.policy.objects import Cluster, Protocol
from sim.topology.policy.verdict import Oracle, oracle_of
from sim.verify.checks.documented.pairs import pair_workloads
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.mesh import accepts_everything, mesh_of
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.view import View, has_ended, is_ending, is_ready
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events import operations as ops
from sim.verify.observers.buckets import try_buckets
from sim.verify.observers.canary import PROBE_TIMEOUT_S, REJECTED, canary_pods, probe_twice, try_canary
from sim.verify.observers.host_names import try_host_names
from sim.verify.observers.safeguards import why_spared


def isolated(context: Verification) -> None:
    platform, remit = context.once(deployed), context.options.shared
    recorder, cluster = platform.recorder.of(ops.ISOLATED), platform.cluster
    if why := cluster.left_out.get(Activity.LEDGERS):
        recorder.leave_out("the buckets", why)
    else:
        platform.say("testing bucket access")
        try_buckets(platform, recorder, remit.consent if remit else None)
    if why := cluster.left_out.get(Activity.PROBE):
        recorder.leave_out("the connections between pods", why, owed=True)
        return
    if cluster.shared:
        recorder.leave_out("connections from other namespaces", "sim's pods run in one of the platform's namespaces")

    platform.say("probing between the pods")
    recorder.record(ops.PARTS, "", Outcome.OK, parts=parts_of(context))
    stranger, canary = canary_pods(platform)
    # A pod that is not ready has its address and its policies too, and may be unready because of them.
    pods = {str(each.id): pod for each in platform.workloads if (pod := probed_pod(platform.view, each))}
    sources = dict(pods)
    if context.scope and not context.scope.probes_connections:
        sources = {name: pods[name] for name in map(str, sorted(context.scope.resolving)) if name in pods}
    for workload in (each for each in platform.workloads if cluster.shared and str(each.id) in pods):
        if why := why_not_probed_from(platform.view, workload):
            recorder.leave_out(f"the connections from {workload.id}", why, owed=True)
            del sources[str(workload.id)]
        else:
            cluster.permit(Effect.ADDS_TEST_DATA, workload.namespace)
    targets = [canary, *pods.values()]
    with probing_from(cluster.api, [*sources.values(), stranger], cluster.probe_image, also_to=targets) as prober:
        closed_as = try_canary(platform, recorder, prober, stranger, canary)
        from_outside = {} if cluster.shared else {ops.STRANGER: stranger}
        ends = _Ends(sources | from_outside, pods)
        if context.scope and not context.scope.probes_connections:
            recorder.record(ops.NOTHING_TO_PROBE, "", Outcome.OK)  # the earlier run's probes still hold
        else:
            _probe_all(platform, recorder, prober, ends, rejects=closed_as in REJECTED)
        try_host_names(platform, recorder, prober, sources, platform.inventory.hosts)


def why_not_probed_from(view: View, workload: Workload) -> str:
    """In the user's cluster. An ephemeral container cannot be removed from its pod."""
    mesh = next(filter(None, map(mesh_of, view.pods(workload))), "")
    return why_spared(view, workload) or (accepts_everything(mesh) if mesh else "")


@dataclass(frozen=True, slots=True)
class _Ends:
    """Workload → its pod."""

    sources: Mapping[str, Object]
    targets: Mapping[str, Object]


def parts_of(context: Verification) -> dict[str, str]:
    """A workload → the name of the topology's workload whose part it plays."""
    if (documented := context.documented(context.units[0])) is None:
        return {}
    pairs = pair_workloads(discover(documented.objects), context.inventory).pairs
    return {str(pair.found.workload.id): pair.documented.workload.name for pair in pairs}


def probed_pod(view: View, workload: Workload) -> Object | None:
    """One for all: they have the same labels."""
    pods = [] if workload.runs_to_completion else view.pods(workload)
    placed = [pod for pod in pods if pod["status"].get("podIP") and not is_ending(pod) and not has_ended(pod)]
    return max(placed, key=is_ready, default=None)


class _Policies:
    """What the API server's policies say of these pods."""

    def __init__(self, platform: Deployed, pods: Sequence[Object]) -> None:
        api, namespaces = platform.cluster.api, sorted(set(map(namespace_of, pods)))
        cluster = Cluster(
            tuple(namespace_from(found) for name in namespaces if (found := api.get(NAMESPACES, "", name))),
            tuple(pod_of(pod, pod["status"]["podIP"]) for pod in pods),
            tuple(
                policy_of(each)[0]
                for name in namespaces
                for each in api.items(NETWORK_POLICIES, name)
                if not is_own(each)
            ),
        )
        self._together = oracle_of(cluster)
        self._alone: dict[str, Oracle] = {
            policy.full_name: oracle_of(cluster.with_policies([policy]))
            for policy in cluster.policies
            if policy.ingress
        }

    def allows(self, edge: Edge) -> bool:
        return self._together.decide(edge.source, edge.target, edge.protocol, edge.port).allowed

    def said_of(self, edge: Edge) -> dict[str, object]:
        """``admitted_by``: every policy that lets it in. ``denied``: the directions in which it is not allowed."""
        ends = (edge.source, edge.target, edge.protocol, edge.port)
        decision = self._together.decide(*ends)
        if not decision.allowed:
            refusing = {"egress": decision.egress, "ingress": decision.ingress}
            return {"allowed": False, "denied": [side for side, ruling in refusing.items() if not ruling.allowed]}
        isolating = (name for name in decision.ingress.isolated_by if name in self._alone)
        return {"allowed": True, "admitted_by": [n for n in isolating if self._alone[n].decide(*ends).ingress.rule]}


def _probe_all(platform: Deployed, recorder: Recorder, prober: PodProber, ends: _Ends, *, rejects: bool) -> None:
    """``rejects``: the network answers what it denies, so a refusal by a port that is open is a policy's."""
    pods = {**ends.targets, **ends.sources}
    policies = _Policies(platform, list(pods.values()))
    edges = {
        Edge(full_name(pods[source]), full_name(pods[str(target.id)]), Protocol.TCP, port): (source, str(target.id))
        for target in platform.workloads
        if str(target.id) in pods
        for port in _ports(platform, target, pods[str(target.id)])
        for source in ends.sources
        if source != str(target.id)
    }
    if not edges and all(str(each.id) in pods for each in platform.workloads if _may_listen(platform, each)):
        recorder.record(ops.NOTHING_TO_PROBE, "", Outcome.OK)
    answers: dict[Edge, Answer] = dict(
        zip(edges, prober.probe(list(map(Question, edges)), PROBE_TIMEOUT_S), strict=True)
    )
    doubtful = [edge for edge, answer in answers.items() if answer.reach is Reach.DROPPED and policies.allows(edge)]
    answers.update(zip(doubtful, probe_twice(prober, doubtful), strict=True))
    with_prober = set(map(full_name, ends.sources.values()))
    inside = sorted({replace(edge, source=edge.target) for edge in edges if rejects and edge.target in with_prober})
    is_open = {
        (e.target, e.port)
        for e, a in zip(inside, probe_twice(prober, inside), strict=True)
        if a.reach is Reach.CONNECTED
    }
    is_open |= {(e.target, e.port) for e, a in answers.items() if a.reach is Reach.CONNECTED}
    for edge, (source, target) in edges.items():
        reach = answers[edge].reach
        if rejects and reach in REJECTED:
            if (edge.target, edge.port) not in is_open:
                continue  # nothing listens there, so nothing tells whose refusal it is
            reach = Reach.DROPPED
        detail = {"source": source, "port": edge.port, "reach": reach.value, **policies.said_of(edge)}
        recorder.record(ops.PROBE, target, outcome_of(reach is not Reach.PROBER_FAILED), actor="prober", **detail)


def _may_listen(platform: Deployed, workload: Workload) -> bool:
    selected = any(workload.id == one.id for each in platform.inventory.services for one in each.workloads)
    is_server = any(each.workload.id == workload.id for each in platform.inventory.servers)
    return not workload.runs_to_completion and (selected or is_server or any(one.ports for one in workload.containers))


def _ports(platform: Deployed, workload: Workload, pod: Object) -> list[int]:
    """The TCP ports that it declares, that Services lead to, and that its server listens on."""
    declared = (each.port for each in pod_of(pod, "").ports if each.protocol is Protocol.TCP)
    selecting = (each for each in platform.inventory.services if workload.id in {one.id for one in each.workloads})
    targeted = (port.target_in(workload) for each in selecting for port in each.ports if port.protocol == "TCP")
    served = (each.port for each in platform.inventory.servers if each.workload.id == workload.id)
    return sorted({*declared, *filter(None, targeted), *served})
