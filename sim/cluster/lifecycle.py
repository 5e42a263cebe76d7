"""Starts a cluster for a ``with`` block and removes or keeps it afterwards; finds one that is up."""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from docker.errors import DockerException, NotFound
from requests.exceptions import RequestException

from sim.clock import SystemClock
from sim.cluster.agent_process import agent_unready, require_not_exited, spawn_agent, stop_agent_of_earlier_release
from sim.cluster.api import KubernetesApi
from sim.cluster.cluster import DEFAULT_ID, Cluster, load_cluster, save_cluster
from sim.cluster.control_plane.certificates import write_credentials
from sim.cluster.control_plane.containers import ControlPlane
from sim.cluster.control_plane.prerequisites import (
    COMPONENT,
    METRICS_COMPONENT,
    NODE_COMPONENT,
    WITH_METRICS,
    WITHOUT_METRICS,
    cluster_images,
    free_api_port,
    require_fit_engine,
)
from sim.cluster.control_plane.programs import API_SERVER, CONTROLLERS, ETCD
from sim.cluster.inspection.machine_share import running_containers, set_cpu_weight
from sim.cluster.inspection.readiness import api_unready
from sim.cluster.inspection.status import program_states
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.migration import finish_migration, is_migrating, migrate
from sim.cluster.nodes.power import is_off
from sim.cluster.nodes.readiness import cluster_unready, metrics_unready, not_back
from sim.cluster.nodes.scripts import prepare_rescue
from sim.cluster.resources import NODES
from sim.cluster.running import RunningCluster
from sim.engine.connection import connect, engine_message, no_answer
from sim.engine.doctor.host_limits import warn_of_limits
from sim.engine.images.server_versions import chosen_versions
from sim.engine.network.subnets import choose_subnet, create_pod_network
from sim.errors import BadInput, RigError
from sim.stacks.owning import watched_ownership
from sim.stacks.saved import cluster_state, state
from sim.stacks.sweeping import orphans, stacks_present, sweep
from sim.support.waiting import wait_until
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

Progress = Callable[[str], None]
"""Receives a few words about the step that begins."""

_SUBNET_ATTEMPTS = 3
_READY_DEADLINE_S = 240.0
_POLL_S = 0.2
_EXIT_CHECK_S = 1.0


@dataclass(frozen=True, slots=True)
class ClusterSpec:
    """What to start. ``topology`` is the topology file's text. The nodes are dealt out to the zones in turn."""

    name: str
    topology: str
    nodes: int = 3
    zones: tuple[str, ...] = ("a", "b", "c")
    metrics: bool = True
    """Whether it has metrics-server, which autoscalers and ``kubectl top`` need."""
    yields_cpu: bool = False
    """See :func:`.inspection.machine_share.set_cpu_weight`."""

    @property
    def node_zones(self) -> dict[str, str]:
        zones = itertools.cycle(self.zones)
        return {f"node-{number}": zone for number, zone in zip(range(1, self.nodes + 1), zones, strict=False)}


@contextmanager
def start_cluster(client: docker.DockerClient, spec: ClusterSpec, progress: Progress) -> Iterator[RunningCluster]:
    """Start a cluster; on leaving the block, remove it unless ``keep`` was set.

    If startup fails, it is removed. If this process dies, the watchdog removes it.
    """
    with _engine_errors(spec.name):
        require_fit_engine(client)
        images = cluster_images(client, progress, WITH_METRICS if spec.metrics else WITHOUT_METRICS)
        warn_of_limits(client, progress)
        _reclaim(client, spec.name)
    with watched_ownership(client, spec.name) as watchdog:
        if cluster_state.is_kept(spec.name) or spec.name in state.remembered():
            watchdog.release()
            raise RigError(f"Another sim process has just started {spec.name!r}.", next_step="sim ls")
        running: RunningCluster | None = None
        try:
            with _engine_errors(spec.name):
                cluster = _create(client, spec, images)
                ControlPlane(client, cluster).create()
                running = RunningCluster(cluster, KubernetesApi(cluster.context))
                _start(client, running, progress, new=spec)
            yield running
        finally:
            if running is not None and running.keep:
                cluster_state.mark_kept(spec.name)
            else:
                sweep(client, spec.name)
            watchdog.release()


