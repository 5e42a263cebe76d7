"""From inside each pod: resolves the host names in its environment, and connects to them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from sim.backends.kubernetes.cluster import CLUSTER_DOMAIN
from sim.backends.kubernetes.probing.prober import PodProber, full_name
from sim.backends.kubernetes.resources import PODS, SERVICES, Object
from sim.backends.probing.model import Answer, Edge, Reach
from sim.manifests.discover.model import HostReference
from sim.manifests.pods import Pods
from sim.topology.policy.objects import Protocol
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.deployment.operators import is_operators_host
from sim.verify.events import operations as ops
from sim.verify.observers.canary import PROBE_TIMEOUT_S, SECOND_TIMEOUT_S, probe_twice

_BEST_FIRST = (Reach.CONNECTED, Reach.REFUSED, Reach.DROPPED, Reach.NO_ROUTE, Reach.PROBER_FAILED)


def try_host_names(
    platform: Deployed,
    recorder: Recorder,
    prober: PodProber,
    pods: Mapping[str, Object],
    hosts: Sequence[HostReference],
) -> None:
    """``pods``: workload → its pod. Names outside the cluster are not looked up, nor its addresses connected to."""
    api, resolver = platform.cluster.api, _Resolver(prober)
    seen = platform.cluster.namespaces
    capabilities = platform.cluster.capabilities
    inside = {each["spec"].get("clusterIP") for name in seen for each in api.items(SERVICES, name)}
    inside |= {each["status"].get("podIP") for name in seen for each in api.items(PODS, name)}
    running = {each.id for each in platform.running()}
    asked = []
    for number, host in enumerate(hosts):
        is_hidden = not capabilities.deploys_workloads and host.service and host.service.id.created_in not in seen
        if host.in_cluster and not is_hidden and (pod := pods.get(str(host.workload.id))):
            name = resolver.resolve(pod, host.host)
            addresses = inside.intersection(name.evidence.split()) if name.reach is Reach.CONNECTED else set()
            addresses = set() if is_udp(host) else addresses
            edges = [Edge(full_name(pod), each, Protocol.TCP, port) for each in addresses for port in _ports(host)]
            asked.append((number, host, name.reach, edges))
    distinct = sorted({edge for *_, edges in asked for edge in edges})
    reached = {edge: answer.reach for edge, answer in zip(distinct, probe_twice(prober, distinct), strict=True)}
    made = Pods(platform.inventory.objects, platform.inventory.workloads, platform.inventory.beyond)
    for number, host, resolved, edges in asked:
        best = min((reached[edge] for edge in edges), key=_BEST_FIRST.index, default=None)
        recorder.record(
            ops.HOST_NAME,
            str(host.workload.id),
            outcome_of(best is Reach.CONNECTED),
            actor="prober",
            number=number,  # in the inventory: the name itself may be part of a Secret
            variable=host.variable,
            resolved=resolved.value,
            reach=best.value if best else "",
            udp=is_udp(host),
            by_operator=not capabilities.has_operators and is_operators_host(made, host),
            mesh=next(filter(None, map(platform.mesh, host.targets)), ""),
            target_runs=any(each.id in running for each in host.targets),
            target_is_stand_in=any(platform.has_stand_in(each) for each in host.targets if each.id in running),
        )


def _ports(host: HostReference) -> list[int]:
    """Where the environment names none, any port of the Service will do."""
    offered = [each.number for each in host.service.ports if each.protocol == "TCP"] if host.service else []
    return [host.port] if host.port and host.port < 2**16 else offered


def is_udp(host: HostReference) -> bool:
    """A Service forwards only the protocol that its port declares, and UDP has no connection to try."""
    ports = [each for each in host.service.ports if host.port in {None, each.number}] if host.service else []
    return bool(ports) and all(each.protocol != "TCP" for each in ports)


def names_to_try(host: str, search_domains: Sequence[str]) -> list[str]:
    """The cluster's domain is a setting of the kubelet, which shows in the search domain ``svc.DOMAIN``."""
    domain = next((each.removeprefix("svc.") for each in search_domains if each.startswith("svc.")), CLUSTER_DOMAIN)
    if host.endswith(f".{domain}") or not search_domains:
        return [host]
    return [f"{host}.{each}" for each in search_domains]


@dataclass(slots=True)
class _Resolver:
    """Follows a pod's search path. ``silent``: the pods whose queries get no answer, each of which takes seconds."""

    prober: PodProber
    silent: dict[str, Answer] = field(default_factory=dict)

    def resolve(self, pod: Object, host: str) -> Answer:
        own, answer = full_name(pod), Answer(Reach.NAME_NOT_FOUND, 0.0)
        for name in names_to_try(host, self.prober.search_domains(own)):
            answer = self.silent.get(own) or self.prober.resolve(own, name, PROBE_TIMEOUT_S)
            if answer.reach is Reach.DROPPED and own not in self.silent:
                answer = self.prober.resolve(own, name, SECOND_TIMEOUT_S / 2)
            if answer.reach is Reach.DROPPED:
                self.silent[own] = answer
            if answer.reach is not Reach.NAME_NOT_FOUND:
                break
        return answer
