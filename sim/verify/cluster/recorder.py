"""Writes the history of the live steps, without the user's secrets."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from sim.clock import Clock
from sim.history import TIME_DECIMALS, History, Observation, Outcome
from sim.support.log_excerpts import shortened
from sim.support.redaction import GATE
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.event import COPY, DRILL_GROUP, FREE_TEXT, Event, TrackId
from sim.verify.events.start import LeftOut

FAULT_BEGINS = "fault-begins"
_MAX_TEXT_LENGTH = 600


@dataclass(frozen=True, slots=True)
class Recorder:
    """Appends redacted observations to the history.

    ``part`` is the step or drill that they belong to.
    """

    history: History
    clock: Clock
    origin_s: float
    part: str = ""
    drill_group: int = 0
    copy: int = FIRST_COPY

    @property
    def track(self) -> TrackId:
        return TrackId(self.copy, self.drill_group)

    def elapsed_s(self) -> float:
        """The present time, as the history has it."""
        return self._since_origin_s(self.clock.now_s())

    def of(self, part: str) -> Recorder:
        """A recorder for another step or drill."""
        return replace(self, part=part)

    def observations(self, *parts: str) -> tuple[Observation, ...]:
        return tuple(observation for observation in self.history if observation.scenario in parts)

    def record(self, event: Event, *, at_s: float | None = None, actor: str = "rig") -> None:
        """Appends the event. ``at_s``: the time of the clock at which it happened, if that is not now."""
        t_s = self._since_origin_s(self.clock.now_s() if at_s is None else at_s)
        detail = self._with_track(event.to_detail(_quoted))
        self.history.append(Observation(t_s, self.part, actor, event.op, event.target, event.outcome, detail))

    def announce(self, op: str, target: str) -> None:
        """Tells whoever looks on what is under way. The history gets it later, with its outcome."""
        self.history.scratch().append(Observation(self.elapsed_s(), self.part, "rig", op, target, Outcome.OK))

    def leave_out(self, what: str, why: str, *, on_purpose: bool = True, needs_evidence: bool = False) -> None:
        """Records that something was not tried.

        ``needs_evidence``: unless the step has other evidence, it is UNKNOWN. See :func:`.left_out.left_out` for the
        rest.
        """
        self.record(LeftOut(target="", outcome=outcome_of(on_purpose), what=what, why=why, owed=needs_evidence))

    def record_at(
        self, now_s: float, op: str, target: str, outcome: Outcome, *, actor: str = "rig", **detail: Any
    ) -> None:
        """Appends a line of the ledger writers, which ``sim run`` shares. All other code uses :meth:`record`."""
        for key in FREE_TEXT.intersection(detail):
            detail[key] = _quoted(detail[key])
        t_s = self._since_origin_s(now_s)
        self.history.append(Observation(t_s, self.part, actor, op, target, outcome, self._with_track(detail)))

    def _since_origin_s(self, at_s: float) -> float:
        return round(at_s - self.origin_s, TIME_DECIMALS)  # as in the file, so that sim judge gives the same figures

    def _with_track(self, detail: dict[str, Any]) -> dict[str, Any]:
        if self.copy != FIRST_COPY:
            detail = detail | {COPY: self.copy}
        return detail | {DRILL_GROUP: self.drill_group} if self.drill_group else detail


def _quoted(text: str) -> str:
    return text and shortened(GATE.redact(text), _MAX_TEXT_LENGTH)


def outcome_of(worked: object) -> Outcome:
    return Outcome.OK if worked else Outcome.FAILED
