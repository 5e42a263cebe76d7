"""The document's values as tables by server name: the expected side of every comparison.

They are computed from the topology alone, never from a plan: how the rig set up a stack does not prove how it should
be.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeVar

from sim.scenario import Evidence
from sim.topology.model import Database, Resources
from sim.topology.names import (
    alertmanager_names,
    broker_node_names,
    cache_names,
    deployment_names,
    pod_names,
    prometheus_names,
)
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

_T = TypeVar("_T")


def databases(evidence: Evidence) -> Mapping[str, Database]:
    return {database.deployment: database for database in evidence.topology.databases.values()}


def on_databases(evidence: Evidence, value: _T) -> Mapping[str, _T]:
    """The same value for each of the databases."""
    return dict.fromkeys(databases(evidence), value)


def broker_nodes(evidence: Evidence) -> tuple[str, ...]:
    return broker_node_names(evidence.topology)


def on_brokers(evidence: Evidence, value: _T) -> Mapping[str, _T]:
    return dict.fromkeys(broker_nodes(evidence), value)


def prometheuses(evidence: Evidence) -> tuple[str, ...]:
    return prometheus_names(evidence.topology)


def alertmanagers(evidence: Evidence) -> tuple[str, ...]:
    return alertmanager_names(evidence.topology)


def on_cache(evidence: Evidence, value: _T) -> Mapping[str, _T]:
    return dict.fromkeys(cache_names(evidence.topology), value)


def on_object_store(evidence: Evidence, value: _T) -> Mapping[str, _T]:
    return {evidence.topology.object_store.name: value}


def main_namespace(evidence: Evidence) -> str:
    """The environment's own namespace."""
    environment = next(e for name, e in evidence.topology.environments.items() if name == evidence.environment)
    return environment.namespace


def kinds(evidence: Evidence) -> Mapping[str, str]:
    """Every documented server that runs in this environment, by name, with its kind."""
    topology = evidence.topology
    monitoring = topology.monitoring
    return {
        **on_databases(evidence, "mysql"),
        **on_brokers(evidence, "rabbitmq"),
        topology.object_store.name: "object-store",
        **on_cache(evidence, "redis"),
        **dict.fromkeys(prometheuses(evidence), "prometheus"),
        **dict.fromkeys(alertmanagers(evidence), "alertmanager"),
        monitoring.node_exporter.name: "node-exporter",
        monitoring.mysql_exporter.name: "mysql-exporter",
        **{server.name: kind for kind, server in topology.servers.items()},
        **{
            pod: "gateway" if deployment == topology.gateway.name else "service"
            for pod, deployment in service_pods(evidence).items()
        },
    }


def service_pods(evidence: Evidence) -> Mapping[str, str]:
    """Every documented pod of the gateway and the services, with its deployment."""
    topology = evidence.topology
    count = next(e.replicas for name, e in topology.environments.items() if name == evidence.environment)
    return {pod: deployment for deployment in deployment_names(topology) for pod in pod_names(deployment, count)}


def resources(evidence: Evidence) -> Mapping[str, Resources]:
    """Documented requests and limits by server, for those that have any."""
    topology = evidence.topology
    return {
        **on_databases(evidence, topology.database_server.resources),
        **on_brokers(evidence, topology.broker.resources),
        topology.object_store.name: topology.object_store.resources,
        **({topology.cache.name: topology.cache.resources} if topology.cache else {}),
        **dict.fromkeys(prometheuses(evidence), topology.monitoring.prometheus.resources),
    }


def documented_tag(image: ResolvedImage) -> tuple[int, ...]:
    """The version in the documented image's tag, ``mysql:8.0`` → ``(8, 0)``; empty when it pins none."""
    return _numbers(image.documented.rpartition(":")[2])


def is_documented_version(version: str, image: ResolvedImage) -> bool:
    """Whether ``version`` belongs to the documented release line: the numbers that the tag gives must match."""
    tag = documented_tag(image)
    return bool(tag) and _numbers(version)[: len(tag)] == tag


def release_line(observed: str, documented: ResolvedImage) -> str:
    """What is wrong with a server's version; empty when it belongs to the documented image's release line."""
    return "" if is_documented_version(observed, documented) else f"runs {observed}, not {documented.documented}"


def not_the_documented_image(evidence: Evidence, kind: str) -> str:
    """Why this image cannot show facts about the documented version; empty unless sim knows that it ran another."""
    image = evidence.images.get(kind)
    if image is None or image.fidelity is Fidelity.DOCUMENTED:
        return ""
    if image.fidelity is Fidelity.SAME_SOFTWARE and is_documented_version(image.version, image):
        return ""  # another build of the same version
    return f"{image.software} {image.version} ran, {image.documented} is documented"


def _numbers(version: str) -> tuple[int, ...]:
    parts: list[int] = []
    for part in version.removeprefix("v").split("-")[0].split("+")[0].split("."):
        if not part.isdigit():
            break
        parts.append(int(part))
    return tuple(parts)
