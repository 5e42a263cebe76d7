"""Cuts and restores the power of a cluster's nodes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from http import HTTPStatus

from docker.errors import APIError, DockerException

from sim.cluster.nodes.containers import Nodes
from sim.cluster.resources import NODES, Object
from sim.cluster.running import RunningCluster
from sim.engine.connection import connect, engine_message
from sim.errors import BadInput, RigError
from sim.support.problems import suggest

_POWER, _OFF = "sim.local/power", "off"
"""An annotation of a Node that was switched off on purpose: ``sim cluster up`` leaves it so."""


def set_power(running: RunningCluster, node: str, *, on: bool) -> None:
    """Off is SIGKILL for the node with all its pods. Raises SimError."""
    running.api.patch(NODES, "", node, {"metadata": {"annotations": {_POWER: None if on else _OFF}}})
    client = connect()
    try:
        (client.api.start if on else client.api.kill)(Nodes(client, running.cluster).container(node))
    except (DockerException, OSError) as error:
        if not (isinstance(error, APIError) and error.status_code == HTTPStatus.CONFLICT):  # off already
            what = f"{node} could not be switched {'on' if on else 'off'}."
            raise RigError(what, evidence=engine_message(error), next_step="sim cluster status") from error


def is_off(node: Object | None) -> bool:
    return node is not None and node["metadata"].get("annotations", {}).get(_POWER) == _OFF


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
