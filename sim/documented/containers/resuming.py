"""Starts what has stopped in a stack: first the pods with their NetworkPolicies, then the servers in their order.

It starts the containers that exist, and removes none: without a volume, a server's data is in its container. Every step
can be repeated, so the next resume completes one that was interrupted.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from dataclasses import dataclass, replace
from functools import partial

from sim.documented.containers.balancer import wait_for_balancer
from sim.documented.containers.outage import Inspected, Outage, find_outage, inspect_stack
from sim.documented.containers.pod.pods import PodEngine
from sim.documented.containers.stack import DocumentedStack
from sim.documented.containers.startup import CREATORS, Progress, Starter
from sim.documented.servers.kinds import KINDS, kinds_in
from sim.documented.servers.live import live_of
from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.state import ServerState
from sim.engine.container.stopped_files import edit_file
from sim.engine.network.taken_ports import holder_of
from sim.errors import BadInput, RigError
from sim.stacks.inventory import has_stopped_balancer, is_stopped
from sim.stacks.saved import active_faults, state
from sim.stacks.undo import ActiveFault, UndoStep, apply_all
from sim.support.wording import counted
from sim.topology.plan.model import ServerSpec

ShowProgress = Callable[[tuple[str, ...]], AbstractContextManager[Progress]]
_BEFORE_START = frozenset({"limit", "network", "unpause"})
"""The undo steps without which a server may not become ready."""


@dataclass(frozen=True, slots=True)
class Resumed:
    """What a resume did. ``unprotected`` are pods that were found running without their NetworkPolicies."""

    servers: tuple[str, ...] = ()
    healed: tuple[ActiveFault, ...] = ()
    unprotected: tuple[str, ...] = ()
    ports_changed: bool = False


def resume(stack: DocumentedStack, show: ShowProgress) -> Resumed | None:
    """Resume the stack; None if nothing had stopped. No other process may work on it meanwhile.

    Raises BadInput when one of its ports is taken, and RigError when a container is gone or a server fails.
    """
    outage = find_outage(stack.engine.client, stack.saved)
    _refuse_removed(stack.id, outage)
    containers = inspect_stack(stack.engine.client, stack.id)
    unprotected = _protect_running_pods(stack, containers)
    if not outage:
        return Resumed(unprotected=unprotected) if unprotected else None
    names = [labels.pause_name(stack.id, pod) for pod in outage.pods]
    if outage.balancer:
        names.append(labels.balancer_name(stack.id))
    stopped = {name: containers[name] for name in names}
    _require_ports(stack, stopped)
    state.resume_marker(stack.id).touch(mode=0o600)
    active_faults.disown(stack.id, outage.faults)  # once their pods run again, nothing else shows that they have ended
    with show(outage.servers) as progress:
        _start_pods(stack, outage, stopped)
        _start_servers(stack, outage, progress)
        healed = active_faults.heal(stack.id, stack.engine, active_faults.is_orphaned, stack.wait_ready)
        state.resume_marker(stack.id).unlink()
        if not active_faults.load(stack.id):  # a fault that stays may keep a cluster incomplete
            stack.wait_for_cluster({stack.plan.server(name).kind for name in outage.servers})
            wait_for_balancer(stack.id, stack.plan, stack.clock)
    ports_changed = any(None in found.host_ports and found.state != "paused" for found in stopped.values())
    return Resumed(outage.servers, healed, unprotected, ports_changed)


def _refuse_removed(stack_id: str, outage: Outage) -> None:
    if outage.removed:
        raise RigError(
            f"Stack {stack_id} cannot be resumed: it has lost {counted(len(outage.removed), 'container')}.",
            evidence=f"the engine has no {outage.removed[0]}, as after docker rm or docker system prune",
            next_step=f"sim down --stack {stack_id}, which deletes its remaining data, then start it again",
        )


def _protect_running_pods(stack: DocumentedStack, containers: Mapping[str, Inspected]) -> tuple[str, ...]:
    """Apply the policies in pods that ``docker start``, or an interrupted resume, has left without them."""
    restarted = []
    for pod in stack.plan.pods:
        pause = containers[labels.pause_name(stack.id, pod.name)]
        if pause.state == "running" and pause.has_exited_before:
            restarted.append(pod)
    stack.engine.forget_pods()
    with ThreadPoolExecutor(CREATORS) as pool:
        applied = list(pool.map(stack.engine.networking.apply_if_missing, restarted))
    return tuple(
        pod.name
        for pod, was_missing in zip(restarted, applied, strict=True)
        if was_missing and containers[labels.container_name(stack.id, pod.name)].state == "running"
    )


def _require_ports(stack: DocumentedStack, stopped: Mapping[str, Inspected]) -> None:
    for name, container in stopped.items():
        if container.state == "paused":
            continue
        for port in filter(None, container.host_ports):
            if holder := holder_of(stack.engine.client, port):
                raise BadInput(
                    f"Stack {stack.id} cannot be resumed: port {port} is in use by {holder.text or 'another program'}.",
                    evidence=f"{name} publishes it; nothing was started, and the data is kept",
                    next_step=f"free the port, then sim up --stack {stack.id}",
                )


def _start_pods(stack: DocumentedStack, outage: Outage, stopped: Mapping[str, Inspected]) -> None:
    engine = stack.engine

    def stop(server: str) -> None:
        UndoStep("unpause", server).apply(engine)
        if engine.state(server).state == "running":
            engine.stop(server)

    def start(name: str) -> None:
        try:
            (engine.client.api.unpause if stopped[name].state == "paused" else engine.client.api.start)(name)
        except OSError as error:
            raise RigError(
                f"Could not start {name}.", evidence=engine_message(error), next_step="sim doctor"
            ) from error

    with ThreadPoolExecutor(CREATORS) as pool:
        list(pool.map(stop, outage.stranded))
        list(pool.map(start, stopped))
        engine.forget_pods()
        list(pool.map(engine.protect, outage.pods))


def _start_servers(stack: DocumentedStack, outage: Outage, progress: Progress) -> None:
    for fault in reversed(outage.faults):
        apply_all([step for step in fault.undo_steps if step.verb in _BEFORE_START], stack.engine)
    exited = {name for name, found in stack.engine.states().items() if found == "exited" and name in outage.servers}
    for kind in kinds_in(stack.plan):
        if prepare := live_of(kind).before_resume:
            prepare(stack.plan.of_kind(kind.name), exited, partial(edit_file, stack.engine.client, stack.id))
    backend = _ExistingContainers(stack.engine, stack.clock.now_s())
    starter = Starter(backend, stack.clock, stack.probe, partial(_set_up, stack), progress, cores=stack.machine().cpus)
    starter.start_all(replace(stack.plan, servers=tuple(map(stack.plan.server, outage.servers))))


def _set_up(stack: DocumentedStack, server: ServerSpec) -> None:
    if live_of(KINDS[server.kind]).set_up_on_resume:
        stack.set_up(server)


@dataclass(frozen=True, slots=True)
class _ExistingContainers:
    """A :class:`.startup.ContainerBackend` that creates nothing, and has only the logs since ``began_s``."""

    engine: PodEngine
    began_s: float

    def prepare(self, server: ServerSpec) -> None:
        """Does nothing: all pods run by now."""

    def create(self, server: ServerSpec) -> None:
        apply_all((UndoStep("unpause", server.name), UndoStep("start", server.name)), self.engine)

    def kill(self, server: str) -> None:
        self.engine.kill(server)

    def start(self, server: str) -> None:
        self.engine.start(server)

    def states(self) -> Mapping[str, str]:
        return self.engine.states()

    def state(self, server: str) -> ServerState:
        return self.engine.state(server)

    def logs(self, server: str, tail: int | str = "all") -> str:
        lines = [line for _, line in self.engine.log_lines_since(server, self.began_s)]
        return "\n".join(lines[-tail:] if isinstance(tail, int) else lines)


def has_stopped_parts(stack: DocumentedStack) -> bool:
    return is_stopped(stack.engine.client, stack.id) or has_stopped_balancer(stack.engine.client, stack.id)
