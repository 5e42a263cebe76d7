"""One thread for each pod: it brings the pod's containers to what its spec asks for, and reports their state."""

from __future__ import annotations

import logging
import threading
import time

from sim.backends.kubernetes import naming
from sim.backends.kubernetes.api import CONFLICT, NOT_FOUND
from sim.backends.kubernetes.node.containers import Containers
from sim.backends.kubernetes.node.pod_spec import CannotStartError, all_containers, epoch_seconds, has_ended, uid_of
from sim.backends.kubernetes.node.pod_status import pod_status
from sim.backends.kubernetes.node.sandbox import Sandbox
from sim.backends.kubernetes.node.shared import Shared
from sim.backends.kubernetes.node.volumes import remove_volumes
from sim.backends.kubernetes.power import is_off
from sim.backends.kubernetes.resources import NODES, PODS, Object, name_of, namespace_of
from sim.errors import Refused, SimError

_RETRY_S, _LONGEST_RETRY_S = 2.0, 10.0
_RESYNC_S = 60.0
"""Only tokens need it; everything else wakes the worker."""
_DEADLINE_EXCEEDED = {
    "reason": "DeadlineExceeded",
    "message": "Pod was active on the node longer than the specified deadline",
}
_log = logging.getLogger(__name__)


class PodWorker:
    """``is_finished`` once the pod has left both the API server and the engine."""

    def __init__(self, shared: Shared, pod: Object) -> None:
        self._shared = shared
        self._pod = self._latest = pod
        self._lock = threading.Lock()
        self._woken = threading.Event()
        self._sandbox = Sandbox(shared, pod)
        self._containers = Containers(shared, self._sandbox, self.wake)
        self._waiting: dict[str, tuple[str, str]] = {}
        self._held: set[str] = set()
        self._wake_at_s = 0.0
        self._failures = 0
        self._ending_since_s: float | None = None
        self._is_stale = True
        self._is_gone = False
        self._is_removed = False
        self.is_finished = False

    def start(self) -> None:
        threading.Thread(target=self._loop, name=f"pod {name_of(self._pod)}", daemon=True).start()

    def wake(self) -> None:
        self._woken.set()

    def update(self, pod: Object | None) -> None:
        """None: the API server no longer has it. The cache may be behind the worker's own last write."""
        with self._lock:
            if pod is None and not self._is_gone:
                self._is_gone = True
                self.wake()
            elif pod is not None and _version(pod) > _version(self._latest):
                self._latest = pod
                self.wake()

    def container_exited(self) -> None:
        self._is_stale = True
        self.wake()

    def _loop(self) -> None:
        while not self.is_finished and not self._shared.context.stopping.is_set():
            self._woken.clear()
            self._pod, self._wake_at_s = self._latest, time.time() + _RESYNC_S
            try:
                self._sync()
            except Exception as error:  # noqa: BLE001 - whatever failed, the pod must not be left without a worker
                _log.warning("pod %s: %s", name_of(self._pod), error, exc_info=not isinstance(error, SimError))
                self._retry()
            if not self.is_finished:
                self._woken.wait(max(self._wake_at_s - time.time(), 0))

    def _sync(self) -> None:
        pod, containers = self._pod, self._containers
        if self._is_stale and not self._is_removed:
            self._is_stale = False
            containers.observe(pod)
        if self._is_off():
            containers.kill(pod)
            if not containers.monitors:
                self._sandbox.stop(pod)
            return
        if not self._sandbox.pause_id:
            containers.kill(pod)  # they have lost their network
        if not self._is_ending():
            self._run()
        if self._is_ending():
            self._end()
        else:
            self._report()

    def _is_off(self) -> bool:
        return is_off(self._shared.context.cache.store(NODES).get("", self._pod["spec"]["nodeName"]))

    def _is_ending(self) -> bool:
        pod = self._pod
        is_deleted = self._is_gone or "deletionTimestamp" in pod["metadata"]
        return is_deleted or has_ended(pod) or self._is_overdue() or bool(self._containers.progress(pod).outcome())

    def _is_overdue(self) -> bool:
        allowed_s, started = self._pod["spec"].get("activeDeadlineSeconds"), self._pod["status"].get("startTime")
        if allowed_s is None or started is None or self._containers.progress(self._pod).outcome() == "Succeeded":
            return False
        deadline_s = epoch_seconds(started) + int(allowed_s)
        if time.time() < deadline_s:
            self._wake_by(deadline_s)
        return (self._ending_since_s or time.time()) >= deadline_s

    def _run(self) -> None:
        pod, containers = self._pod, self._containers
        if "startTime" not in pod["status"]:
            self._report()
        if not self._prepare():
            return
        for container in all_containers(pod):
            self._stop_if_unfit(container)
        waiting, self._waiting = self._waiting, {}
        for container in containers.progress(pod).to_start():
            if any(monitor.in_hook for monitor in containers.monitors.values()) or self._is_off():
                break
            self._start(container, waiting.get(container["name"]))

    def _prepare(self) -> bool:
        """Sets the sandbox up, or keeps its files up to date. Whether containers can start in it."""
        pod, sandbox = self._pod, self._sandbox
        try:
            if not sandbox.is_ready:
                sandbox.set_up(pod, in_use=bool(self._containers.monitors))
            sandbox.volumes.refresh(pod)
        except SimError as error:
            message = f"{error.what} {error.evidence}".strip()
            if isinstance(error, CannotStartError):
                self._shared.events.warn(pod, error.reason, message)
                self._wake_by(time.time() + _RETRY_S)
            else:
                self._shared.events.warn(pod, "FailedMount" if sandbox.is_ready else "FailedCreatePodSandBox", message)
                self._retry()
            if not sandbox.is_ready:
                idle = {one["name"] for one in all_containers(pod)} - self._containers.runs.keys()
                self._waiting = dict.fromkeys(idle, ("", message))
        return sandbox.is_ready

    def _stop_if_unfit(self, container: Object) -> None:
        name = container["name"]
        monitor = self._containers.monitors.get(name)
        if monitor is None or (monitor.failed is None and monitor.run.asked_image == container["image"]):
            return
        what, grace_s = monitor.failed or ("", None)
        why = f"Container {name} failed {what}" if what else f"Container {name} definition changed, will be restarted"
        self._wake_by(self._containers.stop(self._pod, name, time.time() + (grace_s or self._grace_s()), why))

    def _start(self, container: Object, waited_for: tuple[str, str] | None) -> None:
        pod, events, name = self._pod, self._shared.events, container["name"]
        last = self._containers.runs.get(name)
        crashed = last is not None and name not in self._held and last.asked_image == container["image"]
        if last is not None and last.exit is not None:
            if self._is_held():
                self._held.add(name)
                self._waiting[name] = ("CrashLoopBackOff", f"held down by the annotation {naming.HOLD}")
                return
            if crashed and time.time() < last.exit.at_s + last.delay_s:
                self._waiting[name] = (
                    "CrashLoopBackOff",
                    f"back-off {last.delay_s}s restarting failed container={name}",
                )
                if waited_for != self._waiting[name]:
                    events.warn(pod, "BackOff", f"Back-off restarting failed container {name}")
                self._wake_by(last.exit.at_s + last.delay_s)
                return
        try:
            if self._containers.start(pod, container, crashed=crashed):
                self._held.discard(name)
                self._failures = 0
                self.wake()  # it may have ended already, or be a sidecar that the next container waits for
            else:
                self._waiting[name] = ("", f'getting image "{container["image"]}"')
                if waited_for != self._waiting[name]:
                    events.note(pod, "Pulling", f'Looking for image "{container["image"]}"; a missing one is built')
        except CannotStartError as error:
            self._waiting[name] = (error.reason, error.what)
            if waited_for != self._waiting[name]:
                events.warn(pod, "Failed", f"Error: {error.what}")
            self._wake_by(time.time() + _LONGEST_RETRY_S)
        except SimError as error:
            self._waiting[name] = ("CreateContainerError", f"{error.what} {error.evidence}".strip())
            events.warn(pod, "Failed", f"Error: {self._waiting[name][1]}")
            self._retry()

    def _is_held(self) -> bool:
        """Asks the API server, because a drill sets the annotation only a moment before it kills the container."""
        if naming.HOLD not in self._pod["metadata"].get("annotations", {}):
            self._fetch()
        return any(naming.HOLD in pod["metadata"].get("annotations", {}) for pod in (self._pod, self._latest))

    def _end(self) -> None:
        pod, shared, containers = self._pod, self._shared, self._containers
        self._waiting = {}
        self._ending_since_s = self._ending_since_s or time.time()
        progress = containers.progress(pod)
        if containers.monitors:
            deadline_s = self._ending_since_s + self._grace_s()
            if time.time() < deadline_s:
                self._wake_by(deadline_s)
            in_turn = [one["name"] for one in progress.to_stop()] if time.time() < deadline_s else containers.monitors
            for name in in_turn:
                self._wake_by(containers.stop(pod, name, deadline_s, f"Stopping container {name}"))
            self._report()
            return
        self._sandbox.stop(pod)
        succeeded = all(progress.has_succeeded(container) for container in pod["spec"]["containers"])
        self._report("Succeeded" if succeeded else "Failed")
        if has_ended(self._latest) or self._is_gone:
            shared.addresses.release(uid_of(pod))
        if self._is_gone or "deletionTimestamp" in pod["metadata"]:
            self._remove()

    def _remove(self) -> None:
        pod, is_gone = self._pod, self._is_gone
        if not self._is_removed:
            self._containers.remove()
            remove_volumes(self._shared, uid_of(pod))
            self._is_removed = True
        if is_gone:
            self._shared.addresses.release(uid_of(pod))
            self.is_finished = True
        elif pod["metadata"].get("deletionGracePeriodSeconds") != 0:
            options = {"gracePeriodSeconds": 0, "preconditions": {"uid": uid_of(pod)}}
            self._shared.context.api.delete(PODS, namespace_of(pod), name_of(pod), options)

    def _report(self, final_phase: str = "") -> None:
        pod = self._latest
        if self._is_gone or has_ended(pod) or self._is_off():
            return
        status = pod_status(
            self._containers.progress(pod), self._waiting, self._sandbox.address, time.time(), final_phase
        )
        if final_phase and self._is_overdue():
            status |= {"phase": "Failed", **_DEADLINE_EXCEEDED}
        if all(pod["status"].get(field) == value for field, value in status.items()):
            return
        # With the version, so that neither a condition that somebody else has set meanwhile is lost, nor a successor
        # of the same name is written to.
        change = {"metadata": {"resourceVersion": pod["metadata"]["resourceVersion"]}, "status": status}
        try:
            self.update(self._shared.context.api.patch(PODS, namespace_of(pod), name_of(pod), change, "status"))
        except Refused as error:
            if error.code not in {CONFLICT, NOT_FOUND}:
                raise
            self._fetch()

    def _fetch(self) -> None:
        found = self._shared.context.api.get(PODS, namespace_of(self._pod), name_of(self._pod))
        self.update(found if found and uid_of(found) == uid_of(self._pod) else None)

    def _grace_s(self) -> int:
        usual_s = self._pod["spec"].get("terminationGracePeriodSeconds", 30)
        return 0 if self._is_gone else int(self._pod["metadata"].get("deletionGracePeriodSeconds", usual_s))

    def _retry(self) -> None:
        """A call that failed may have taken effect all the same, so the engine is read again."""
        self._is_stale = True
        self._failures += 1
        self._wake_by(time.time() + min(self._failures * _RETRY_S, _LONGEST_RETRY_S))

    def _wake_by(self, at_s: float) -> None:
        self._wake_at_s = min(self._wake_at_s, at_s)


def _version(pod: Object) -> int:
    return int(pod["metadata"]["resourceVersion"])
