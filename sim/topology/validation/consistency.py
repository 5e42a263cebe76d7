"""Checks numbers that must match: ports of a server, scrape ports, alert routes, resource requests and limits."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from sim.support.problems import Path, shown
from sim.support.quantities import format_cpu, format_memory
from sim.topology.fields import Resources
from sim.topology.model import Topology
from sim.topology.promql import expression_problem
from sim.topology.validation.findings import TopologyFinding, duplicates

_FAIL2BAN = "fail2ban"
MIN_LIMIT_BYTES = 6 * 2**20  # container engines refuse a lower memory limit


def port_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """Each port number of a server has only one purpose."""
    broker, store, gateway = topology.broker, topology.object_store, topology.gateway
    servers: tuple[tuple[str, Mapping[str, int]], ...] = (
        ("gateway", {"httpPort": gateway.http_port, "metricsPort": gateway.metrics_port}),
        (
            "broker",
            {
                "amqpPort": broker.amqp_port,
                "managementPort": broker.management_port,
                "metricsPort": broker.metrics_port,
                "distributionPort": broker.distribution_port,
                "epmdPort": broker.epmd_port,
            },
        ),
        ("objectStore", {"apiPort": store.api_port, "consolePort": store.console_port}),
    )
    for server, ports in servers:
        yield from duplicates("port", ((port, (server, key)) for key, port in ports.items()))
    for kind, other in topology.servers.items():
        if not other.port and kind != _FAIL2BAN:
            yield TopologyFinding(("servers", kind), "expected a 'port', on which it listens", at_key=True)


def argument_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """A ``--port`` argument must match the server's port in the topology."""
    servers: list[tuple[str, int, Sequence[str]]] = [
        ("databaseServer", topology.database_server.port, topology.database_server.args)
    ]
    if topology.cache:
        servers.append(("cache", topology.cache.port, topology.cache.args))
    for server, port, args in servers:
        for index, arg in enumerate(args):
            name, _, given = arg.partition("=")
            at = index
            if name == "--port" and not given and index + 1 < len(args):
                at, given = index + 1, args[index + 1]
            if name == "--port" and given != str(port):
                yield TopologyFinding(
                    (server, "args", at), f"expected {port}, to match {server}.port, found {shown(given)}"
                )


def scrape_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """A scrape job's port must be one on which its targets serve metrics."""
    monitoring = topology.monitoring
    serving: dict[str, set[int]] = {
        "microservices": {topology.gateway.metrics_port, *(s.metrics_port for s in topology.services.values())},
        "broker": {topology.broker.metrics_port},
        "databases": {monitoring.mysql_exporter.port},
        "object-store": {topology.object_store.api_port},
        "node": {monitoring.node_exporter.port},
        "prometheus": {monitoring.prometheus.port},
        "alertmanager": {monitoring.alertmanager.port},
    }
    if monitoring.kube_state_metrics:
        serving["kube-state-metrics"] = {monitoring.kube_state_metrics.port}
    jobs = monitoring.prometheus.scrape_jobs
    root: Path = ("monitoring", "prometheus", "scrapeJobs")
    yield from duplicates("job", ((job.name, (*root, index, "name")) for index, job in enumerate(jobs)))
    for index, job in enumerate(jobs):
        ports = serving.get(job.target)
        if ports is not None and job.port not in ports:
            known = " or ".join(str(port) for port in sorted(ports))
            message = f"expected {known}, where target '{job.target}' serves metrics, found {job.port}"
            yield TopologyFinding((*root, index, "port"), message)
        if job.interval_s <= 0:
            yield TopologyFinding((*root, index, "interval"), "expected a duration above 0s")


def ingress_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """An ingress controller needs to be told what it serves."""
    if topology.ingress is None and "traefik" in topology.servers:
        message = "expected an 'ingress' in this topology, which says what it serves: add that, or remove this, too"
        yield TopologyFinding(("servers", "traefik"), message, at_key=True)
    yield from _ban_findings(topology)


def _ban_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """Fail2Ban shares the ingress controller's pod, and needs to be told whom to ban."""
    bans = topology.ingress.bans if topology.ingress else ()
    yield from duplicates("ban", ((ban.name, ("ingress", "bans", index, "name")) for index, ban in enumerate(bans)))
    if _FAIL2BAN not in topology.servers:
        return
    if "traefik" not in topology.servers:
        message = "expected 'traefik' among the servers, whose pod it shares: add that, or remove this, too"
        yield TopologyFinding(("servers", _FAIL2BAN), message, at_key=True)
    elif topology.ingress is not None and not bans:
        message = "expected 'bans' in 'ingress', which say whom it bans: add them, or remove this"
        yield TopologyFinding(("servers", _FAIL2BAN), message, at_key=True)


