"""One pod's containers in the engine: finds them, starts them and stops them."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from functools import partial

from sim.backends.kubernetes import naming
from sim.backends.kubernetes.node.actions import Target
from sim.backends.kubernetes.node.container_options import container_options, pod_labels
from sim.backends.kubernetes.node.environment import environment
from sim.backends.kubernetes.node.monitor import Monitor
from sim.backends.kubernetes.node.pod_spec import all_containers, reported_containers, uid_of
from sim.backends.kubernetes.node.progress import Progress
from sim.backends.kubernetes.node.runs import Run, inspected_run, reported_run, run_labels
from sim.backends.kubernetes.node.sandbox import Sandbox
from sim.backends.kubernetes.node.shared import Shared
from sim.backends.kubernetes.node.stand_in import as_run
from sim.backends.kubernetes.resources import SERVICES, Object


class Containers:
    """For the pod's worker alone. Each container's latest run stays in the engine, and the one before it, for logs."""

    def __init__(self, shared: Shared, sandbox: Sandbox, wake: Callable[[], None]) -> None:
        self._shared = shared
        self._sandbox = sandbox
        self._wake = wake
        self.runs: dict[str, Run] = {}
        self.monitors: dict[str, Monitor] = {}
        self._ids: dict[str, str] = {}
        """The engine's name → id."""

    def progress(self, pod: Object) -> Progress:
        started = frozenset(name for name, monitor in self.monitors.items() if monitor.started)
        ready = frozenset(name for name, monitor in self.monitors.items() if monitor.ready)
        return Progress(pod, dict(self.runs), self._sandbox.pause_id, started, ready)

    def observe(self, pod: Object) -> None:
        """Reads the pod's containers from the engine, be they this agent's or an earlier one's."""
        engine, now_s = self._shared.engine, time.time()
        pause, latest, ids = None, dict[str, Run](), {}
        for found in filter(None, (engine.inspect(listed["Id"]) for listed in engine.containers(uid_of(pod)))):
            name = found["Config"]["Labels"].get(naming.CONTAINER)
            if name is None:
                pause = found
            elif (run := inspected_run(found)) is None:
                engine.remove(found["Id"])
            else:
                ids[found["Name"].removeprefix("/")] = run.id
                latest[name] = max(run, latest.get(name, run), key=lambda one: one.restarts)
        self._ids = ids
        self._sandbox.observe(pause)
        reported = reported_containers(pod)
        for container in all_containers(pod):
            name = container["name"]
            known = self.runs.get(name) or reported_run(container, reported.get(name, {}), now_s)
            run = latest.get(name)
            if known is not None and (run is None or run.restarts < known.restarts):
                run = known.lost(now_s)
            if run is not None:
                self._follow(pod, container, run)

    def start(self, pod: Object, container: Object, *, crashed: bool) -> bool:
        """False while its image is being pulled or built. Raises CannotStartError, and RigError."""
        shared, sandbox, name = self._shared, self._sandbox, container["name"]
        cluster = shared.context.cluster
        found = shared.images.find(container, self._wake)
        if found is None:
            return False
        image, about_image = found
        services = shared.context.cache.store(SERVICES).objects()
        variables = environment(pod, container, sandbox.address, shared.lookup(pod), services)
        options = container_options(
            pod,
            as_run(pod, container),
            image,
            pause_id=sandbox.pause_id,
            variables=variables,
            mounts=sandbox.volumes.mounts(pod, container, variables, sandbox.pause_id),
            labels=pod_labels(cluster, pod)
            | run_labels(container, image.reference, self.runs.get(name), crashed=crashed),
        )
        engine_name = naming.container_name(cluster.id, pod, name)
        self._set_aside(engine_name)
        shared.events.note(pod, "Pulled", about_image)
        run = inspected_run(shared.engine.run(engine_name, options))
        if run is not None:
            self._ids[engine_name] = run.id
            self._follow(pod, container, run)
            if run.exit is not None and run.exit.message:
                shared.events.warn(pod, "Failed", f"Error: {run.exit.message}")
            else:
                shared.events.note(pod, "Started", f"Started container {name}")
        return True

    def stop(self, pod: Object, name: str, deadline_s: float, why: str) -> float:
        """Does not wait for the container's end. Returns when to call it again."""
        monitor = self.monitors[name]
        if not monitor.is_stopping:
            self._shared.events.note(pod, "Killing", why)
        return monitor.stop(deadline_s)

    def kill(self, pod: Object) -> None:
        """Returns when none runs."""
        running = list(self.monitors.values())
        for monitor in running:
            monitor.target.ended.set()
            self._shared.engine.signal(monitor.run.id, "SIGKILL")
        if running:
            self.observe(pod)

    def remove(self) -> None:
        for name, container in list(self._ids.items()):
            self._shared.engine.remove(container)
            del self._ids[name]

    def _set_aside(self, name: str) -> None:
        if name in self._ids:
            if name + naming.PREVIOUS in self._ids:
                self._shared.engine.remove(self._ids[name + naming.PREVIOUS])
            self._shared.engine.rename(self._ids[name], name + naming.PREVIOUS)
            self._ids[name + naming.PREVIOUS] = self._ids.pop(name)

    def _follow(self, pod: Object, container: Object, run: Run) -> None:
        name = container["name"]
        self.runs[name] = run
        if name in self.monitors and (run.exit is not None or self.monitors[name].run.id != run.id):
            self.monitors.pop(name).target.ended.set()
        if run.exit is None and name not in self.monitors:
            reported = reported_containers(pod).get(name, {})
            monitor = self.monitors[name] = Monitor(
                self._shared.engine,
                run,
                Target(as_run(pod, container), self._sandbox.address, threading.Event()),
                reported if reported.get("containerID") == run.url else {},
                changed=self._wake,
                warn=partial(self._shared.events.warn, pod),
            )
            monitor.start()
