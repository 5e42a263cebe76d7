"""Cuts and restores the power of a cluster's nodes. The agent acts on the annotation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.backends.kubernetes import naming
from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.resources import NODES, Object
from sim.errors import BadInput
from sim.topology.problems import suggest


def set_power(api: KubernetesApi, node: str, *, on: bool) -> None:
    api.patch(NODES, "", node, {"metadata": {"annotations": {naming.POWER: None if on else naming.OFF}}})


def is_off(node: Object | None) -> bool:
    return node is not None and node["metadata"].get("annotations", {}).get(naming.POWER) == naming.OFF


def chosen_nodes(nodes: Mapping[str, str], names: Sequence[str], zone: str | None) -> list[str]:
    """The named ones or the zone's, of ``nodes`` (name → zone). Raises BadInput."""
    if bool(names) == (zone is not None):
        raise BadInput("Name either nodes or a zone.", next_step="sim cluster power node-1 off, or --zone a off")
    for name in names:
        if name not in nodes:
            raise BadInput(f"The cluster has no node {name!r}{suggest(name, nodes)}")
    if zone is not None and zone not in nodes.values():
        raise BadInput(f"The cluster has no zone {zone!r}{suggest(zone, dict.fromkeys(nodes.values()))}")
    return [name for name, its_zone in nodes.items() if name in names or its_zone == zone]
