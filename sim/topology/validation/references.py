"""Checks references between parts of a topology: names that must exist, and names that must be unique.

Pure functions. Ownership and numbers are checked in modules of their own; :func:`reference_findings` runs all checks.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

from sim.support.problems import Path
from sim.topology.model import Topology
from sim.topology.names import alertmanager_names, broker_node_names, cache_names, pod_names, prometheus_names
from sim.topology.programs import host_names
from sim.topology.software import image_findings
from sim.topology.validation.consistency import (
    alert_findings,
    argument_findings,
    ingress_findings,
    log_findings,
    port_findings,
    resource_findings,
    scrape_findings,
)
from sim.topology.validation.findings import TopologyFinding, duplicates, unknown
from sim.topology.validation.ownership import bucket_findings, cache_findings, database_findings, dependency_findings
from sim.topology.validation.program_checks import program_findings

# Entries of the autoscaling table that are not services.
GATEWAY = "gateway"
OTHERS = "others"


def reference_findings(topology: Topology) -> list[TopologyFinding]:
    """All inconsistencies between the parts of ``topology``; empty if there are none."""
    checks = (
        database_findings,
        bucket_findings,
        cache_findings,
        dependency_findings,
        _namespaces,
        _environments,
        _names,
        _broker,
        _rows,
        _policies,
        port_findings,
        argument_findings,
        scrape_findings,
        ingress_findings,
        log_findings,
        alert_findings,
        resource_findings,
        image_findings,
        program_findings,
    )
    return list(chain.from_iterable(check(topology) for check in checks))


def _namespaces(topology: Topology) -> Iterator[TopologyFinding]:
    names = {namespace.name for namespace in topology.namespaces}
    named: tuple[tuple[Path, str], ...] = (
        (("broker", "namespace"), topology.broker.namespace),
        (("objectStore", "namespace"), topology.object_store.namespace),
        (("monitoring", "namespace"), topology.monitoring.namespace),
        *(((("ingress", "namespace"), topology.ingress.namespace),) if topology.ingress else ()),
    )
    for path, name in named:
        if name not in names:
            yield unknown(path, "namespace", name, sorted(names))
    entries = list(enumerate(topology.namespaces))
    yield from duplicates("namespace", ((n.name, ("namespaces", i, "name")) for i, n in entries))
    yield from duplicates("role", ((n.role, ("namespaces", i, "role")) for i, n in entries))
    if not any(namespace.role == "main" for namespace in topology.namespaces):
        yield TopologyFinding(("namespaces",), "expected one namespace with the role 'main', found none", at_key=True)


def _environments(topology: Topology) -> Iterator[TopologyFinding]:
    for path, named in _named_environments(topology):
        if named not in topology.environments:
            yield unknown(path, "environment", named, topology.environments)
    taken: list[tuple[str, Path]] = [
        (namespace.name, ("namespaces", index, "name"))
        for index, namespace in enumerate(topology.namespaces)
        if namespace.role != "main"
    ]
    own: list[tuple[str, Path]] = [
        (environment.namespace, ("environments", name, "namespace"))
        for name, environment in topology.environments.items()
    ]
    yield from duplicates("namespace", [*taken, *own])


def _named_environments(topology: Topology) -> Iterator[tuple[Path, str]]:
    """All references to environments in the rest of the file."""
    access = topology.security.access_control
    for index, role in enumerate(access.roles if access else ()):
        root: Path = ("security", "accessControl", "roles", index, "environments")
        yield from (((*root, i), name) for i, name in enumerate(role.environments))
    if topology.backups:
        yield from ((("backups", "environments", i), name) for i, name in enumerate(topology.backups.environments))
    if topology.kustomize:
        yield from ((("kustomize", "overlays", name), name) for name in topology.kustomize.overlays)
    yield from ((("gitops", i, "environment"), sync.environment) for i, sync in enumerate(topology.gitops))


def _names(topology: Topology) -> Iterator[TopologyFinding]:
    """Names of servers, Deployments and pods must all be unique, because each is used as a container's name."""
    monitoring, observability = topology.monitoring, topology.observability
    most = max((environment.replicas for environment in topology.environments.values()), default=1)
    claims: list[tuple[str, Path]] = [(n, ("gateway", "name")) for n in _deployed(topology.gateway.name, most)]
    claims += [(n, ("services", key, "name")) for key, s in topology.services.items() for n in _deployed(s.name, most)]
    claims += [(d.deployment, ("databases", name, "deployment")) for name, d in topology.databases.items()]
    claims += [(name, ("broker", "name")) for name in (topology.broker.name, *broker_node_names(topology))]
    claims += [(topology.object_store.name, ("objectStore", "name"))]
    claims += [(name, ("cache", "name")) for name in cache_names(topology)]
    prometheus, alertmanager = monitoring.prometheus.name, monitoring.alertmanager.name
    claims += [(n, ("monitoring", "prometheus", "name")) for n in (prometheus, *prometheus_names(topology))]
    claims += [(n, ("monitoring", "alertmanager", "name")) for n in (alertmanager, *alertmanager_names(topology))]
    claims += [
        (monitoring.node_exporter.name, ("monitoring", "nodeExporter", "name")),
        (monitoring.mysql_exporter.name, ("monitoring", "mysqlExporter", "name")),
        *((server.name, ("servers", kind, "name")) for kind, server in topology.servers.items()),
    ]
    if monitoring.kube_state_metrics:
        claims.append((monitoring.kube_state_metrics.name, ("monitoring", "kubeStateMetrics", "name")))
    if topology.security.vault:
        claims.append((topology.security.vault.name, ("security", "externalSecrets", "vault", "name")))
    watching = {  # by the kind of server that runs in its place
        "grafana": ("grafana", observability.grafana),
        "jaeger": ("jaeger", observability.jaeger),
        "log-agent": ("fluentBit", observability.fluentbit),
    }
    claims += [
        (part.name, ("observability", key, "name"))
        for kind, (key, part) in watching.items()
        if part is not None and kind not in topology.servers
    ]
    more = host_names(topology)
    owners = {name: path[:-1] for name, path in claims}
    aliases = [(alias, (*owners[app], "hostNames", i)) for app, names in more.items() for i, alias in enumerate(names)]
    yield from duplicates("name", [*claims, *aliases])
    servers = [name for name, _ in claims]
    if observability.fluentbit and observability.fluentbit.sink not in servers:
        yield unknown(("observability", "fluentBit", "sink"), "server", observability.fluentbit.sink, servers)
    for reserved in (GATEWAY, OTHERS):
        if reserved in topology.services:
            message = f"'{reserved}' means something else in the autoscaling table: expected another name"
            yield TopologyFinding(("services", reserved), message, at_key=True)


