"""Enforces the NetworkPolicies with one correction undone, between empty pods that have the platform's labels.

They have a network of their own, so the stack keeps its policies.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from sim.documented.checks.corrections import affected_environments
from sim.documented.topology.plan.policies import documented_policies
from sim.errors import RigError
from sim.policies.objects import Pod, Protocol
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.stacks.probing.model import Edge, Listener, ProbeQuestion, Reach
from sim.stacks.probing.network import PodNetwork
from sim.topology.model import EnvironmentName, Service, Topology
from sim.topology.names import base_namespace, cache_of, main_namespace
from sim.topology.plan import pod_labels
from sim.topology.plan.pod_labels import operator_labels, own_labels
from sim.topology.requirements import Requirement

from ..isolation.edge_probes import ask
from .checks.damage import DocumentForm, Symptom
from .trials import demonstration, record_trial

_TIMEOUT_S = 0.5
_API_SERVER_PORT = 6443
_OTLP_PORT = 4318
_BLOCKED = Symptom("blocked", "needed connections were dropped", healthy=Reach.CONNECTED, damaged=Reach.DROPPED)
_OPEN = Symptom("open", "forbidden connections succeeded", healthy=Reach.DROPPED, damaged=Reach.CONNECTED)

_Connections = Mapping[Symptom, Sequence[tuple[str, str]]]
"""Sources and destinations, by the roles of :func:`_endpoints`."""


@dataclass(frozen=True, slots=True)
class _Endpoint:
    pod: Pod
    port: int = 0


@dataclass(frozen=True, slots=True)
class _Experiment:
    """``undo`` gives the topology without the correction. ``instead``: the connections that the correction needs."""

    contradiction: str
    connections: _Connections
    undo: Callable[[Topology], Topology]
    instead: _Connections | None = None


def _services_with_everything(topology: Topology) -> list[Service]:
    services = topology.services.values()
    return [
        service for service in services if all((service.database, service.cache_use, service.bucket, service.tracing))
    ]


def _endpoints(topology: Topology, environment: EnvironmentName) -> Mapping[str, _Endpoint]:
    """Names one pod for each role. All experiments have the same pods, so that they share one network."""
    main = main_namespace(topology, environment)
    service = _services_with_everything(topology)[0]
    database = topology.databases[str(service.database)].deployment
    cache = cache_of(topology)
    store = topology.object_store
    broker = topology.broker
    broker_labels = operator_labels(broker.name, pod_labels.BROKER)

    def pod(name: str, component: str, namespace: str = main) -> Pod:
        return Pod(name, namespace, own_labels(name, component))

    def monitoring(name: str) -> Pod:
        return Pod(name, topology.monitoring.namespace, operator_labels(name, pod_labels.MONITORING))

    return {
        "gateway": _Endpoint(pod(topology.gateway.name, pod_labels.GATEWAY)),
        "service": _Endpoint(pod(service.name, pod_labels.MICROSERVICE)),
        "database": _Endpoint(pod(database, pod_labels.DATABASE), topology.database_server.port),
        "cache": _Endpoint(pod(cache.name, pod_labels.CACHE), cache.port),
        "store": _Endpoint(pod(store.name, pod_labels.OBJECT_STORE, store.namespace), store.api_port),
        "broker": _Endpoint(Pod(broker.name, broker.namespace, broker_labels), broker.amqp_port),
        "peer": _Endpoint(Pod("peer", broker.namespace, broker_labels), broker.distribution_port),
        "exporter": _Endpoint(monitoring(topology.monitoring.mysql_exporter.name)),
        "log-agent": _Endpoint(monitoring(topology.servers["log-agent"].name)),
        "jaeger": _Endpoint(monitoring(topology.servers["jaeger"].name), _OTLP_PORT),
        "api-server": _Endpoint(Pod("kube-apiserver", "kube-system"), _API_SERVER_PORT),
        "stranger": _Endpoint(Pod("stranger", "default")),
    }


def _without_rules_for(*contradictions: str) -> Callable[[Topology], Topology]:
    def undo(topology: Topology) -> Topology:
        policies = topology.security.network_policies
        rules = tuple(rule for rule in policies.rules if rule.resolves not in contradictions)
        security = topology.security.model_copy(
            update={"network_policies": policies.model_copy(update={"rules": rules})}
        )
        return topology.model_copy(update={"security": security})

    return undo


def _in_base_namespace(topology: Topology) -> Topology:
    renamed = {"namespace": base_namespace(topology)}
    environments = {name: settings.model_copy(update=renamed) for name, settings in topology.environments.items()}
    return topology.model_copy(update={"environments": environments})


def _run(experiment: _Experiment, context: ScenarioContext) -> None:
    topology = context.topology
    environment = affected_environments(experiment.contradiction, topology)[0]
    endpoints = _endpoints(topology, environment)
    listeners = [Listener(end.pod.full_name, Protocol.TCP, end.port) for end in endpoints.values() if end.port]
    pods = [end.pod for end in endpoints.values()]
    trials = (
        (DocumentForm.AS_WRITTEN, experiment.undo(topology), experiment.connections),
        (DocumentForm.CORRECTED, topology, experiment.instead or experiment.connections),
    )
    with context.control.bare_network(pods) as network, network.listening(listeners):
        network.enforce(network.cluster.with_policies(()))
        for pairs in experiment.connections.values():
            outcomes = _probe(context, network, endpoints, pairs)
            if set(outcomes.values()) != {Reach.CONNECTED}:
                raise RigError("The test pods cannot connect, even without policies.", evidence=str(outcomes))
        for form, source, connections in trials:
            policies = documented_policies(source, environment, topology.object_store.api_port)
            network.enforce(network.cluster.with_policies(policies))
            for symptom, pairs in connections.items():
                record_trial(context, symptom, form, _probe(context, network, endpoints, pairs))


def _probe(
    context: ScenarioContext, network: PodNetwork, endpoints: Mapping[str, _Endpoint], pairs: Sequence[tuple[str, str]]
) -> dict[str, str]:
    edges = {}
    for source_role, target_role in pairs:
        source = endpoints[source_role].pod
        target = endpoints[target_role]
        edge = Edge(source.full_name, target.pod.full_name, Protocol.TCP, target.port)
        edges[f"{source.name} to {target.pod.name}:{target.port}"] = edge
    answers = ask(context, network, [ProbeQuestion(edge) for edge in edges.values()], _TIMEOUT_S)
    return {name: answers[edge].reach.value for name, edge in edges.items()}


_EVERY_ROLE = (
    Requirement(
        "a traced service with a database, a cache and a bucket",
        lambda topology: bool(_services_with_everything(topology)),
    ),
    Requirement("jaeger", lambda topology: "jaeger" in topology.servers),
    Requirement("log-agent", lambda topology: "log-agent" in topology.servers),
)


def _scenario(name: str, claim: str, experiment: _Experiment) -> Scenario:
    return demonstration(
        name,
        experiment.contradiction,
        *experiment.connections,
        claim=f"Under the documented NetworkPolicies, {claim}.",
        section="10",
        needs=(),
        run=partial(_run, experiment),
        requires=_EVERY_ROLE,
        capabilities=(Capability.BARE_NETWORK,),
    )


SCENARIOS = (
    _scenario(
        "cache-and-store-access",
        "a service reaches Redis and the object store",
        _Experiment("C4", {_BLOCKED: [("service", "cache"), ("service", "store")]}, _without_rules_for("C4")),
    ),
    _scenario(
        "gateway-to-broker",
        "the gateway reaches RabbitMQ",
        _Experiment("C12", {_BLOCKED: [("gateway", "broker")]}, _without_rules_for("C12")),
    ),
    _scenario(
        "monitoring-access",
        "logs reach Redis, traces reach Jaeger, and the exporter reaches MySQL",
        _Experiment(
            "C13",
            {_BLOCKED: [("log-agent", "cache"), ("service", "jaeger"), ("exporter", "database")]},
            _without_rules_for("C13"),
        ),
    ),
    _scenario(
        "peer-discovery",
        "RabbitMQ reaches the API server, which it asks for its peers",
        _Experiment(
            "C17",
            {_BLOCKED: [("broker", "api-server")]},
            lambda topology: topology,  # the correction lists the peers, and changes no policy
            instead={_BLOCKED: [("broker", "peer")]},
        ),
    ),
    _scenario(
        "policy-namespace",
        "an environment's services reach RabbitMQ, and other namespaces do not reach its data",
        _Experiment(
            "C21",
            {_BLOCKED: [("service", "broker")], _OPEN: [("stranger", "database"), ("stranger", "cache")]},
            _in_base_namespace,
        ),
    ),
    _scenario(
        "store-isolation",
        "other namespaces do not reach the object store",
        # Any rule for the store's pods would isolate them, and the document has none.
        _Experiment("C28", {_OPEN: [("stranger", "store")]}, _without_rules_for("C28", "C4")),
    ),
)
