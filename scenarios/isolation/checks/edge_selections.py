"""Selects the connections between pods that each claim about the network policies covers.

An edge is one possible connection: source pod, target pod, protocol and port. The scenario probes the selected edges,
and its check expects a result for each.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from sim.policies.objects import Pod, PolicyCluster, Protocol
from sim.stacks.probing.model import NODE, Edge
from sim.topology.model import Topology
from sim.topology.names import cache_of
from sim.topology.plan.pod_labels import APP, BROKER, COMPONENT, DATABASE, GATEWAY, MICROSERVICE, NAME, PART

UNDOCUMENTED_PORT = 7777
"""No server listens here by TCP. By UDP the rig listens, so that it can detect a datagram's arrival."""


def every_edge(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Each pod to each other pod, on every documented port and one undocumented port, by TCP and UDP."""
    del topology
    return _edges(places(cluster), places(cluster), documented_ports(cluster))


def gateway_and_services(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Among the gateway and the services: their own ports and one undocumented port."""
    del topology
    pods = [pod for pod in places(cluster) if pod.labels.get(COMPONENT) in {GATEWAY, MICROSERVICE}]
    return _edges(pods, pods, sorted({port.port for pod in pods for port in pod.ports}))


def databases(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Every pod to each database."""
    targets = [pod for pod in places(cluster) if pod.labels.get(COMPONENT) == DATABASE]
    return _edges(places(cluster), targets, [topology.database_server.port])


def broker(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Every pod to each RabbitMQ node, on its five ports."""
    own = topology.broker
    ports = [own.amqp_port, own.management_port, own.metrics_port, own.distribution_port, own.epmd_port]
    return _edges(places(cluster), [pod for pod in places(cluster) if pod.labels.get(PART) == BROKER], ports)


def cache(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Every pod to Redis."""
    own = cache_of(topology)
    return _edges(places(cluster), _app(cluster, own.name), [own.port])


def object_store(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Every pod to the object store, on each of its ports."""
    targets = _app(cluster, topology.object_store.name)
    return _edges(places(cluster), targets, sorted({port.port for pod in targets for port in pod.ports}))


def into_the_gateway(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Every pod to the gateway, and the ingress controller's namespace to every pod in the gateway's namespace."""
    gateway = [pod for pod in places(cluster) if pod.labels.get(COMPONENT) == GATEWAY]
    controller = topology.ingress.namespace if topology.ingress else None
    ingress = [pod for pod in places(cluster) if pod.namespace == controller]
    beside = [pod for pod in places(cluster) if pod.namespace in {entered.namespace for entered in gateway}]
    ports = [topology.gateway.http_port, topology.gateway.metrics_port]
    return tuple(dict.fromkeys((*_edges(places(cluster), gateway, ports), *_edges(ingress, beside, ports))))


def scraping(cluster: PolicyCluster, topology: Topology) -> Sequence[Edge]:
    """Prometheus to every pod, on every port."""
    sources = [pod for pod in places(cluster) if pod.labels.get(NAME) == topology.monitoring.prometheus.name]
    return _edges(sources, places(cluster), documented_ports(cluster))


def service_edges(cluster: PolicyCluster, server: str) -> Sequence[Edge]:
    """One server's pod to every other pod, on every documented port and one undocumented port, by TCP."""
    own = [pod for pod in places(cluster) if pod.name == server]
    edges = _edges(own, places(cluster), documented_ports(cluster))
    return tuple(edge for edge in edges if edge.protocol is Protocol.TCP)


def documented_ports(cluster: PolicyCluster) -> list[int]:
    return sorted({port.port for pod in places(cluster) for port in pod.ports})


def node_edges(edges: Iterable[Edge]) -> list[Edge]:
    """The same targets and ports, probed from the node, which no policy blocks.

    A pod's time-out proves a denial only if the node got an answer there.
    """
    return list(dict.fromkeys(Edge(NODE, edge.target, edge.protocol, edge.port) for edge in edges))


def places(cluster: PolicyCluster) -> list[Pod]:
    """Pods with their own network address. The DNS server, which runs inside every pod, has none."""
    return [pod for pod in cluster.pods if not all(address.startswith("127.") for address in pod.addresses)]


def _app(cluster: PolicyCluster, name: str) -> list[Pod]:
    return [pod for pod in places(cluster) if pod.labels.get(APP) == name]


def _edges(sources: Iterable[Pod], targets: Iterable[Pod], ports: Sequence[int]) -> tuple[Edge, ...]:
    """Each source to each target on ``ports`` and the undocumented port.

    Ordered by source, so that a prober rarely has to change its network namespace.
    """
    wanted = tuple(targets)
    places = [(Protocol.TCP, port) for port in (*ports, UNDOCUMENTED_PORT)] + [(Protocol.UDP, UNDOCUMENTED_PORT)]
    return tuple(
        Edge(source.full_name, target.full_name, protocol, port)
        for source in sources
        for target in wanted
        if source is not target
        for protocol, port in places
    )
