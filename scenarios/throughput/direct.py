"""The parts of a load on a single server: its connections, its generator, and a control while it is paused."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from typing import Generic, Protocol, TypeVar

from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP
from sim.errors import SimError
from sim.faults.pause import Pause
from sim.load.direct import DirectLoad, Worker
from sim.load.open_loop import Segment
from sim.load.stages import GRACE_S
from sim.load.timed_actions import TimedAction
from sim.scenario import ScenarioContext

from .checks.direct import MEASURED_S
from .shop_load import inject_until_closed

WARM_UP_S = 2.0
CONTROL_S = 4.0
STALL_S = 1.0


class _Closing(Protocol):
    def close(self) -> None: ...


Session = TypeVar("Session", bound=_Closing)


class ReconnectingSession(Generic[Session]):
    """A connection that is opened at its first use, and again after an error."""

    def __init__(self, opened: Callable[[], Session]) -> None:
        self._opened = opened
        self._session: Session | None = None

    def use(self, act: Callable[[Session], None]) -> None:
        if self._session is None:
            self._session = self._opened()
        try:
            act(self._session)
        except SimError:
            self.close()
            raise

    def close(self) -> None:
        session, self._session = self._session, None
        if session is not None:
            session.close()


def direct_load(context: ScenarioContext, workers: Sequence[Worker]) -> DirectLoad:
    """A generator for a rising rate, which gives up on the backlog of an overload."""
    return DirectLoad(workers, context.clock, context.rng, modelled=context.servers.modelled, grace_s=GRACE_S)


def stall_actions(
    context: ScenarioContext, fault: ExitStack, server: str, at_s: float = STALL_S
) -> tuple[TimedAction, ...]:
    """The control: pause the server for :data:`STALL_S` during a segment. ``fault`` resumes it in any case."""
    pause = TimedAction(at_s, lambda: inject_until_closed(fault, Pause(server), context))
    return pause, TimedAction(at_s + STALL_S, fault.close)


def usual_segments(rate_per_s: float, measured_s: float = MEASURED_S) -> tuple[Segment, ...]:
    return (
        Segment(WARM_UP, rate_per_s, WARM_UP_S),
        Segment(MEASURED, rate_per_s, measured_s),
        Segment(CONTROL, rate_per_s, CONTROL_S),
    )
