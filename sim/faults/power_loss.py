"""A power loss: servers end at once, and their volumes lose what was written but not synced.

It can only strike servers that were restarted for it, inside :func:`on_volatile_disks`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime

from sim.errors import RigError
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by, wait_for_effect
from sim.faults.recovery import all_serving
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.power_loss import Canary, NoDiskError, VolatileDisks
from sim.stacks.undo import ActiveFault, UndoStep, apply_all

_READY_S = 300.0
"""As long as the nodes of a cluster wait for each other."""
_NEEDS = "a rootful engine on Linux 5.8 or later with loop devices; for a stack of an earlier version, sim down and up"


@dataclass(frozen=True, slots=True)
class PowerLoss:
    """``ready`` returns whether a server answers by its protocol. It can be injected once."""

    servers: Sequence[str]
    ready: Callable[[str], bool]
    disks: VolatileDisks
    name: str = "power loss"

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        canaries: list[Canary] = []

        def cut(_: Control) -> None:
            with closing(self.disks):
                self.disks.cut(context.clock.now_s)
                canaries.append(self.disks.restore())

        starts = _starts(self.servers)
        strike = FaultStep(cut, lambda _: EffectCheck(canaries[0].proves_the_cut, str(canaries[0])), 0.0)
        heal = heal_by(starts, lambda control: all_serving(control, self.servers, self.ready), _READY_S)
        return fault_handle(context, self.name, self.target, strike, heal, starts)


def _starts(servers: Sequence[str]) -> tuple[UndoStep, ...]:
    return tuple(UndoStep("start", server) for server in servers)


@contextmanager
def on_volatile_disks(
    context: ScenarioContext, servers: Sequence[str], ready: Callable[[str], bool]
) -> Iterator[PowerLoss]:
    """Restarts the servers on disks whose power can be cut. They end on their own volumes. Raises RigError."""
    control, began_at = context.control, datetime.now(UTC).isoformat(timespec="milliseconds")
    moved = ActiveFault("on a disk for a power loss", tuple(servers), _starts(servers), began_at)
    control.record_fault(moved)
    try:
        with closing(control.volatile_disks(servers)) as disks:
            back = wait_for_effect(context, lambda control: all_serving(control, servers, ready), _READY_S)
            if not back.seen:
                raise RigError("A server did not restart on the disk for a power loss.", evidence=back.evidence)
            disks.sync()
            yield PowerLoss(servers, ready, disks)
    except NoDiskError as error:
        raise RigError(f"No power loss: {error.what}.", next_step=_NEEDS) from error
    finally:
        apply_all(moved.undo_steps, control)
        control.clear_fault(moved)
