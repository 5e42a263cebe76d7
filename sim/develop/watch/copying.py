"""Copies changed files into all pods of their workloads, and restarts or tells the programs."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path, PurePosixPath

from sim.cluster import streams
from sim.cluster.inspection.pod_status import has_ended, is_ending, statuses_after_init
from sim.cluster.nodes.copies import NodeCopies
from sim.cluster.nodes.pods import NodePods, container_id
from sim.cluster.nodes.restarts import NodeRestarts
from sim.cluster.nodes.synced import SyncDestination, SyncedFiles
from sim.cluster.resources import PODS, Object, name_of, namespace_of, uid_of
from sim.develop.ephemeral.data_files import files_at_risk, remember_copies
from sim.develop.stack import ManifestStack
from sim.develop.watch.routes import SyncRoute
from sim.engine.connection import connect
from sim.errors import RigError, Unreachable
from sim.stacks.saved import active_faults, state
from sim.support.redaction import without_generated_passwords
from sim.support.waiting import poll
from sim.verify.cluster.rollout import prompt_kubelet
from sim.verify.cluster.view import controller_of, owner_of
from sim.verify.drills.faults.restarts import status_of

_MARK = "has-copied-files"
_GRACE_S = 2.0
_READY_TIMEOUT_S = 120.0
_RELOAD_S = 15.0
_QUOTED_LINES = 12
_Container = tuple[Object, str]
"""A pod, and the name of one of its containers."""


def has_copied_files(stack_id: str) -> bool:
    return (state.folder(stack_id) / _MARK).exists()


class Copier:
    """Raises RigError. It waits for no program once that ``is_outdated`` by a further change."""

    def __init__(self, stack: ManifestStack, is_outdated: Callable[[], bool] = lambda: False) -> None:
        self._is_outdated = is_outdated
        self._reloading: list[_Container] = []
        self._copied_s = 0.0
        self._stack = stack
        self._api = stack.running.api
        self._nodes = NodeCopies(connect(), stack.running.cluster)
        self._pods = NodePods(connect(), stack.running.cluster)
        self._files = SyncedFiles(self._nodes)
        self._is_installed = False

    def copy(self, changes: Mapping[SyncRoute, Collection[Path]], replaced_images: Collection[str] = ()) -> None:
        """Returns once the programs that were restarted are ready. One whose image is about to be replaced is not."""
        if not self._is_installed:
            (state.folder(self._stack.id) / _MARK).touch()
            self._files.install()
            self._is_installed = True
        layers: dict[SyncDestination, dict[Path, Path]] = {}
        for route in (route for route in changes if route.sync.target):
            destination, sources = _layer(route, changes[route])
            layers.setdefault(destination, {}).update(sources)
        self._files.copy(layers)
        restarted = {}
        self._reloading = []
        pods = self._api.items(PODS)
        for route in (route for route in changes if route.image not in replaced_images and not self._is_local(route)):
            for pod in (pod for pod in pods if _is_of(pod, route)):
                is_running = "running" in status_of(pod, route.container).get("state", ())
                if route.sync.restart or not is_running:  # one that has crashed would wait for its back-off
                    restarted[uid_of(pod), route.container] = (pod, route.container)
                else:
                    self._reloading.append((pod, route.container))
                    self._run(pod, route)
        self.restart(list(restarted.values()))
        if restarted and not self._is_outdated():  # without a probe, it is Ready until it crashes
            self._reloading += ((now, name) for pod, name in restarted.values() if (now := self._successor(pod)))
        self._copied_s = time.monotonic()

    def risks_of_copy(self, routes: Collection[SyncRoute], replaced_images: Collection[str] = ()) -> list[str]:
        """Says which files the restarts of :meth:`copy` would drop."""
        restarting = [route for route in routes if route.sync.restart and route.image not in replaced_images]
        pods = self._api.items(PODS) if restarting else []
        containers = [(pod, route.container) for route in restarting for pod in pods if _is_of(pod, route)]
        return self.risks_of_restart(containers)

    def risks_of_restart(self, containers: Sequence[_Container]) -> list[str]:
        """Says which files would end with these containers."""
        risks = []
        for name in sorted({name for _, name in containers}):
            pods = {uid_of(pod): pod for pod, own in containers if own == name}
            risks += files_at_risk(self._stack.running, list(pods.values()), replaced=False, container=name)
        return risks

    def _is_local(self, route: SyncRoute) -> bool:
        """Whether ``sim dev`` stands in for it: its pods then run a relay."""
        workloads = self._stack.workloads
        is_applied = route.workload.id in workloads.names
        return is_applied and active_faults.is_replaced(self._stack.id, workloads.pod_names(route.workload)[0])

    def require_no_crash(self) -> None:
        """Raises Unreachable, once, if a program has ended soon after the last copy."""
        for before, name in self._reloading if time.monotonic() - self._copied_s < _RELOAD_S else ():
            pod = self._successor(before)
            if pod and status_of(pod, name)["state"] != status_of(before, name)["state"]:
                self._reloading = []
                raise self._failure(pod, name, "has ended")

    def _successor(self, before: Object) -> Object | None:
        """Returns the pod as it is now, unless it is going or gone."""
        pod = self._api.get(PODS, namespace_of(before), name_of(before))
        return pod if pod and uid_of(pod) == uid_of(before) and not is_ending(pod) else None

    def holders(self) -> list[_Container]:
        """Returns the containers that have copies."""
        ids = self._files.holders()
        statuses = ((pod, status) for pod in self._api.items(PODS) for status in statuses_after_init(pod))
        return [(pod, status["name"]) for pod, status in statuses if container_id(status) in ids]

    def drop(self, holders: Sequence[_Container]) -> None:
        """Returns these containers to their images."""
        remember_copies(self._stack.running, list({uid_of(pod): pod for pod, _ in holders}.values()))
        self._files.remove()
        self._is_installed = False
        with suppress(Unreachable):  # what follows reports a program that does not start
            self.restart(holders)
        (state.folder(self._stack.id) / _MARK).unlink(missing_ok=True)

    def _run(self, pod: Object, route: SyncRoute) -> None:
        if not route.sync.command:
            return
        code, output = streams.execute(self._api, pod, route.container, route.sync.command)
        if code:
            raise RigError(f"The command after the copy exited with {code} in {name_of(pod)}.", evidence=output[-600:])

    def restart(self, containers: Sequence[_Container]) -> None:
        """Raises Unreachable, with its log, for one that ends again or does not become ready."""
        if not containers:
            return
        wanted = {(uid_of(pod), name): pod for pod, name in containers}
        running = self._nodes.containers(pod["spec"]["nodeName"] for pod in wanted.values())
        old = [each for each in running if (each.pod_uid, each.name) in wanted]
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda each: NodeRestarts(self._nodes).stop(each, "SIGTERM", _GRACE_S), old))
        ended = {each.id for each in old} | {container_id(status_of(*container)) for container in containers}

        def unready() -> list[_Container]:
            return [] if self._is_outdated() else list(self._unready(containers, ended))

        waiting = poll(
            unready, self._stack.clock, deadline_s=_READY_TIMEOUT_S, satisfied=lambda left: not left, poll_s=0.1
        )
        for pod, name in waiting:
            raise self._failure(pod, name, f"is not ready after {_READY_TIMEOUT_S:g} s")

    def _unready(self, containers: Sequence[_Container], ended: Collection[str]) -> Iterator[_Container]:
        for before, name in containers:
            if not (pod := self._successor(before)):
                continue
            status = status_of(pod, name)
            is_new = container_id(status) not in ended
            if is_new and "running" not in status["state"]:
                raise self._failure(pod, name, "has ended")
            if not (is_new and status["ready"]):
                prompt_kubelet(self._api, pod, time.monotonic())
                yield pod, name

    def _failure(self, pod: Object, container: str, what: str) -> Unreachable:
        lines = (line.partition(" ")[2] for line in self._pods.log(pod, container, None, _QUOTED_LINES))
        return Unreachable(
            f"{container} of {name_of(pod)} {what}.", evidence=without_generated_passwords("\n".join(lines))
        )


def _is_of(pod: Object, route: SyncRoute) -> bool:
    """Whether it is the workload's, and its container has been started."""
    is_own = (namespace_of(pod), *owner_of(pod)) == (route.workload.namespace, *controller_of(route.workload))
    has_started = bool(container_id(status_of(pod, route.container)))
    return is_own and has_started and not (is_ending(pod) or has_ended(pod))


def _layer(route: SyncRoute, files: Collection[Path]) -> tuple[SyncDestination, dict[Path, Path]]:
    path, target = route.sync.path, PurePosixPath(route.sync.target)
    owner = "/".join(controller_of(route.workload))
    if not path.is_dir() and set(files) == {path}:
        target = target / path.name if route.sync.target.endswith("/") else target
        sources, target = {Path(target.name): path}, target.parent
    else:
        sources = {file.relative_to(path): file for file in sorted(files) if file != path}
    return SyncDestination(route.workload.namespace, owner, route.container, str(target)), sources
