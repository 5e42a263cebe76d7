"""Whether manifests are the documented platform, or a part of it, when nobody has said so."""

from __future__ import annotations

from collections.abc import Sequence

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.topology.outline import Outline
from sim.verify.checks.documented.name_words import words_of


def resembles(inventory: Inventory, outline: Outline) -> bool:
    """Whether the manifests are the documented platform, or a part of it.

    Many shops have an ``api-gateway`` and an ``orders-service``, so a few common names do not make it one.
    """
    return _is_a_part(inventory, outline) or _names_most(inventory.workloads, outline)


def _is_a_part(inventory: Inventory, outline: Outline) -> bool:
    """Whether its programs have documented names: half of them in a documented namespace, or else all of several."""
    programs = _programs(inventory)
    names = {outline.gateway, *outline.services.values()}
    matching = sum(program.name in names for program in programs)
    if any(workload.namespace in outline.namespaces for workload in inventory.workloads):
        return 2 * matching >= len(programs)
    return len(programs) > 1 and matching == len(programs)


def has_most_services(inventory: Inventory, outline: Outline) -> bool:
    return _names_most(_programs(inventory), outline)


def _programs(inventory: Inventory) -> list[Workload]:
    servers = {server.workload.id for server in inventory.servers}
    return [
        workload for workload in inventory.workloads if workload.id not in servers and not workload.runs_to_completion
    ]


def _names_most(workloads: Sequence[Workload], outline: Outline) -> bool:
    """Whether their names have the words of more than half of the topology's services."""
    words = {word for workload in workloads for word in words_of(workload.name)}
    return 2 * sum(words_of(key) <= words for key in outline.services) > len(outline.services)
