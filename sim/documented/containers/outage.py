"""Finds what has stopped in a stack although no fault holds it: after a reboot, or after a server's crash."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any

from sim.documented.servers.rabbitmq.balanced import balancer_ports
from sim.engine import labels
from sim.engine.connection import no_answer
from sim.stacks.saved import active_faults, state
from sim.stacks.undo import ActiveFault
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class Inspected:
    """A container. ``host_ports`` has None for each that the engine chooses anew at every start."""

    state: str
    started_at: datetime
    has_exited_before: bool = False
    host_ports: tuple[int | None, ...] = ()


@dataclass(frozen=True, slots=True)
class Outage:
    """What a resume has to do. It is false when there is nothing."""

    removed: tuple[str, ...] = ()
    """Containers that no longer exist."""
    pods: tuple[str, ...] = ()
    """Pods whose pause container does not run."""
    servers: tuple[str, ...] = ()
    """Servers to start, or to wait for."""
    stranded: tuple[str, ...] = ()
    """Those of them that have lost their pod's network. One that still runs has to stop first."""
    faults: tuple[ActiveFault, ...] = ()
    """Faults that end, because they lost a pod or their sim process."""
    balancer: bool = False

    def __bool__(self) -> bool:
        return bool(self.removed or self.pods or self.servers or self.balancer)


def inspect_stack(client: docker.DockerClient, stack_id: str) -> dict[str, Inspected]:
    """The stack's pause containers, servers and load balancer by container name. Raises RigError without an answer."""
    roles = {labels.ROLE_PAUSE, labels.ROLE_SERVER, labels.ROLE_BALANCER}
    found = {}
    try:
        filters = {"label": f"{labels.STACK}={stack_id}"}
        for container in client.containers.list(all=True, filters=filters, ignore_removed=True):
            if container.labels.get(labels.ROLE) in roles:
                found[container.name] = _inspected(container.attrs)
    except OSError as error:
        raise no_answer(error) from error
    return found


def _inspected(attributes: Mapping[str, Any]) -> Inspected:
    status = attributes["State"]
    bindings = attributes["HostConfig"]["PortBindings"] or {}
    return Inspected(
        status["Status"],
        datetime.fromisoformat(status["StartedAt"]),
        datetime.fromisoformat(status["FinishedAt"]).year > 1,
        tuple(int(bound[0]["HostPort"] or 0) or None for bound in bindings.values()),
    )


def find_outage(client: docker.DockerClient, saved: state.StackState) -> Outage:
    """The stack's outage as the engine shows it now."""
    containers = inspect_stack(client, saved.id)
    interrupted = state.resume_marker(saved.id).exists()
    return outage_of(saved.id, saved.plan, containers, active_faults.load(saved.id), interrupted=interrupted)


def has_ever_stopped(client: docker.DockerClient, saved: state.StackState) -> bool:
    """Whether a pause container has exited since the stack's start, even if it runs again."""
    containers = inspect_stack(client, saved.id)
    pauses = (containers.get(labels.pause_name(saved.id, pod.name)) for pod in saved.plan.pods)
    return any(pause.has_exited_before for pause in pauses if pause)


def outage_of(
    stack_id: str,
    plan: Plan,
    containers: Mapping[str, Inspected],
    faults: Sequence[ActiveFault],
    *,
    interrupted: bool = False,
) -> Outage:
    """The outage that these containers show. After an ``interrupted`` resume, a running server may not be ready."""
    pauses = {pod.name: labels.pause_name(stack_id, pod.name) for pod in plan.pods}
    mains = {server.name: labels.container_name(stack_id, server.name) for server in plan.servers}
    balancers = [labels.balancer_name(stack_id)] if balancer_ports(plan) else []
    if removed := [name for name in (*mains.values(), *pauses.values(), *balancers) if name not in containers]:
        return Outage(removed=tuple(removed))
    stranded = [
        server.name
        for server in plan.servers
        if _is_stranded(containers[mains[server.name]], containers[pauses[server.pod]])
    ]
    ended = [fault for fault in faults if active_faults.is_orphaned(fault) or _touches(fault, stranded)]
    held: set[str] = set()
    for fault in faults:
        if fault not in ended:
            held.update(step.server for step in fault.undo_steps if step.verb in {"start", "unpause"})
    down = [name for name in mains if interrupted or name in stranded or containers[mains[name]].state != "running"]
    return Outage(
        pods=tuple(pod for pod, name in pauses.items() if containers[name].state != "running"),
        servers=tuple(name for name in down if name not in held),
        stranded=tuple(stranded),
        faults=tuple(ended),
        balancer=any(containers[name].state != "running" for name in balancers),
    )


def _is_stranded(server: Inspected, pause: Inspected) -> bool:
    if pause.state not in {"running", "paused"}:
        return True
    return pause.has_exited_before and server.started_at < pause.started_at


def _touches(fault: ActiveFault, servers: Collection[str]) -> bool:
    return any(step.server in servers for step in fault.undo_steps)