def log_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """A log agent needs a place for what it collects."""
    if topology.cache is None and "log-agent" in topology.servers:
        message = "expected a 'cache' in this topology, which keeps the logs: add that, or remove this, too"
        yield TopologyFinding(("servers", "log-agent"), message, at_key=True)


def alert_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """Each severity must have exactly one route, and each rule's severity a route."""
    rules, routes = topology.monitoring.prometheus.rules, topology.monitoring.alertmanager.routes
    rule_root: Path = ("monitoring", "prometheus", "rules")
    route_root: Path = ("monitoring", "alertmanager", "routes")
    yield from duplicates("rule", ((rule.name, (*rule_root, i, "name")) for i, rule in enumerate(rules)))
    yield from duplicates(
        "severity", ((route.severity, (*route_root, i, "severity")) for i, route in enumerate(routes))
    )
    yield from duplicates(
        "receiver", ((route.receiver, (*route_root, i, "receiver")) for i, route in enumerate(routes))
    )
    routed = {route.severity for route in routes}
    for index, rule in enumerate(rules):
        problem = expression_problem(rule.expr)
        if problem:
            yield TopologyFinding((*rule_root, index, "expr"), f"{rule.name}: {problem}: {shown(rule.expr)}")
        if rule.severity not in routed:
            message = (
                f"expected a severity that has a route, found {shown(rule.severity)}: no receiver would be notified"
            )
            yield TopologyFinding((*rule_root, index, "severity"), message)


def resource_findings(topology: Topology) -> Iterator[TopologyFinding]:
    """Requests must not exceed limits: Kubernetes refuses such a container."""
    monitoring, grafana, vault = topology.monitoring, topology.observability.grafana, topology.security.vault
    holders: tuple[tuple[Path, Resources], ...] = (
        (("databaseServer",), topology.database_server.resources),
        (("broker",), topology.broker.resources),
        (("objectStore",), topology.object_store.resources),
        (("monitoring", "prometheus"), monitoring.prometheus.resources),
        (("monitoring", "alertmanager"), monitoring.alertmanager.resources),
        (("monitoring", "nodeExporter"), monitoring.node_exporter.resources),
        (("monitoring", "mysqlExporter"), monitoring.mysql_exporter.resources),
        *(((("monitoring", "kubeStateMetrics"), state.resources),) if (state := monitoring.kube_state_metrics) else ()),
        *((("servers", kind), server.resources) for kind, server in topology.servers.items()),
        *(((("cache",), topology.cache.resources),) if topology.cache else ()),
        *(((("observability", "grafana"), grafana.resources),) if grafana else ()),
        *(((("security", "externalSecrets", "vault"), vault.resources),) if vault else ()),
    )
    limits = [((*path, "resources"), resources.limits) for path, resources in holders]
    limits += [(("environments", name), found.limits) for name, found in topology.environments.items()]
    for path, limit_list in limits:
        if limit_list.memory_bytes and limit_list.memory_bytes < MIN_LIMIT_BYTES:
            small = f"{limit_list.memory_bytes} bytes"
            message = (
                f"expected at least {format_memory(MIN_LIMIT_BYTES)}, found {small}; write the unit, such as 512Mi"
            )
            yield TopologyFinding((*path, "limits", "memory"), message)
    for path, resources in holders:
        asked, allowed = resources.requests, resources.limits
        if asked.memory_bytes and allowed.memory_bytes and asked.memory_bytes > allowed.memory_bytes:
            limit, found = format_memory(allowed.memory_bytes), format_memory(asked.memory_bytes)
            yield TopologyFinding(
                (*path, "resources", "requests", "memory"), f"expected at most the limit {limit}, found {found}"
            )
        if asked.cpu_cores and allowed.cpu_cores and asked.cpu_cores > allowed.cpu_cores:
            limit, found = format_cpu(allowed.cpu_cores), format_cpu(asked.cpu_cores)
            yield TopologyFinding(
                (*path, "resources", "requests", "cpu"), f"expected at most the limit {limit}, found {found}"
            )
