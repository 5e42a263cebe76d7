"""Starts the kubelet stand-in for all of a cluster's nodes, and adopts what an earlier agent has left running."""

from __future__ import annotations

import threading

from sim.backends.kubernetes import naming
from sim.backends.kubernetes.agent_context import AgentContext, PodNetworking
from sim.backends.kubernetes.controller import Controller
from sim.backends.kubernetes.node.container_options import ADDRESS
from sim.backends.kubernetes.node.engine import Engine
from sim.backends.kubernetes.node.events import Events
from sim.backends.kubernetes.node.heartbeat import Heartbeat
from sim.backends.kubernetes.node.images import Images
from sim.backends.kubernetes.node.pod_spec import has_ended, uid_of
from sim.backends.kubernetes.node.reservations import Addresses, Attachments
from sim.backends.kubernetes.node.shared import Shared
from sim.backends.kubernetes.node.storage import Provisioner
from sim.backends.kubernetes.node.volumes import pods_folder, remove_volumes
from sim.backends.kubernetes.node.worker import PodWorker
from sim.backends.kubernetes.resources import CLAIMS, CONFIG_MAPS, NODES, PODS, SECRETS, SERVICES, VOLUMES, Object
from sim.errors import RigError

_SYNC_S = 120.0


def start_nodes(context: AgentContext, networking: PodNetworking, kubelet_port: int) -> None:
    """Returns once the nodes are registered and Ready. Raises SimError."""
    stores = [context.cache.store(kind) for kind in (PODS, NODES, SECRETS, CONFIG_MAPS, SERVICES, CLAIMS, VOLUMES)]
    Heartbeat(context, kubelet_port).start()
    engine, events = Engine(context.engine, context.cluster.id), Events(context.api)
    events.start()
    Provisioner(context, engine).start()
    addresses = Addresses(context.cluster.subnet)
    shared = Shared(context, networking, engine, events, Images(context, engine), addresses, Attachments())
    pods_folder(shared).mkdir(mode=0o700, exist_ok=True)  # Secrets are below it
    for store in stores:
        if not store.synced.wait(_SYNC_S):
            raise RigError(f"The API server has not listed its {store.resource.plural} within {_SYNC_S:.0f} s.")
    _Workers(shared).start()


class _Workers:
    """Gives each pod of the cluster's nodes a worker, and wakes it when something may concern it."""

    def __init__(self, shared: Shared) -> None:
        self._shared = shared
        self._workers: dict[str, PodWorker] = {}
        self._left_over: set[str] = set()

    def start(self) -> None:
        shared, stopping, store = self._shared, self._shared.context.stopping, self._shared.context.cache.store
        self._adopt()
        Controller("pods", self._dispatch, [store(PODS)], gather_s=0.02).start(stopping)
        Controller("left-over pods", self._remove_left_over, []).start(stopping)
        Controller("power", self._wake_all, [store(NODES)]).start(stopping)
        Controller("volumes", self._wake_all, [store(SECRETS), store(CONFIG_MAPS)], gather_s=0.3).start(stopping)
        exits = threading.Thread(target=shared.engine.follow_exits, args=(self._exited, stopping), daemon=True)
        exits.start()

    def _adopt(self) -> None:
        """Reserves the addresses and volumes that are in use, before any worker can ask for one."""
        shared, containers = self._shared, self._shared.engine.containers()
        for container in containers:
            labels = container["Labels"]
            if ADDRESS in labels:
                shared.addresses.adopt(labels[naming.POD_UID], labels[ADDRESS])
                volumes = [mount["Name"] for mount in container["Mounts"] if mount["Type"] == "volume"]
                shared.attachments.adopt(labels[naming.POD_UID], labels[naming.NODE], volumes)
        pods = self._pods()
        for uid, pod in pods.items():
            if "podIP" in pod["status"] and not has_ended(pod):
                shared.addresses.adopt(uid, pod["status"]["podIP"])
        labelled = (*containers, *shared.engine.volumes(naming.POD_UID))
        found = {one["Labels"][naming.POD_UID] for one in labelled} | {
            one.name for one in pods_folder(shared).iterdir()
        }
        self._left_over = found - pods.keys()
        self._dispatch(pods)

    def _remove_left_over(self) -> None:
        """What belongs to pods that were deleted while no agent ran."""
        for uid in list(self._left_over):
            for container in self._shared.engine.containers(uid):
                self._shared.engine.remove(container["Id"])
            remove_volumes(self._shared, uid)
            self._shared.attachments.release(uid)
            self._shared.addresses.release(uid)
            self._left_over.remove(uid)

    def _pods(self) -> dict[str, Object]:
        context = self._shared.context
        pods = context.cache.store(PODS).objects()
        return {uid_of(pod): pod for pod in pods if pod["spec"].get("nodeName") in context.cluster.nodes}

    def _dispatch(self, pods: dict[str, Object] | None = None) -> None:
        pods = self._pods() if pods is None else pods
        for uid, worker in list(self._workers.items()):
            worker.update(pods.get(uid))
            if worker.is_finished and uid not in pods:
                del self._workers[uid]
        for uid in pods.keys() - self._workers.keys():
            self._workers[uid] = PodWorker(self._shared, pods[uid])
            self._workers[uid].start()

    def _wake_all(self) -> None:
        for worker in list(self._workers.values()):
            worker.wake()

    def _exited(self, pod_uid: str | None) -> None:
        for uid, worker in list(self._workers.items()):
            if pod_uid in {None, uid}:
                worker.container_exited()
