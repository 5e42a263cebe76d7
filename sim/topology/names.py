"""Names that follow from the topology: pods of a Deployment, DNS names of Services. Pure functions."""

from __future__ import annotations

from sim.errors import BadInput
from sim.support.problems import suggest
from sim.topology.model import Cache, EnvironmentName, Topology


def database_server_names(topology: Topology) -> tuple[str, ...]:
    """The MySQL servers, in the file's order: ``auth-service-mysql`` and ten more."""
    return tuple(database.deployment for database in topology.databases.values())


def broker_node_names(topology: Topology) -> tuple[str, ...]:
    """The RabbitMQ pods, as the cluster operator names them: ``rabbitmq-cluster-server-0`` and so on."""
    return _pods(f"{topology.broker.name}-server", topology.broker.replicas)


def prometheus_names(topology: Topology) -> tuple[str, ...]:
    return _pods(topology.monitoring.prometheus.name, topology.monitoring.prometheus.replicas)


def alertmanager_names(topology: Topology) -> tuple[str, ...]:
    return _pods(topology.monitoring.alertmanager.name, topology.monitoring.alertmanager.replicas)


def cache_names(topology: Topology) -> tuple[str, ...]:
    """The cache's name, or nothing without a cache."""
    return (topology.cache.name,) if topology.cache else ()


def cache_of(topology: Topology) -> Cache:
    """The cache, for callers that know there is one. Raises KeyError when the topology has none."""
    if topology.cache is None:
        raise KeyError(f"the topology {topology.name} has no cache")
    return topology.cache


def chosen_environment(topology: Topology, given: str = "", usual: str = "development") -> EnvironmentName:
    """``given``; if empty, ``usual`` or, if the file lacks that, its first environment. Raises BadInput if unknown."""
    known = topology.environments
    if not given:
        return usual if usual in known else next(iter(known))
    if given not in known:
        raise BadInput(f"The topology has no environment {given!r}{suggest(given, known)}.")
    return given


def pod_names(deployment: str, replicas: int) -> tuple[str, ...]:
    """The server names of a Deployment's pods: the Deployment's name for a single pod, numbered names for several."""
    return (deployment,) if replicas == 1 else _pods(deployment, replicas)


def deployment_names(topology: Topology) -> tuple[str, ...]:
    """The Deployments of the gateway and every service."""
    return (topology.gateway.name, *(service.name for service in topology.services.values()))


def server_names(topology: Topology, environment: EnvironmentName = "development") -> tuple[str, ...]:
    """Every server that sim starts for this topology. Names must be unique, because each is a container's name."""
    monitoring = topology.monitoring
    replicas = topology.environments[environment].replicas
    return (
        *(pod for deployment in deployment_names(topology) for pod in pod_names(deployment, replicas)),
        *database_server_names(topology),
        *broker_node_names(topology),
        topology.object_store.name,
        *cache_names(topology),
        *prometheus_names(topology),
        *alertmanager_names(topology),
        monitoring.node_exporter.name,
        monitoring.mysql_exporter.name,
        *(server.name for server in topology.servers.values()),
    )


def service_fqdn(name: str, namespace: str, cluster_domain: str) -> str:
    """The fully qualified name of a Kubernetes Service: ``redis.e-commerce-dev.svc.cluster.local``."""
    return f"{name}.{namespace}.svc.{cluster_domain}"


def main_namespace(topology: Topology, environment: EnvironmentName) -> str:
    """The namespace of the gateway, the services, their databases and the cache in ``environment`` (section 4)."""
    return topology.environments[environment].namespace


def base_namespace(topology: Topology) -> str:
    """The main namespace as the document's manifests name it, before an environment renames it."""
    return next(namespace.name for namespace in topology.namespaces if namespace.role == "main")


def keeps_binary_log(topology: Topology, environment: EnvironmentName) -> bool:
    """Whether the databases keep a binary log for recovery to a point in time, whatever their arguments say (C6)."""
    backups = topology.backups
    return backups is not None and backups.binary_log and environment in backups.environments


def _pods(prefix: str, replicas: int) -> tuple[str, ...]:
    return tuple(f"{prefix}-{index}" for index in range(replicas))
