"""What to do in production about the faults of a drill, on the servers that they struck."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from sim.checks.operations import FAULT
from sim.documented.servers.kinds import KINDS
from sim.history import Observation, only
from sim.stacks.server_rows import ServerRow
from sim.topology.model import Topology

# Both by how the name of a fault begins.
_ANY_SERVER = {
    "kill": "Kubernetes restarts or replaces the pod: check that it becomes Ready, and do not delete its PVC.",
    "SIGTERM": "Kubernetes restarts a stopped pod automatically.",
    "power loss": "Each server recovers from its log when it starts: give it time, do not kill it again, and do not"
    " delete its volume or lock files. Writes that got no answer may or may not be stored.",
    "pause": "A hung pod does more harm than a stopped one: if it does not respond, delete it.",
    "partition": "Find the network fault first (NetworkPolicies, nodes, links).",
    "packet loss": "Look for the failing link; TCP hides loss as latency.",
    "zone loss": "The databases are pinned to the zone and cannot be rescheduled. Restore the zone, or its"
    " databases from backup elsewhere.",
    "drain": "If a drain hangs, a PodDisruptionBudget is blocking eviction (C18): add replicas, do not force it.",
    "CPU squeeze": "Check CPU throttling before you add nodes: raise the limit.",
    "memory squeeze": "An OOMKilled container restarts; find what used the memory before you raise the limit.",
    "crash loop": "Read the log of the previous container: kubectl logs --previous. Rolling back is quicker.",
    "restart": "Nothing to do once it is ready again.",
}
_BROKER = {
    "kill": "Check that the node rejoins its cluster.",
    "SIGTERM": "Before you stop a node, check that it is not quorum critical.",
    "partition": "With quorum queues the majority continues; do not restart it. Auto-heal restarts the losers when the"
    " partition ends (C9).",
    "power loss": "Start all nodes together, since each waits for its peers. Use rabbitmqctl force_boot only if one is"
    " gone for good: it may lack confirmed messages.",
    "majorities": "As for a partition; without a majority nothing is confirmed until the network works again.",
    "latency": "Slow links cause elections: raise the clients' timeouts, do not move data.",
    "bandwidth": "Find what uses the bandwidth; publishers with confirms slow down by themselves.",
    "rolling": "Restart one node at a time, once the last one is ready and none is quorum critical.",
    "disk full": "Publishers are blocked until there is disk space: enlarge the volume or consume stored messages.",
}
_CLIENTS = (
    "Publishers must keep unconfirmed messages and send them again; consumers must drop duplicates by message id."
)
_ALERT_OF_KIND = {
    "mysql": "DatabaseConnectionFailure",
    "redis": "DependencyFailure",
    **dict.fromkeys(("rabbitmq", "object-store", "service", "gateway"), "ServerDown"),
}


def advice(
    seen: Sequence[Observation], servers: Sequence[ServerRow], topology: Topology
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Sentences and commands. A drill that strikes no server, as one that kills a consumer, is about the broker."""
    faults = only(seen, FAULT)
    targets = {name for fault in faults for name in fault.target.split(",")}
    struck = [server for server in servers if server.name in targets]
    others = [server for server in struck if server.kind != "rabbitmq"]
    about_broker = not struck or len(others) < len(struck)
    lines = [
        text
        for fault in faults
        for table in ((_ANY_SERVER, _BROKER) if about_broker else (_ANY_SERVER,))
        for beginning, text in table.items()
        if str(fault.detail.get("name", "")).lower().startswith(beginning.lower())
    ]
    lines += _alerts(struck, topology)
    commands = [f"{_kubectl(server.namespace, topology)} get pods -o wide" for server in others]
    commands += [
        f"{_kubectl(server.namespace, topology)} logs deployment/{server.app} --previous"
        for server in others
        if server.kind in KINDS and KINDS[server.kind].workload == "Deployment"
    ]
    if about_broker:
        lines.append(_CLIENTS)
        commands += _broker_commands(topology, targets)
    lines.append("Healthy: every pod is Running with all its containers READY, and RESTARTS does not grow.")
    if about_broker:
        lines.append(
            f"Healthy: cluster_status lists {topology.broker.replicas} running nodes, no alarm and no partition, and"
            " the quorum check exits with 0. While a node is down, that check fails on the others: stop none of them."
        )
    return tuple(dict.fromkeys(lines)), tuple(dict.fromkeys(commands))


def _alerts(struck: Sequence[ServerRow], topology: Topology) -> Iterator[str]:
    rules = {rule.name: rule for rule in topology.monitoring.prometheus.rules}
    for server in struck:
        if rule := rules.get(_ALERT_OF_KIND.get(server.kind, "")):
            yield f"The alert {rule.name} fires once {server.app} has been down for {rule.for_s:g} s."
        else:
            yield f"sim knows of no alert that fires while {server.app} is down."


def _kubectl(namespace: str, topology: Topology) -> str:
    """The drill has run in the namespace of its own environment."""
    is_of_an_environment = any(one.namespace == namespace for one in topology.environments.values())
    production = topology.environments.get("production")
    return f"kubectl -n {production.namespace if production and is_of_an_environment else namespace}"


def _broker_commands(topology: Topology, struck: Collection[str]) -> tuple[str, ...]:
    """They ask a node that has survived. If none has, the first is as good as any."""
    broker = topology.broker
    nodes = [f"{broker.name}-server-{number}" for number in range(broker.replicas)]
    node = next((node for node in nodes if node not in struck), nodes[0])
    kubectl = _kubectl(broker.namespace, topology)
    return (
        f"{kubectl} get pods -o wide",
        f"{kubectl} exec {node} -- rabbitmq-diagnostics cluster_status",
        f"{kubectl} exec {node} -- rabbitmq-queues check_if_node_is_quorum_critical",
    )
