"""Restarts a server as Kubernetes does: SIGTERM, the pod's grace period, a new start, then its readiness probe."""

from __future__ import annotations

from dataclasses import dataclass

from sim.clock import Clock
from sim.engine.output.log_excerpt import log_excerpt
from sim.errors import BadInput, NotReady
from sim.stacks.control import Control
from sim.support.stalls import LogStall
from sim.topology.plan.model import ServerSpec

_POLL_S = 0.1
_SIGKILLED = 137


@dataclass(frozen=True, slots=True)
class Restarted:
    """``stop_s``: how long the server took to exit; ``ready_s``: from its new start until it was ready.

    ``killed``: it was still running at the end of its grace period.
    """

    server: str
    stop_s: float
    ready_s: float
    killed: bool = False


def restart(server: ServerSpec, control: Control, clock: Clock) -> Restarted:
    """Restart one server and wait until it is ready.

    Raises BadInput for a paused server, which receives no signal, and NotReady with the end of its log.
    """
    before = control.state(server.name)
    if before.state == "paused":
        raise BadInput(f"{server.name} is paused by a fault: no signal reaches it.", next_step="sim fault heal --all")
    began_s = clock.now_s()
    killed = False
    if before.state == "running":
        control.stop(server.name)
        killed = control.state(server.name).exit_code == _SIGKILLED
    started_s = clock.now_s()
    control.start(server.name)
    _wait_ready(server, control, clock)
    return Restarted(server.name, started_s - began_s, clock.now_s() - started_s, killed)


def _wait_ready(server: ServerSpec, control: Control, clock: Clock) -> None:
    """Raises NotReady at once for a server that exits, else when it stops making progress."""
    began_s = clock.now_s()
    stall = LogStall(began_s, server.ready_timeout_s, lambda: control.logs(server.name))
    while not control.ready(server.name):
        if control.state(server.name).state != "running" or stall.stalled(clock.now_s()):
            raise _not_ready(server, control, clock.now_s() - began_s)
        clock.sleep_s(_POLL_S)


def _not_ready(server: ServerSpec, control: Control, waited_s: float) -> NotReady:
    now = control.state(server.name)
    ended = "" if now.exit_code is None else f", code {now.exit_code}"
    evidence = f"Last log:\n{log_excerpt(control.logs(server.name))}"
    return NotReady(
        server.name, waited_s, f"{now.state}{ended}", evidence=evidence, next_step=f"sim logs {server.name}"
    )
