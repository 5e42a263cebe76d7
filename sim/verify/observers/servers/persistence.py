"""Asks each running pod of a server where its data is and what would lose it, and reads the mounts under that data."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial

from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Work
from sim.cluster.inspection.pod_status import has_ended, is_ending
from sim.cluster.probing.file_systems import FileSystem, read_file_system
from sim.cluster.resources import Object, name_of, uid_of
from sim.errors import SimError, Unreachable
from sim.manifests.discover.containers import ReferencedObjects, read_containers
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.servers import keeps_hostname, servers_of
from sim.servers.discovered.container import Container
from sim.servers.discovered.persistence import Persistence, RunningPod, expecting_known_answers
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.mesh import PROXIES
from sim.verify.cluster.view import ServiceBackend, WorkloadView
from sim.verify.observers.servers.ledgers import access_to, tells_persistence, why_no_login

_MAX_PARALLEL_PODS = 8
_ANSWER_TIMEOUT_S = 20.0
"""How long a server is asked again that has just started, and is still loading or has no statistics yet."""
_RETRY_INTERVAL_S = 2.0
_DEFAULT_GRACE_PERIOD_S = 30
_SLEEP_COMMAND = re.compile(r"(?:\S*sh -c )?(?:\S*/)?sleep (\d+)")


@dataclass(frozen=True, slots=True)
class ServerPod:
    """A server in one running pod. ``container`` is that pod's own, which may differ from the template's."""

    server: Server
    pod: Object
    container: Container

    @property
    def key(self) -> tuple[str, str]:
        return uid_of(self.pod), self.container.name


@dataclass(frozen=True, slots=True)
class PersistenceAnswer:
    """What a server has said. ``file_system`` is None where sim has only the pod's spec."""

    persistence: Persistence
    file_system: FileSystem | None = None


Answers = Mapping[tuple[str, str], PersistenceAnswer | SimError]
"""By ``ServerPod.key``. An error says why there is no answer."""


def running_pods(view: WorkloadView, workload: Workload) -> list[Object]:
    """The pods that a drill could still disrupt."""
    return [pod for pod in view.pods(workload) if not has_ended(pod) and not is_ending(pod)]


def servers_in(pod: Object, workload: Workload, inventory: Inventory, sources: ReferencedObjects) -> list[ServerPod]:
    """The workload's servers as that pod runs them.

    An operator's pods, and those of an update that is held back, differ from the template.
    """
    containers = _containers_of(pod, workload, sources)
    running = replace(workload, containers=tuple(containers.values()), spec=pod["spec"])
    in_template = (server for server in inventory.servers if server.workload.id == workload.id)
    servers = {server.container.name: server for server in (*in_template, *servers_of(running, ()))}
    return [ServerPod(server, pod, containers.get(name, server.container)) for name, server in servers.items()]


def _containers_of(pod: Object, workload: Workload, sources: ReferencedObjects) -> dict[str, Container]:
    containers = read_containers(workload.namespace, pod["spec"], workload.path, None, sources)
    return {container.name: container for container in containers if container.name not in PROXIES}


def as_in_template(server: Server, inventory: Inventory) -> Server:
    """The server with the account and port that its ledger uses. An operator's pod may not show them."""
    for candidate in inventory.servers:
        if (candidate.workload.id, candidate.container.name) == (server.workload.id, server.container.name):
            return candidate
    return server


def why_not_asked(server: Server, left_out: Mapping[Work, str]) -> str:
    """Why sim does not even try to ask the server; empty if it does."""
    if why := why_no_login(server):
        return why
    if not tells_persistence(server):
        return "it has no such question for that kind of server"
    return left_out.get(Activity.LEDGERS, "")


def ask_servers(platform: Deployed, workloads: Sequence[Workload]) -> Answers:
    """Asks every pod of these workloads' servers that sim can log in to. Raises only Stopped."""
    inventory = platform.inventory
    sources = ReferencedObjects(inventory.objects)
    server_pods = [
        server_pod
        for workload in workloads
        for pod in running_pods(platform.view, workload)
        for server_pod in servers_in(pod, workload, inventory, sources)
        if not why_not_asked(as_in_template(server_pod.server, inventory), platform.cluster.left_out)
    ]
    with ThreadPoolExecutor(_MAX_PARALLEL_PODS, thread_name_prefix="persistence") as pool:
        answers = list(pool.map(partial(_ask, platform), server_pods))
    platform.cluster.raise_if_stopped()
    return {server_pod.key: answer for server_pod, answer in zip(server_pods, answers, strict=True)}


def _ask(platform: Deployed, server_pod: ServerPod) -> PersistenceAnswer | SimError:
    try:
        persistence = poll(
            partial(_persistence_of, platform, server_pod),
            platform.recorder.clock,
            deadline_s=_ANSWER_TIMEOUT_S,
            retry=Unreachable,
            poll_s=_RETRY_INTERVAL_S,
        )
    except SimError as error:
        return error
    return PersistenceAnswer(persistence, _file_system_of(platform, server_pod, persistence))


def _persistence_of(platform: Deployed, server_pod: ServerPod) -> Persistence:
    platform.cluster.raise_if_stopped()
    server = as_in_template(server_pod.server, platform.inventory)
    pod = server_pod.pod
    address = pod["status"].get("podIP")
    if not address:
        raise Unreachable(f"{name_of(pod)} has no address.")
    login = platform.replication.login(server, ServiceBackend(name_of(pod), address, server.port))
    running_pod = RunningPod(
        hostname=pod["spec"].get("hostname") or name_of(pod),
        address=address,
        keeps_hostname=keeps_hostname(server.workload),
        shutdown_s=shutdown_s(pod, server_pod.container),
        container=_without_config_maps(platform.inventory, server_pod),
        endpoint_at=partial(platform.relay.endpoint, address),
    )
    ask = access_to(server).persistence
    assert ask is not None  # noqa: S101 - see why_not_asked
    with expecting_known_answers(server.workload.name):
        return ask(replace(login, server=server.workload.name), running_pod)


def _without_config_maps(inventory: Inventory, server_pod: ServerPod) -> Container:
    """The container without the ConfigMaps of the manifests, since those in the cluster may differ."""
    secrets = ReferencedObjects(
        {object_id: body for object_id, body in inventory.objects.items() if object_id.kind == "Secret"}
    )
    containers = _containers_of(server_pod.pod, server_pod.server.workload, secrets)
    return containers[server_pod.container.name]


def shutdown_s(pod: Object, container: Container) -> float:
    """The time that the container has after SIGTERM. A preStop hook that does more than sleep may use all of it."""
    grace_period_s = float(pod["spec"].get("terminationGracePeriodSeconds", _DEFAULT_GRACE_PERIOD_S))
    spec: Object = dict(container.spec)
    hook = (spec.get("lifecycle") or {}).get("preStop")
    if not hook:
        return grace_period_s
    if "sleep" in hook:
        return grace_period_s - float(hook["sleep"]["seconds"])
    if sleep := _SLEEP_COMMAND.fullmatch(" ".join(hook.get("exec", {}).get("command", ()))):
        return grace_period_s - float(sleep[1])
    return 0.0


def _file_system_of(platform: Deployed, server_pod: ServerPod, persistence: Persistence) -> FileSystem | None:
    """None if it cannot be read, for example without the permissions of the drill ``kill``."""
    container, cluster = server_pod.container, platform.cluster
    paths = [*persistence.directories, *(mount.path for mount in container.mounts)]
    try:
        return read_file_system(cluster.api, server_pod.pod, container.name, paths, cluster.probe_image)
    except SimError:
        return None