def open_cluster(cluster_id: str = DEFAULT_ID) -> RunningCluster:
    """A cluster that was started before. Raises BadInput when there is none of that id."""
    cluster = load_cluster(cluster_id)
    return RunningCluster(cluster, KubernetesApi(cluster.context), keep=True)


def resume_cluster(client: docker.DockerClient, running: RunningCluster, progress: Progress) -> None:
    """Start whatever has stopped of the control plane, the nodes and the agent. Nodes without power stay off."""
    with _engine_errors(running.cluster.id):
        if not running.cluster.node_image:
            running.cluster = migrate(client, running.cluster, progress)
            running.api = KubernetesApi(running.cluster.context)
        stop_agent_of_earlier_release(running.cluster)
        states = {**program_states(client, running.cluster), **Nodes(client, running.cluster).states()}
        missing = [name for name, found in states.items() if found == "missing"]
        if missing:
            raise RigError(
                f"Cluster {running.cluster.id} has lost containers: {', '.join(missing)}.",
                next_step=f"sim cluster down --stack {running.cluster.id}, then sim cluster up",
            )
        if set(states.values()) != {"running"}:
            _start(client, running, progress)


def stop_cluster(client: docker.DockerClient, cluster_id: str) -> None:
    """Ends its agent and all its containers, as a reboot would. :func:`resume_cluster` starts them again."""
    cluster_state.stop_agent(cluster_id)
    try:
        for container in sorted(running_containers(client, cluster_id), key=_place_in_stop):
            with suppress(NotFound):
                client.api.stop(container, timeout=0)
    except (DockerException, RequestException) as error:
        raise no_answer(error) from error


def _place_in_stop(container: str) -> tuple[bool, bool]:
    """The controllers first: if this is interrupted, they would evict the pods of the nodes that have stopped."""
    return not container.endswith(CONTROLLERS), container.endswith(ETCD)


def last_start(client: docker.DockerClient, cluster: Cluster) -> str:
    """When its nodes were last started. Raises RigError."""
    with _engine_errors(cluster.id):
        return max(Nodes(client, cluster).started_at(cluster.nodes).values())


def open_with_real_nodes(cluster_id: str, progress: Progress) -> RunningCluster:
    """Opens a cluster as :func:`open_cluster`; one whose nodes were stand-ins is migrated first."""
    running = open_cluster(cluster_id)
    if not running.cluster.node_image:
        resume_cluster(connect(), running, progress)
    return running


def _reclaim(client: docker.DockerClient, name: str) -> None:
    """Remove what a killed process has left under that name. Raises an error when the name is in use."""
    if cluster_state.is_kept(name):
        raise BadInput(f"Cluster {name!r} exists.", next_step=f"sim cluster down --stack {name}, or another name")
    if name in state.remembered():
        raise BadInput(f"{name!r} is the name of a stack.", next_step=f"sim down --stack {name}, or another name")
    if name in stacks_present(client) and not state.owner_alive(name) and name not in orphans(client):
        raise RigError(
            f"This engine has a stack {name} that belongs to another user, machine or state folder.",
            next_step="another --stack name",
        )
    if name in stacks_present(client) or name in state.folders():
        with state.ownership(name):
            if not cluster_state.is_kept(name) and name not in state.remembered():
                sweep(client, name)


