"""Warnings about settings that are valid but probably unintended; the topology is loaded anyway."""

from __future__ import annotations

from collections.abc import Iterator

from sim.support.problems import Path
from sim.topology.metrics import never_firing
from sim.topology.model import DisruptionBudget, Topology
from sim.topology.programs import programs
from sim.topology.validation.findings import TopologyFinding

_HEALTH_PATH = "/health"

_RABBITMQCTL_PORTS = range(35672, 35683)


def remarks(topology: Topology) -> Iterator[TopologyFinding]:
    """All warnings, in the order of the file."""
    rules = topology.monitoring.prometheus.rules
    for index, why in never_firing(topology):
        path: Path = ("monitoring", "prometheus", "rules", index, "expr")
        yield TopologyFinding(path, f"{rules[index].name} can never fire: {why}")
    yield from _health(topology)
    yield from _ports(topology)
    for index, budget in enumerate(topology.disruption_budgets):
        most = _most_pods(topology, budget)
        if budget.min_available >= most:
            message = (
                f"no pod of {budget.service} can ever be evicted, so no node that has one can be drained:"
                f" {budget.min_available} must be available, and there are never more than {most}"
            )
            yield TopologyFinding(("disruptionBudgets", index, "minAvailable"), message)


def _health(topology: Topology) -> Iterator[TopologyFinding]:
    """Under the contract, health probes use its path, for stand-ins and real images alike."""
    for key, program in programs(topology).items():
        path: Path = ("gateway", "healthPath") if program is topology.gateway else ("services", key, "healthPath")
        if program.health_path == _HEALTH_PATH:
            continue
        if program.keeps_contract:
            yield TopologyFinding(path, f"it is still probed at {_HEALTH_PATH}, as the services' contract requires")
        else:
            yield TopologyFinding(
                path, "this applies only to the services' contract; for this application, set readiness.httpPath"
            )


def _ports(topology: Topology) -> Iterator[TopologyFinding]:
    """A network rule whose port no server at its destination listens on."""
    broker, store, gateway = topology.broker, topology.object_store, topology.gateway
    own = {service.metrics_port for service in topology.services.values()}
    listening: dict[str, set[int]] = {
        "own-database": {topology.database_server.port},
        "databases": {topology.database_server.port},
        "broker": {broker.amqp_port, broker.management_port, broker.metrics_port},
        "broker-nodes": {broker.distribution_port, broker.epmd_port, broker.amqp_port, *_RABBITMQCTL_PORTS},
        "cache": {topology.cache.port} if topology.cache else set(),
        "object-store": {store.api_port, store.console_port},
        "gateway": {gateway.http_port, gateway.metrics_port},
        "microservices": {gateway.http_port, *own},
        "metrics-endpoints": {gateway.metrics_port, *own},
    }
    if not gateway.keeps_contract:  # rules for its port are added to the documented ones
        del listening["gateway"], listening["microservices"]
    for index, rule in enumerate(topology.security.network_policies.rules):
        known = [listening.get(end) for end in rule.destinations]
        ports = {port for found in known if found for port in found}
        if not ports or None in known:
            continue
        for place, port in enumerate(rule.ports):
            if port not in ports:
                path: Path = ("security", "networkPolicies", "rules", index, "ports", place)
                message = f"{rule.name} allows a port on which nothing listens: expected {_either(ports)}, found {port}"
                yield TopologyFinding(path, message)


def _either(ports: set[int]) -> str:
    return " or ".join(map(str, sorted(ports)))


def _most_pods(topology: Topology, budget: DisruptionBudget) -> int:
    """The highest number of pods in any environment, with the autoscaler at its maximum."""
    rows = {row.service: row.max_replicas for row in topology.autoscaling}
    scaled = rows.get(budget.service, rows.get("others", 0))
    return max(max(e.replicas, scaled if e.autoscaling else 0) for e in topology.environments.values())
