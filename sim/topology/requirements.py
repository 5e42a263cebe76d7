"""Requirements of a scenario beyond server kinds: certain services, a number of broker nodes, a bucket."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.not_checked import NotChecked
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import keeps_binary_log


@dataclass(frozen=True, slots=True)
class Requirement:
    """``what`` completes the sentence "the topology lacks …". ``is_met_in`` checks one of its environments.

    ``not_checked``: why a run may pass where it is not met; None if it may not, and then ``remedy`` says what to do.
    ``key``: its place in a topology, if that is a service.
    """

    what: str
    is_met: Callable[[Topology], bool] = lambda _: True
    is_met_in: Callable[[Topology, EnvironmentName], bool] = lambda *_: True
    not_checked: NotChecked | None = NotChecked.NOT_IN_TOPOLOGY
    remedy: str = ""
    key: str = ""


def services(*keys: str) -> tuple[Requirement, ...]:
    """Each of these services, by its key in the topology."""
    return tuple(map(_service, keys))


def _service(key: str) -> Requirement:
    return Requirement(f"service {key}", lambda topology: key in topology.services, key=f"services.{key}")


def broker_nodes(least: int) -> Requirement:
    return Requirement(f"{least} broker nodes", lambda topology: topology.broker.replicas >= least)


def databases(least: int) -> Requirement:
    return Requirement(f"{least} databases", lambda topology: len(topology.databases) >= least)


def read_replica() -> Requirement:
    """Of the planned InnoDB cluster."""

    def is_met(topology: Topology) -> bool:
        cluster = topology.database_server.cluster
        return cluster is not None and cluster.read_replicas > 0

    return Requirement("read replica (databaseServer.cluster.readReplicas)", is_met)


def bucket(policy: str) -> Requirement:
    """A bucket with that policy, ``public-read`` or ``private``."""
    return Requirement(
        f"{policy} bucket", lambda topology: any(found.policy == policy for found in topology.object_store.buckets)
    )


def own_bucket(service: str) -> Requirement:
    """The bucket in which the service stores files."""

    def is_met(topology: Topology) -> bool:
        return service in topology.services and topology.services[service].bucket is not None

    return Requirement(f"bucket of {service}", is_met, key=f"services.{service}")


def uses_cache(service: str) -> Requirement:
    """The service's own Redis user."""

    def is_met(topology: Topology) -> bool:
        return service in topology.services and bool(topology.services[service].cache_use)

    return Requirement(f"cache of {service}", is_met, key=f"services.{service}")


def replicated_shards(least: int) -> Requirement:
    """A planned Redis cluster with so many masters, and a replica for each of its masters."""

    def is_met(topology: Topology) -> bool:
        cache = topology.cache
        return cache is not None and least <= (cache.planned_masters or 0) <= (cache.planned_replicas or 0)

    return Requirement(f"{least} Redis masters with a replica each (cache.plannedMasters, plannedReplicas)", is_met)


def alert(name: str, metric: str = "") -> Requirement:
    """An alerting rule of that name whose expression uses this metric."""
    return Requirement(
        f"alert {name}{f' on {metric}' if metric else ''}",
        lambda topology: any(
            rule.name == name and metric in rule.expr for rule in topology.monitoring.prometheus.rules
        ),
    )


def disruption_budget() -> Requirement:
    return Requirement("PodDisruptionBudget", lambda topology: bool(topology.disruption_budgets))


def persistent_volumes() -> Requirement:
    return Requirement(
        "persistent volumes in this environment (--env staging has them)",
        is_met_in=lambda topology, name: topology.environments[name].storage == "persistentVolume",
    )


def binary_log() -> Requirement:
    """Databases that keep a binary log, because the environment promises recovery to a point in time."""
    return Requirement("a binary log in this environment (--env production keeps one)", is_met_in=keeps_binary_log)
