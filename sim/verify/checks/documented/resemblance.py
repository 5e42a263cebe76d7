"""Whether manifests are the documented platform, or a part of it, when nobody has said so."""

from __future__ import annotations

from collections.abc import Sequence

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.topology.model import Topology
from sim.verify.checks.documented.pairs import words_of


def resembles(inventory: Inventory, topology: Topology) -> bool:
    """Many shops have an ``api-gateway`` and an ``orders-service``, so a few common names do not make it one."""
    programs, namespaces = _programs(inventory), {each.namespace for each in topology.environments.values()}
    names = {topology.gateway.name, *(each.name for each in topology.services.values())}
    same = sum(each.name in names for each in programs)
    is_there = any(each.namespace in namespaces for each in inventory.workloads)
    is_a_part = (is_there and 2 * same >= len(programs)) or 1 < same == len(programs)
    return is_a_part or _names_most(inventory.workloads, topology)


def has_most_services(inventory: Inventory, topology: Topology) -> bool:
    return _names_most(_programs(inventory), topology)


def _programs(inventory: Inventory) -> list[Workload]:
    servers = {each.workload.id for each in inventory.servers}
    return [each for each in inventory.workloads if each.id not in servers and not each.runs_to_completion]


def _names_most(workloads: Sequence[Workload], topology: Topology) -> bool:
    words = {word for each in workloads for word in words_of(each.name)}
    return 2 * sum(words_of(key) <= words for key in topology.services) > len(topology.services)
