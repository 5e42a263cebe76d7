"""The events of the drills that have two faults at a time."""

from __future__ import annotations

from dataclasses import dataclass

from sim.checks.timed import Timed
from sim.verify.events import operations as ops
from sim.verify.events.event import Event, Record


@dataclass(frozen=True, kw_only=True)
class Flow(Record):
    """GET requests to a ``path``, or the writes of a ``journey``. ``works`` is None without enough answers."""

    path: str = ""
    journey: str = ""
    is_named: bool
    works: bool | None

    def __str__(self) -> str:
        return f"journey {self.journey}" if self.journey else f"GET {self.path}"


@dataclass(frozen=True, kw_only=True)
class StartedWithout(Event):
    """A new pod of an application that served without these ``dependencies``.

    OK if it became Ready without them; UNSURE if sim did not give it the time that it usually needs.
    """

    op = ops.STARTED_WITHOUT

    dependencies: tuple[str, ...]
    flows: tuple[Flow, ...]
    waited_s: float
    """Since its first container started. The wait has made up for the time that contention took."""
    message: str = ""
    """Why it was not Ready."""
    log: str = ""


@dataclass(frozen=True, kw_only=True)
class SlowedDown(Event, Timed):
    """A client under load while its ``dependency`` was slow; OK if its requests succeeded again under that load."""

    op = ops.SLOWED_DOWN

    dependency: str
    delay_s: float
    rate_per_s: float
    requested: tuple[str, ...]
    """The applications that got the load: the client, or else its own callers."""
    delayed_per_s: float
    """The requests that failed or were slow with it."""
    usual_calls_per_s: float
    slow_calls_per_s: float
    recovery_s: float
    """From the end of the delay until they succeeded, or until sim gave up."""
    message: str = ""
    """How they still failed."""
