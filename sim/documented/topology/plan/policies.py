"""The documented network policies (section 10) as NetworkPolicy objects: a default deny-all, then two for each rule.

A rule becomes an egress policy on the client's pods and an ingress policy on the server's, each only where that end is
isolated: the main namespace by deny-all, RabbitMQ by its own policy (section 6), the object store because a rule that
allows its clients must deny all others. The document has no policy for monitoring; where Jaeger runs it is isolated
anyway, since traces reveal what customers did, and so is the log agent, which reads every log.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.policies.objects import (
    EVERYTHING,
    NAMESPACE_NAME_LABEL,
    Direction,
    LabelSelector,
    NetworkPolicy,
    Operator,
    Peer,
    PolicyRule,
    PortRule,
    Protocol,
    Requirement,
)
from sim.topology import programs
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import cache_names, main_namespace
from sim.topology.observability import FluentBit, Jaeger
from sim.topology.plan.cluster import DNS_LABELS, DNS_NAMESPACE
from sim.topology.plan.model import ServerKind
from sim.topology.plan.pod_labels import APP, COMPONENT, DATABASE, GATEWAY, MICROSERVICE, NAME
from sim.topology.security import NetworkRule

_BOTH = (Direction.INGRESS, Direction.EGRESS)


@dataclass(frozen=True, slots=True)
class _Group:
    """Pods at one end of a rule. A ``selector`` of None means every pod of the namespace.

    ``closed``: the direction in which only the rules' traffic passes, although nothing else isolates the namespace.
    """

    namespace: str
    selector: LabelSelector | None
    closed: Direction | None = None

    def peer(self, seen_from: str) -> Peer:
        """The group as a peer in a policy of the namespace ``seen_from``."""
        if self.namespace == seen_from:
            return Peer(pod_selector=self.selector or EVERYTHING)
        return Peer(self.selector, LabelSelector.of({NAMESPACE_NAME_LABEL: self.namespace}))


@dataclass(frozen=True, slots=True)
class _Flow:
    """One rule with its ends resolved to pods."""

    name: str
    section: str
    sources: tuple[_Group, ...]
    destinations: tuple[_Group, ...]
    ports: tuple[PortRule, ...]


def documented_policies(
    topology: Topology, environment: EnvironmentName, store_metrics_port: int
) -> tuple[NetworkPolicy, ...]:
    """All documented policies. The main namespace has the environment's name (C21).

    ``store_metrics_port`` is the metrics port of the object store that really runs, which may be a replacement for
    MinIO.
    """
    policies = topology.security.network_policies
    main = main_namespace(topology, environment)
    deny = NetworkPolicy(policies.default_deny, main, policy_types=_BOTH, source=f"section {policies.section}")
    groups = _groups(topology, main)
    confined = {Direction.EGRESS: {main, topology.broker.namespace}, Direction.INGRESS: _receiving(topology, main)}
    found = [deny]
    for rule in policies.rules:
        for flow in _flows(topology, main, rule, groups, store_metrics_port):
            found += _policies(flow, confined, _reason(topology, rule))
    for flow in _flows_of_programs(topology, main, groups):
        found += _policies(flow, confined, "it follows from the topology's description of an application")
    return tuple(found)


def _flows_of_programs(topology: Topology, main: str, groups: Mapping[str, tuple[_Group, ...]]) -> Iterator[_Flow]:
    """Connections to ports that the documented rules do not know: from a program's callers, and from Prometheus."""

    def flow(name: str, sources: tuple[_Group, ...], target: str, numbers: Iterable[int]) -> Iterator[_Flow]:
        if rules := tuple(PortRule(Protocol.TCP, number) for number in numbers):
            yield _Flow(
                f"allow-{name}", topology.security.network_policies.section, sources, _apps(main, [target]), rules
            )

    everyone = programs.programs(topology)
    for key, program in everyone.items():
        served = [port for name, port in programs.ports(topology, program).items() if name != "metrics"]
        callers = [one.name for one in everyone.values() if key in programs.called(topology, one)]
        yield from flow(f"calls-to-{program.name}", _apps(main, callers), program.name, served)
        if program.serves_metrics and not program.keeps_contract:
            yield from flow(f"scrape-of-{program.name}", groups["prometheus"], program.name, [program.metrics_port])
    gateway = topology.gateway
    if not gateway.keeps_contract:
        yield from flow(f"entry-to-{gateway.name}", groups["ingress-controller"], gateway.name, [gateway.http_port])


def _receiving(topology: Topology, main: str) -> set[str]:
    return {main, topology.broker.namespace, topology.object_store.namespace}


