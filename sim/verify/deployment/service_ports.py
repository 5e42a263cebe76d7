"""Step 3: tries each port of each Service."""

from __future__ import annotations

import time
from dataclasses import dataclass
from functools import partial

from sim.manifests.discover.connections.spare_ports import is_spare
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.mesh import accepts_everything
from sim.verify.cluster.recorder import outcome_of
from sim.verify.cluster.rollout import running_s
from sim.verify.events import start as events

_STAND_IN_LISTEN_TIMEOUT_S = 3.0
_PROGRAM_LISTEN_TIMEOUT_S = 45.0


@dataclass(slots=True)
class _Attempt:
    """A port to connect to. ``refusal`` is empty once it has accepted a connection."""

    service: Service
    port: ServicePort
    has_stand_in: bool
    refusal: str = "not tried"


def try_services(platform: Deployed) -> None:
    """Connects to each port of each Service, and records the outcome.

    It retries, since a program without a readiness probe may listen a little after its pod is Ready.
    """
    attempts = _attempts(platform)

    def still_refusing() -> list[_Attempt]:
        for attempt in attempts:
            if attempt.refusal:
                attempt.refusal = _refusal(platform, attempt.service, attempt.port)
        return [attempt for attempt in attempts if attempt.refusal]

    platform.say("connecting to each Service")
    wait = partial(poll, still_refusing, platform.recorder.clock, poll_s=0.5)
    wait(deadline_s=_STAND_IN_LISTEN_TIMEOUT_S, satisfied=lambda left: not left)
    wait(deadline_s=_PROGRAM_LISTEN_TIMEOUT_S, satisfied=lambda left: all(attempt.has_stand_in for attempt in left))
    platform.cluster.raise_if_stopped()
    for attempt in attempts:
        platform.recorder.record(
            events.ServicePortCheck(
                target=str(attempt.service.id),
                outcome=outcome_of(not attempt.refusal),
                port=attempt.port.number,
                message=attempt.refusal,
                stand_in=attempt.has_stand_in,
            )
        )


def may_listen_soon(platform: Deployed, workload: Workload) -> bool:
    """Whether a Service's port refuses connections, while a pod of this program is new."""
    if all(running_s(pod, time.time()) > _PROGRAM_LISTEN_TIMEOUT_S for pod in platform.view.ready_pods(workload)):
        return False
    own = (each for each in _attempts(platform) if workload.id in (other.id for other in each.service.workloads))
    return any(_refusal(platform, attempt.service, attempt.port) for attempt in own if not attempt.has_stand_in)


def _attempts(platform: Deployed) -> list[_Attempt]:
    """One for each TCP port of the Services that have an address and a running workload.

    A spare port has no endpoint to connect to, and step 1 has warned of it.
    """
    running = {workload.id for workload in platform.running()}
    attempts = []
    for service in platform.inventory.services:
        workloads = [workload for workload in service.workloads if workload.id in running]
        if service.headless or not workloads or _leave_out_if_in_mesh(platform, service):
            continue
        has_stand_in = any(map(platform.has_stand_in, workloads))
        ports = (port for port in service.ports if not is_spare(port, service, service.workloads, platform.inventory))
        attempts += [_Attempt(service, port, has_stand_in) for port in ports if port.protocol == "TCP"]
    return attempts


def _leave_out_if_in_mesh(platform: Deployed, service: Service) -> bool:
    """Whether it is behind a mesh's proxy. If so, records that its ports are not tried, here or during the drills."""
    mesh = next(filter(None, map(platform.mesh, service.workloads)), "")
    if mesh:
        platform.recorder.leave_out(f"the ports of {service.id}", accepts_everything(mesh))
    return bool(mesh)


def _refusal(platform: Deployed, service: Service, port: ServicePort) -> str:
    """Why a connection to that port fails; empty if all its endpoints accept one."""
    backends = platform.view.backends(service, port)
    if not backends:
        return "it has no endpoint for that port"
    for backend in backends:
        if refusal := platform.relay.refusal(backend.address, backend.port):
            return f"port {backend.port} of its pod: {refusal}"
    return ""
