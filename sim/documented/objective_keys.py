"""The keys of ``objectives`` on the documented platform, and which one applies to what is measured."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from sim.documented.journeys.declared import journeys_of, services_under_test
from sim.support.settings.objectives import Objective
from sim.topology.model import Topology
from sim.topology.names import broker_node_names, cache_names, database_server_names, server_names
from sim.topology.plan.model import ServerKind
from sim.topology.programs import programs

CHECKOUT = "checkout"
_MEASURED_KINDS: tuple[ServerKind, ...] = ("mysql", "rabbitmq", "redis", "object-store")


def server_keys(kind: ServerKind, topology: Topology) -> tuple[str, ...]:
    """The names of the topology's servers of that kind, and then the kind. Empty if it has none."""
    names = {
        "mysql": database_server_names(topology),
        "rabbitmq": (*broker_node_names(topology), topology.broker.name),
        "redis": cache_names(topology),
        "object-store": (topology.object_store.name,),
    }[kind]
    return (*names, kind) if names else ()


def service_keys(key: str, topology: Topology) -> tuple[str, ...]:
    """The names of a service's journeys, and then its own. Raises BadInput for a wrong journey."""
    journeys = (one.journey.name for one in journeys_of(topology) if one.service == key)
    return *journeys, programs(topology)[key].name, key


def measurable_keys(topology: Topology) -> list[str]:
    """All that a scenario measures. Raises BadInput for a wrong journey."""
    keys = [CHECKOUT]
    for kind in _MEASURED_KINDS:
        keys += server_keys(kind, topology)
    served = {one.service for one in journeys_of(topology)}
    for key in services_under_test(topology):
        if key in served:
            keys += service_keys(key, topology)
    return keys


def known_keys(topology: Topology) -> list[str]:
    """All that name something in the topology. Raises BadInput for a wrong journey."""
    keys = measurable_keys(topology)
    for key, program in programs(topology).items():
        keys += [key, program.name]
    for environment in topology.environments:
        keys += server_names(topology, environment)
    return list(dict.fromkeys(keys))


def first_key(objectives: Mapping[str, Objective], keys: Iterable[str]) -> str:
    """The first of these that has an objective; empty if none has."""
    return next((key for key in keys if key in objectives), "")
