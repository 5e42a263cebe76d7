"""From inside each pod: resolves the host names in its environment, and connects to them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from sim.cluster.cluster import CLUSTER_DOMAIN
from sim.cluster.probing.prober import PodProber, full_name
from sim.cluster.resources import PODS, SERVICES, Object
from sim.manifests.discover.model import HostReference
from sim.manifests.pods import Pods
from sim.policies.objects import Protocol
from sim.stacks.probing.model import Edge, ProbeAnswer, Reach
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.deployment.operators.absent import is_operators_host
from sim.verify.events.isolation import HostName
from sim.verify.observers.canary import PROBE_TIMEOUT_S, SECOND_TIMEOUT_S, probe_twice

_BEST_FIRST = (Reach.CONNECTED, Reach.REFUSED, Reach.DROPPED, Reach.NO_ROUTE, Reach.PROBER_FAILED)


@dataclass(frozen=True, slots=True)
class _Lookup:
    """How a host name has resolved, and the connections to try. ``number``: its place in the inventory."""

    number: int
    host: HostReference
    resolved: Reach
    edges: Sequence[Edge]


def try_host_names(
    platform: Deployed,
    recorder: Recorder,
    prober: PodProber,
    pods: Mapping[str, Object],
    hosts: Sequence[HostReference],
) -> None:
    """Records whether each of ``hosts`` resolves and accepts a connection. ``pods``: workload → its pod.

    Names outside the cluster are not looked up, nor its addresses connected to.
    """
    cluster_addresses = _cluster_addresses(platform)
    running = {workload.id for workload in platform.running()}
    resolver = _Resolver(prober)
    lookups = []
    for number, host in enumerate(hosts):
        if _is_visible(platform, host) and (pod := pods.get(str(host.workload.id))):
            answer = resolver.resolve(pod, host.host)
            edges = _edges_to_try(pod, host, answer, cluster_addresses)
            lookups.append(_Lookup(number=number, host=host, resolved=answer.reach, edges=edges))
    reached = _probe_edges(prober, lookups)
    inventory_pods = Pods(platform.inventory.objects, platform.inventory.workloads, platform.inventory.beyond)
    for lookup in lookups:
        best = min((reached[edge] for edge in lookup.edges), key=_BEST_FIRST.index, default=None)
        host = lookup.host
        running_targets = [target for target in host.targets if target.id in running]
        recorder.record(
            HostName(
                target=str(host.workload.id),
                outcome=outcome_of(best is Reach.CONNECTED),
                number=lookup.number,  # the name itself may be part of a Secret
                variable=host.variable,
                resolved=lookup.resolved,
                reach=best.value if best else "",
                udp=is_udp(host),
                by_operator=not platform.cluster.capabilities.has_operators and is_operators_host(inventory_pods, host),
                mesh=next(filter(None, map(platform.mesh, host.targets)), ""),
                target_runs=bool(running_targets),
                target_is_stand_in=any(map(platform.has_stand_in, running_targets)),
            ),
            actor="prober",
        )


def _cluster_addresses(platform: Deployed) -> set[str]:
    """The addresses of the Services and pods in the namespaces that sim sees."""
    api = platform.cluster.api
    namespaces = platform.cluster.namespaces
    services = [service for namespace in namespaces for service in api.items(SERVICES, namespace)]
    pods = [pod for namespace in namespaces for pod in api.items(PODS, namespace)]
    return {service["spec"].get("clusterIP") for service in services} | {pod["status"].get("podIP") for pod in pods}


def _is_visible(platform: Deployed, host: HostReference) -> bool:
    """Whether the name is in the cluster, and not that of a Service in a namespace that sim may not see."""
    cluster = platform.cluster
    if not host.in_cluster:
        return False
    if cluster.capabilities.deploys_workloads or not host.service:
        return True
    return host.service.id.created_in in cluster.namespaces


def _edges_to_try(pod: Object, host: HostReference, answer: ProbeAnswer, cluster_addresses: set[str]) -> list[Edge]:
    """The TCP connections to those addresses in the resolver's ``answer`` that are in the cluster."""
    if answer.reach is not Reach.CONNECTED or is_udp(host):
        return []
    addresses = cluster_addresses.intersection(answer.evidence.split())
    return [Edge(full_name(pod), address, Protocol.TCP, port) for address in addresses for port in _ports(host)]


def _probe_edges(prober: PodProber, lookups: Sequence[_Lookup]) -> dict[Edge, Reach]:
    edges = sorted({edge for lookup in lookups for edge in lookup.edges})
    return {edge: answer.reach for edge, answer in zip(edges, probe_twice(prober, edges), strict=True)}


def _ports(host: HostReference) -> list[int]:
    """The ports to try. Where the environment names none, any TCP port of the Service will do."""
    offered = [port.number for port in host.service.ports if port.protocol == "TCP"] if host.service else []
    return [host.port] if host.port and host.port < 2**16 else offered


def is_udp(host: HostReference) -> bool:
    """Whether the host's ports are all other than TCP.

    A Service forwards only the protocol that its port declares, and UDP has no connection to try.
    """
    ports = [port for port in host.service.ports if host.port in {None, port.number}] if host.service else []
    return bool(ports) and all(port.protocol != "TCP" for port in ports)


def names_to_try(host: str, search_domains: Sequence[str]) -> list[str]:
    """The full names that a pod's resolver tries for ``host``.

    The cluster's domain is a setting of the kubelet, which shows in the search domain ``svc.DOMAIN``.
    """
    cluster_domains = (domain.removeprefix("svc.") for domain in search_domains if domain.startswith("svc."))
    cluster_domain = next(cluster_domains, CLUSTER_DOMAIN)
    if host.endswith(f".{cluster_domain}") or not search_domains:
        return [host]
    return [f"{host}.{domain}" for domain in search_domains]


@dataclass(slots=True)
class _Resolver:
    """Follows a pod's search path. ``silent``: the pods whose queries get no answer, each of which takes seconds."""

    prober: PodProber
    silent: dict[str, ProbeAnswer] = field(default_factory=dict)

    def resolve(self, pod: Object, host: str) -> ProbeAnswer:
        pod_name = full_name(pod)
        answer = ProbeAnswer(Reach.NAME_NOT_FOUND, 0.0)
        for name in names_to_try(host, self.prober.search_domains(pod_name)):
            answer = self.silent.get(pod_name) or self.prober.resolve(pod_name, name, PROBE_TIMEOUT_S)
            if answer.reach is Reach.DROPPED and pod_name not in self.silent:
                answer = self.prober.resolve(pod_name, name, SECOND_TIMEOUT_S / 2)
            if answer.reach is Reach.DROPPED:
                self.silent[pod_name] = answer
            if answer.reach is not Reach.NAME_NOT_FOUND:
                break
        return answer