def _create(client: docker.DockerClient, spec: ClusterSpec, images: Mapping[str, ResolvedImage]) -> Cluster:
    """Create network, saved state and credentials. Retries with another subnet when a stack took the same one."""
    for attempt in range(1, _SUBNET_ATTEMPTS + 1):
        subnet = choose_subnet(client, random.SystemRandom())
        cluster = Cluster(
            id=spec.name,
            subnet=subnet,
            api_port=free_api_port(),
            nodes=spec.node_zones,
            topology=spec.topology,
            pause_image=images["pause"].reference,
            tools_image=images["network-tools"].reference,
            control_plane_image=images[COMPONENT].reference,
            server_versions=chosen_versions(),
            pulls_newer=True,
            publishes_ports=True,
            node_image=images[NODE_COMPONENT].reference,
            metrics_image=images[METRICS_COMPONENT].reference if spec.metrics else "",
        )
        try:
            create_pod_network(client, cluster.network, subnet, cluster.labels())
        except RigError:
            if attempt == _SUBNET_ATTEMPTS:
                raise
            continue
        write_credentials(cluster)
        save_cluster(cluster)
        return cluster
    raise AssertionError("unreachable: the last attempt returns or raises")


def _start(
    client: docker.DockerClient, running: RunningCluster, progress: Progress, *, new: ClusterSpec | None = None
) -> None:
    cluster = running.cluster
    plane = ControlPlane(client, running.cluster)
    progress("starting etcd and the API server")
    plane.start((ETCD, API_SERVER))
    if is_migrating(cluster):
        _wait(cluster, lambda: api_unready(running.api))
        finish_migration(client, running)
    agent = spawn_agent(cluster) if cluster_state.agent_pid(cluster.id) is None else None
    clock = SystemClock()
    checked_s = clock.now_s()
    nodes = Nodes(client, cluster)
    powered = list[str]()
    if new:
        nodes.create()  # the API server takes seconds
        if new.yields_cpu:
            set_cpu_weight(client, cluster.id, yields=True)

    def unless_exited(missing: str | None, programs: tuple[str, ...]) -> str | None:
        nonlocal checked_s
        if clock.now_s() - checked_s > _EXIT_CHECK_S:
            plane.require_not_exited(programs)
            nodes.require_not_exited(powered)
            checked_s = clock.now_s()
        if agent is not None:
            require_not_exited(cluster, agent)
        return missing

    # The controller manager exits when it starts before the API server has created its roles.
    _wait(cluster, lambda: unless_exited(api_unready(running.api), (ETCD, API_SERVER)))
    progress("starting the controllers and the nodes")
    powered += (node for node in cluster.nodes if not is_off(running.api.get(NODES, "", node)))
    states = nodes.states()
    _rescue_files(client, cluster, [node for node in powered if states[node] != "running"])
    with ThreadPoolExecutor(1) as beside:
        started = beside.submit(nodes.start, powered)
        if not new:
            # A kubelet begins as not ready, and the controller manager would evict its pods, with their emptyDirs.
            # That includes one which an interrupted command has only just started.
            started.result()
            since = nodes.started_at(powered)
            _wait(cluster, lambda: unless_exited(not_back(running.api.items(NODES), since), (ETCD, API_SERVER)))
        plane.start(CONTROLLERS)
        started.result()
    _wait(cluster, lambda: unless_exited(agent_unready(cluster), CONTROLLERS))
    _wait(cluster, lambda: unless_exited(cluster_unready(running.api, cluster.nodes), CONTROLLERS))
    if cluster.has_metrics:
        _wait(cluster, lambda: unless_exited(metrics_unready(running.api), CONTROLLERS))


def _rescue_files(client: docker.DockerClient, cluster: Cluster, stopped_nodes: list[str]) -> None:
    """A developer may have data on no volume, which a kubelet deletes with the containers that have ended."""
    for node in stopped_nodes if cluster_state.developed_in(cluster.id) else ():
        prepare_rescue(client, Nodes(client, cluster).container(node))


def _wait(cluster: Cluster, missing: Callable[[], str | None]) -> None:
    what = f"Cluster {cluster.id} is ready"
    wait_until(missing, what, SystemClock(), deadline_s=_READY_DEADLINE_S, poll_s=_POLL_S, next_step="sim doctor")


@contextmanager
def _engine_errors(cluster_id: str) -> Iterator[None]:
    try:
        yield
    except (DockerException, RequestException) as error:
        raise RigError(
            f"The engine could not start cluster {cluster_id}.", evidence=engine_message(error), next_step="sim doctor"
        ) from error
