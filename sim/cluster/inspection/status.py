"""The state of a cluster's parts right now."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.cluster.agent_process import agent_log, agent_unready
from sim.cluster.cluster import Cluster
from sim.cluster.control_plane.containers import ControlPlane
from sim.cluster.control_plane.programs import API_SERVER
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.operators.real.installing import installed_operators
from sim.cluster.resources import NODES, PODS, name_of
from sim.cluster.running import RunningCluster
from sim.engine.connection import no_answer
from sim.errors import Refused, Unreachable
from sim.stacks.saved import cluster_state

if TYPE_CHECKING:
    import docker

AGENT = "agent"


@dataclass(frozen=True, slots=True)
class NodeStatus:
    name: str
    zone: str
    ready: bool
    pods: int


@dataclass(frozen=True, slots=True)
class ClusterStatus:
    """The state of a cluster's parts.

    ``state``: ready or degraded. ``version`` and ``nodes`` are empty when the API server does not answer.
    """

    cluster: str
    state: str
    version: str
    server: str
    kubeconfig: str
    programs: Mapping[str, str]
    agent_pid: int | None
    agent_log: str
    nodes: tuple[NodeStatus, ...]
    operators: Mapping[str, str]
    """The real ones → ready or not ready. ``state`` does not depend on them."""


def program_states(client: docker.DockerClient, cluster: Cluster) -> dict[str, str]:
    """The control plane's programs and the agent → its state, such as running or exited."""
    try:
        states = ControlPlane(client, cluster).states()
    except OSError as error:  # the engine's API errors are OSErrors, too
        raise no_answer(error) from error
    if cluster_state.agent_pid(cluster.id) is None:
        return states | {AGENT: "exited"}
    return states | {AGENT: "starting" if agent_unready(cluster) else "running"}


def cluster_status(client: docker.DockerClient, running: RunningCluster) -> ClusterStatus:
    cluster, api = running.cluster, running.api
    programs = program_states(client, cluster)
    version, operators = "", {}
    nodes: tuple[NodeStatus, ...] = ()
    if programs[API_SERVER] == "running":
        with suppress(Unreachable, Refused):
            ready = {name_of(node) for node in api.items(NODES) if has_condition(node, "Ready")}
            pods = Counter(pod["spec"].get("nodeName", "") for pod in api.items(PODS))
            version = api.request("GET", "/version").json()["gitVersion"]
            nodes = tuple(NodeStatus(name, zone, name in ready, pods[name]) for name, zone in cluster.nodes.items())
            operators = {name: "ready" if works else "not ready" for name, works in installed_operators(api).items()}
    healthy = set(programs.values()) == {"running"} and {node.ready for node in nodes} == {True}
    return ClusterStatus(
        cluster=cluster.id,
        state="ready" if healthy else "degraded",
        version=version,
        server=cluster.server,
        kubeconfig=str(cluster.kubeconfig),
        programs=programs,
        agent_pid=cluster_state.agent_pid(cluster.id),
        agent_log=str(agent_log(cluster)),
        nodes=nodes,
        operators=operators,
    )