def _deployed(name: str, replicas: int) -> tuple[str, ...]:
    """The names of a Deployment and its pods."""
    return tuple(dict.fromkeys((name, *pod_names(name, replicas))))


def _broker(topology: Topology) -> Iterator[TopologyFinding]:
    broker = topology.broker
    claims: list[tuple[str, Path]] = [
        (exchange.name, ("broker", "exchanges", index, "name")) for index, exchange in enumerate(broker.exchanges)
    ]
    yield from duplicates("exchange", [*claims, (broker.dead_letter_exchange, ("broker", "deadLetterExchange"))])
    yield from duplicates("plugin", ((plugin, ("broker", "plugins", i)) for i, plugin in enumerate(broker.plugins)))


def _rows(topology: Topology) -> Iterator[TopologyFinding]:
    """Each entry in tables about services and environments must refer to an existing one, at most once."""
    scalable = (GATEWAY, OTHERS, *topology.services)
    for index, row in enumerate(topology.autoscaling):
        if row.service not in scalable:
            yield unknown(("autoscaling", index, "service"), "service", row.service, scalable)
        if row.max_replicas < row.min_replicas:
            message = f"expected at least minReplicas ({row.min_replicas}), found {row.max_replicas}"
            yield TopologyFinding(("autoscaling", index, "maxReplicas"), message)
    protected = (GATEWAY, *topology.services)
    for index, budget in enumerate(topology.disruption_budgets):
        if budget.service not in protected:
            yield unknown(("disruptionBudgets", index, "service"), "service", budget.service, protected)
    rows = enumerate(topology.autoscaling)
    yield from duplicates("service", ((row.service, ("autoscaling", i, "service")) for i, row in rows))
    budgets = enumerate(topology.disruption_budgets)
    yield from duplicates("service", ((row.service, ("disruptionBudgets", i, "service")) for i, row in budgets))
    yield from duplicates(
        "environment", ((s.environment, ("gitops", i, "environment")) for i, s in enumerate(topology.gitops))
    )
    yield from duplicates("id", ((c.id, ("contradictions", i, "id")) for i, c in enumerate(topology.contradictions)))
    yield from duplicates("name", ((n.name, ("notSimulated", i, "name")) for i, n in enumerate(topology.not_simulated)))


def _policies(topology: Topology) -> Iterator[TopologyFinding]:
    known = [contradiction.id for contradiction in topology.contradictions]
    rules = topology.security.network_policies.rules
    root: Path = ("security", "networkPolicies", "rules")
    for index, rule in enumerate(rules):
        # A file without contradictions may keep references to those of the file it was copied from.
        if known and rule.resolves is not None and rule.resolves not in known:
            yield unknown((*root, index, "resolves"), "contradiction", rule.resolves, known)
    yield from duplicates("rule", ((rule.name, (*root, index, "name")) for index, rule in enumerate(rules)))
    roles = topology.security.access_control.roles if topology.security.access_control else ()
    yield from duplicates(
        "role", ((r.name, ("security", "accessControl", "roles", i, "name")) for i, r in enumerate(roles))
    )