def _groups(topology: Topology, main: str) -> Mapping[str, tuple[_Group, ...]]:
    monitoring = topology.monitoring
    broker = (_Group(topology.broker.namespace, LabelSelector.of({NAME: topology.broker.name})),)
    store = (_Group(topology.object_store.namespace, _app(topology.object_store.name)),)
    services, agent = topology.services.values(), _log_agent(topology)

    def watching(name: str) -> tuple[_Group, ...]:
        return (_Group(monitoring.namespace, LabelSelector.of({NAME: name})),)

    return {
        "every-pod": (_Group(main, None), *broker, *(agent if "log-agent" in topology.servers else ())),
        "cluster-dns": (_Group(DNS_NAMESPACE, LabelSelector.of(DNS_LABELS)),),
        "ingress-controller": (_Group(topology.ingress.namespace, None),) if topology.ingress else (),
        "gateway": (_Group(main, LabelSelector.of({COMPONENT: GATEWAY})),),
        "microservices": (_Group(main, LabelSelector.of({COMPONENT: MICROSERVICE})),),
        "broker": broker,
        "broker-nodes": broker,
        "cache": tuple(_Group(main, _app(name)) for name in cache_names(topology)),
        "cache-users": _apps(main, [s.name for s in services if s.cache_use]),
        "object-store": store,
        "object-store-metrics": store,
        "bucket-users": _apps(main, [s.name for s in services if s.bucket]),
        "tracing-users": _apps(main, list(_traced(topology))),
        "jaeger": _jaeger(topology),
        "fluentbit": agent,
        "prometheus": watching(monitoring.prometheus.name),
        "mysql-exporter": watching(monitoring.mysql_exporter.name),
        "databases": (_Group(main, LabelSelector.of({COMPONENT: DATABASE})),),
        "metrics-endpoints": (_Group(main, _one_of(COMPONENT, (GATEWAY, MICROSERVICE))),),
        "monitoring-namespace": (_Group(monitoring.namespace, None),),
    }


def _jaeger(topology: Topology) -> tuple[_Group, ...]:
    """Jaeger is isolated where this topology runs it: traces reveal what customers did."""
    return _watcher(topology, "jaeger", topology.observability.jaeger, Direction.INGRESS)


def _log_agent(topology: Topology) -> tuple[_Group, ...]:
    """The log agent, where this topology runs it, may reach only Redis: it reads every log."""
    return _watcher(topology, "log-agent", topology.observability.fluentbit, Direction.EGRESS)


def _watcher(
    topology: Topology, kind: ServerKind, documented: Jaeger | FluentBit | None, closed: Direction
) -> tuple[_Group, ...]:
    running = topology.servers.get(kind)
    names = [part.name for part in (running, documented) if part]
    if not names:
        return ()
    selector = LabelSelector.of({NAME: names[0]})
    return (_Group(topology.monitoring.namespace, selector, closed if running else None),)


def _traced(topology: Topology) -> Iterator[str]:
    if topology.gateway.tracing:
        yield topology.gateway.name
    yield from (service.name for service in topology.services.values() if service.tracing)


def _app(name: str) -> LabelSelector:
    return LabelSelector.of({APP: name})


def _apps(namespace: str, names: Sequence[str]) -> tuple[_Group, ...]:
    """The pods of these apps; no group for no apps, because Kubernetes refuses an ``In`` selector without values."""
    return (_Group(namespace, _one_of(APP, tuple(names))),) if names else ()


def _one_of(key: str, values: tuple[str, ...]) -> LabelSelector:
    return LabelSelector((), (Requirement(key, Operator.IN, values),))


def _flows(
    topology: Topology,
    main: str,
    rule: NetworkRule,
    groups: Mapping[str, tuple[_Group, ...]],
    store_metrics_port: int,
) -> Iterator[_Flow]:
    """One flow per rule, except for "own-database", which has one per service and its database."""
    numbers = (store_metrics_port,) if "object-store-metrics" in rule.destinations else rule.ports
    ports = tuple(PortRule(Protocol(protocol), number) for protocol in rule.protocols for number in numbers)
    if "own-database" in rule.destinations:
        for key, service in topology.services.items():
            if service.database:
                database = topology.databases[service.database].deployment
                pair = (_Group(main, _app(service.name)),), (_Group(main, _app(database)),)
                yield _Flow(f"{rule.name}-{key}", rule.section, *pair, ports)
        return
    sources = tuple(group for name in rule.sources for group in groups[name])
    destinations = tuple(group for name in rule.destinations for group in groups[name])
    yield _Flow(rule.name, rule.section, sources, destinations, ports)


def _policies(flow: _Flow, confined: Mapping[Direction, set[str]], added: str | None) -> Iterator[NetworkPolicy]:
    """Egress and ingress policies of a flow.

    None if either end has no pods in this topology, because a rule without peers allows everybody.
    """
    if not flow.sources or not flow.destinations:
        return
    for direction, subjects, others in (
        (Direction.EGRESS, flow.sources, flow.destinations),
        (Direction.INGRESS, flow.destinations, flow.sources),
    ):
        for subject in subjects:
            if subject.namespace in confined[direction] or subject.closed is direction:
                peers = tuple(dict.fromkeys(other.peer(subject.namespace) for other in others))
                rules = (PolicyRule(peers, flow.ports),)
                yield NetworkPolicy(
                    name=f"{flow.name}-{direction}",
                    namespace=subject.namespace,
                    pod_selector=subject.selector or EVERYTHING,
                    policy_types=(direction,),
                    ingress=rules if direction is Direction.INGRESS else (),
                    egress=rules if direction is Direction.EGRESS else (),
                    added=added,
                    source=f"section {flow.section}",
                )


def _reason(topology: Topology, rule: NetworkRule) -> str | None:
    """Why the rule was added although the document does not have it; None for a documented rule."""
    contradictions = {c.id: f"{c.id}: {c.what}" for c in topology.contradictions}
    return contradictions.get(rule.resolves, rule.resolves) if rule.resolves else None
