"""Step 4: probes every port of every workload from every other, the host names in environments, and the buckets."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.cluster.capabilities import Activity
from sim.cluster.inspection.pod_status import has_ended, is_ending, is_ready
from sim.cluster.policies import namespace_from, pod_of, policy_of
from sim.cluster.probing.own_pods import is_own
from sim.cluster.probing.prober import PodProber, full_name, probing_from
from sim.cluster.resources import NAMESPACES, NETWORK_POLICIES, Object, namespace_of
from sim.history import Outcome
from sim.manifests.discover.inventory import discover
from sim.manifests.discover.model import Service, Workload
from sim.policies.objects import PolicyCluster, Protocol
from sim.policies.verdict import Oracle, oracle_of
from sim.stacks.effects import Effect
from sim.stacks.probing.model import Edge, ProbeAnswer, ProbeQuestion, Reach
from sim.verify.checks.documented.pairs import pair_workloads
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.mesh import accepts_everything, mesh_of
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.view import WorkloadView
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events import operations as ops
from sim.verify.events.isolation import ConnectionProbe, NothingToProbe, Parts
from sim.verify.observers.canary import PROBE_TIMEOUT_S, REJECTED, canary_pods, probe_twice, try_canary
from sim.verify.observers.host_names import try_host_names
from sim.verify.observers.safeguards import why_skipped
from sim.verify.observers.servers.buckets import try_buckets
from sim.verify.scope import Scope


def isolated(context: Verification) -> None:
    """Writes to the history who can reach which bucket, port and host name."""
    platform = context.once(deployed).without_supplied_servers()
    recorder, left_out = platform.recorder.of(ops.ISOLATED), platform.cluster.left_out
    if why := left_out.get(Activity.LEDGERS):
        recorder.leave_out("the buckets", why)
    else:
        platform.say("testing bucket access")
        try_buckets(platform, recorder, context.options.consent)
    if why := left_out.get(Activity.PROBE):
        recorder.leave_out("the connections between pods", why, needs_evidence=True)
    else:
        _probe_network(context, platform, recorder)


def _probe_network(context: Verification, platform: Deployed, recorder: Recorder) -> None:
    cluster, scope = platform.cluster, context.scope
    # Only where sim deploys does it get a namespace of its own, from which a stranger can probe.
    has_outsider = cluster.capabilities.deploys_workloads
    if not has_outsider:
        recorder.leave_out("connections from other namespaces", "sim's pods run in one of the platform's namespaces")
    platform.say("probing between the pods")
    recorder.record(Parts(target="", outcome=Outcome.OK, parts=parts_of(context)))
    stranger, canary = canary_pods(platform)
    pods = {str(workload.id): pod for workload in platform.workloads if (pod := probed_pod(platform.view, workload))}
    sources = _sources(platform, recorder, pods, scope)
    probing = probing_from(
        cluster.api, [*sources.values(), stranger], cluster.probe_image, also_to=[canary, *pods.values()]
    )
    with probing as prober:
        closed_as = try_canary(platform, recorder, prober, stranger, canary)
        if scope and not scope.probes_connections:
            recorder.record(NothingToProbe(target="", outcome=Outcome.OK))  # the earlier run's probes still hold
        else:
            outsider = {ops.STRANGER: stranger} if has_outsider else {}
            _probe_all(platform, recorder, prober, _Ends(sources | outsider, pods), rejects=closed_as in REJECTED)
        try_host_names(platform, recorder, prober, sources, platform.inventory.hosts)


def _sources(
    platform: Deployed, recorder: Recorder, pods: Mapping[str, Object], scope: Scope | None
) -> dict[str, Object]:
    """The pods to probe from, by workload: those in the scope to which sim may add a container."""
    sources = dict(pods)
    if scope and not scope.probes_connections:
        sources = {name: pods[name] for name in map(str, sorted(scope.resolving)) if name in pods}
    if platform.cluster.capabilities.may_change_workloads:
        return sources
    for workload in platform.workloads:
        if str(workload.id) not in pods:
            continue
        if why := why_not_probed_from(platform.view, workload):
            recorder.leave_out(f"the connections from {workload.id}", why, needs_evidence=True)
            del sources[str(workload.id)]
        else:
            platform.cluster.permit(Effect.ADDS_TEST_DATA, workload.namespace)
    return sources


def why_not_probed_from(view: WorkloadView, workload: Workload) -> str:
    """Why sim adds no prober to this workload of the user's, where it could not be removed again; else empty."""
    mesh = next(filter(None, map(mesh_of, view.pods(workload))), "")
    return why_skipped(view, workload) or (accepts_everything(mesh) if mesh else "")


