"""Loads a single server at a fixed rate: a warm-up, the measurement, and a control while the server is paused."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace
from typing import Generic, Protocol, TypeVar

from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP
from sim.errors import SimError
from sim.faults.pause import Pause
from sim.load.direct import DirectLoad, Worker
from sim.load.open_loop import Segment
from sim.load.timed_actions import TimedAction
from sim.scenario import ScenarioContext

from .checks.direct import MEASURED_S
from .recording import record
from .shop_load import inject_until_closed

WARM_UP_S = 2.0
CONTROL_S = 4.0
STALL_S = 1.0
_LONGER_WHEN_REPEATED = 4
"""Other work on the machine spoils many seconds, so seven steady ones in a row take longer to come."""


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


def load_server(context: ScenarioContext, server: str, workers: Sequence[Worker], segments: Sequence[Segment]) -> None:
    """Run and record each segment. In the last one, the control, the server is paused for a while."""
    engine = DirectLoad(workers, context.clock, context.rng, modelled=context.servers.modelled)
    with ExitStack() as fault:
        for segment in segments:
            actions = stall_actions(context, fault, server) if segment.name == CONTROL else ()
            record(context, engine.name, server, engine.play(in_attempt(segment, context.attempt), actions))


def in_attempt(segment: Segment, attempt: int) -> Segment:
    if attempt == 1 or segment.name in {WARM_UP, CONTROL}:
        return segment
    return replace(segment, duration_s=_LONGER_WHEN_REPEATED * segment.duration_s)


def stall_actions(context: ScenarioContext, fault: ExitStack, server: str) -> tuple[TimedAction, ...]:
    """The control: pause the server for :data:`STALL_S` during a segment. ``fault`` resumes it in any case."""
    pause = TimedAction(STALL_S, lambda: inject_until_closed(fault, Pause(server), context))
    return pause, TimedAction(2 * STALL_S, fault.close)


def usual_segments(rate_per_s: float, measured_s: float = MEASURED_S) -> tuple[Segment, ...]:
    return (
        Segment(WARM_UP, rate_per_s, WARM_UP_S),
        Segment(MEASURED, rate_per_s, measured_s),
        Segment(CONTROL, rate_per_s, CONTROL_S),
    )