@dataclass(frozen=True, slots=True)
class _Ends:
    """The pods that probes come from and go to, each by its workload."""

    sources: Mapping[str, Object]
    targets: Mapping[str, Object]


def parts_of(context: Verification) -> dict[str, str]:
    """A workload → the name of the topology's workload whose part it plays."""
    if (documented := context.documented(context.units[0])) is None:
        return {}
    pairs = pair_workloads(discover(documented.objects), context.inventory).pairs
    return {str(pair.found.workload.id): pair.documented.workload.name for pair in pairs}


def probed_pod(view: WorkloadView, workload: Workload) -> Object | None:
    """The pod that stands for all of the workload's, which have the same labels.

    A pod that is not ready has its address and its policies too, and may be unready because of them.
    """
    pods = [] if workload.runs_to_completion else view.pods(workload)
    placed = [pod for pod in pods if pod["status"].get("podIP") and not is_ending(pod) and not has_ended(pod)]
    return max(placed, key=is_ready, default=None)


@dataclass(frozen=True, slots=True)
class _Ruling:
    """What the policies say of a connection. ``ConnectionProbe`` explains the fields."""

    allowed: bool
    admitted_by: tuple[str, ...] = ()
    denied: tuple[str, ...] = ()


class _Policies:
    """What the API server's policies say of these pods."""

    def __init__(self, platform: Deployed, pods: Sequence[Object]) -> None:
        api, namespaces = platform.cluster.api, sorted(set(map(namespace_of, pods)))
        cluster = PolicyCluster(
            tuple(namespace_from(namespace) for name in namespaces if (namespace := api.get(NAMESPACES, "", name))),
            tuple(pod_of(pod, pod["status"]["podIP"]) for pod in pods),
            tuple(
                policy_of(policy)[0]
                for name in namespaces
                for policy in api.items(NETWORK_POLICIES, name)
                if not is_own(policy)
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

    def said_of(self, edge: Edge) -> _Ruling:
        ends = (edge.source, edge.target, edge.protocol, edge.port)
        decision = self._together.decide(*ends)
        if not decision.allowed:
            refusing = {"egress": decision.egress, "ingress": decision.ingress}
            return _Ruling(allowed=False, denied=tuple(side for side, ruling in refusing.items() if not ruling.allowed))
        isolating = (name for name in decision.ingress.isolated_by if name in self._alone)
        admitting = [name for name in isolating if self._alone[name].decide(*ends).ingress.rule]
        return _Ruling(allowed=True, admitted_by=tuple(admitting))


def _probe_all(platform: Deployed, recorder: Recorder, prober: PodProber, ends: _Ends, *, rejects: bool) -> None:
    """Probes each port of each target from each source, and records the answer beside what the policies say.

    ``rejects``: the network answers what it denies, so a refusal by a port that is open is a policy's.
    """
    pods = {**ends.targets, **ends.sources}
    policies = _Policies(platform, list(pods.values()))
    edges = _edges(platform, ends.sources, pods)
    if not edges and _all_listeners_have_a_pod(platform, pods):
        recorder.record(NothingToProbe(target="", outcome=Outcome.OK))
    answers = _answers(prober, list(edges), policies)
    from_inside = _answers_from_inside(prober, edges if rejects else (), ends)
    open_ports = _open_ports(answers) | _open_ports(from_inside)
    for edge, (source, target) in edges.items():
        reach = answers[edge].reach
        if rejects and reach in REJECTED:
            if (edge.target, edge.port) not in open_ports:
                continue  # nothing listens there, so nothing tells whose refusal it is
            reach = Reach.DROPPED
        ruling = policies.said_of(edge)
        probe = ConnectionProbe(
            target=target,
            outcome=outcome_of(reach is not Reach.PROBER_FAILED),
            source=source,
            port=edge.port,
            reach=reach,
            allowed=ruling.allowed,
            admitted_by=ruling.admitted_by,
            denied=ruling.denied,
        )
        recorder.record(probe, actor="prober")


def _edges(platform: Deployed, sources: Collection[str], pods: Mapping[str, Object]) -> dict[Edge, tuple[str, str]]:
    """The connections to try, each with the workloads at its source and its target."""
    edges = {}
    for workload in platform.workloads:
        target = str(workload.id)
        if target not in pods:
            continue
        for port in _ports(platform, workload, pods[target]):
            for source in sources:
                if source != target:
                    edges[Edge(full_name(pods[source]), full_name(pods[target]), Protocol.TCP, port)] = (source, target)
    return edges


def _answers(prober: PodProber, edges: Sequence[Edge], policies: _Policies) -> dict[Edge, ProbeAnswer]:
    """Probes each connection, and again if it was dropped although the policies allow it."""
    answers = dict(zip(edges, prober.probe(list(map(ProbeQuestion, edges)), PROBE_TIMEOUT_S), strict=True))
    doubtful = [edge for edge, answer in answers.items() if answer.reach is Reach.DROPPED and policies.allows(edge)]
    answers.update(zip(doubtful, probe_twice(prober, doubtful), strict=True))
    return answers


def _answers_from_inside(prober: PodProber, edges: Collection[Edge], ends: _Ends) -> dict[Edge, ProbeAnswer]:
    """Probes the targets' ports from their own pods, where no policy applies."""
    with_prober = set(map(full_name, ends.sources.values()))
    inside = sorted({replace(edge, source=edge.target) for edge in edges if edge.target in with_prober})
    return dict(zip(inside, probe_twice(prober, inside), strict=True))


def _open_ports(answers: Mapping[Edge, ProbeAnswer]) -> set[tuple[str, int]]:
    return {(edge.target, edge.port) for edge, answer in answers.items() if answer.reach is Reach.CONNECTED}


def _all_listeners_have_a_pod(platform: Deployed, pods: Collection[str]) -> bool:
    return all(str(workload.id) in pods for workload in platform.workloads if _may_listen(platform, workload))


def _may_listen(platform: Deployed, workload: Workload) -> bool:
    if workload.runs_to_completion:
        return False
    is_server = any(server.workload.id == workload.id for server in platform.inventory.servers)
    declares_a_port = any(container.ports for container in workload.containers)
    return is_server or declares_a_port or bool(_services_of(platform, workload))


def _services_of(platform: Deployed, workload: Workload) -> list[Service]:
    return [service for service in platform.inventory.services if service.leads_to(workload)]


def _ports(platform: Deployed, workload: Workload, pod: Object) -> list[int]:
    """The TCP ports that it declares, that Services lead to, and that its server listens on."""
    declared = (port.port for port in pod_of(pod, "").ports if port.protocol is Protocol.TCP)
    offered = (port for service in _services_of(platform, workload) for port in service.ports)
    targeted = (port.target_in(workload) for port in offered if port.protocol == "TCP")
    served = (server.port for server in platform.inventory.servers if server.workload.id == workload.id)
    return sorted({*declared, *filter(None, targeted), *served})
