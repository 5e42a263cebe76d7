"""Writes the history of the live steps, without the user's secrets."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from sim.clock import Clock
from sim.history import TIME_DECIMALS, History, Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.verify.events import operations as ops
from sim.verify.events.event import DRILL_GROUP
from sim.verify.redaction import Redactor

_FREE_TEXT = frozenset({"message", "evidence", "log"})
"""The details that quote a server or an event. Names stay as they are, even if a password is called the same."""
_MAX_TEXT_LENGTH = 600


@dataclass(frozen=True, slots=True)
class Recorder:
    """Appends redacted observations to the history.

    ``part`` is the step or drill that they belong to. ``secrets`` grow while it runs.
    """

    history: History
    clock: Clock
    origin_s: float
    secrets: Collection[str] = field(repr=False)
    part: str = ""
    inventories: Sequence[Inventory] = field(default=(), repr=False)
    drill_group: int = 0
    _redacted: dict[str, str] = field(default_factory=dict, repr=False)
    """A server that is down repeats one message thousands of times."""

    def of(self, part: str) -> Recorder:
        """A recorder for another step or drill."""
        return replace(self, part=part, _redacted={})

    def observations(self, *parts: str) -> tuple[Observation, ...]:
        return tuple(observation for observation in self.history if observation.scenario in parts)

    def record(self, op: str, target: str, outcome: Outcome, *, actor: str = "rig", **detail: Any) -> None:
        self.record_at(self.clock.now_s(), op, target, outcome, actor=actor, **detail)

    def leave_out(self, what: str, why: str, *, on_purpose: bool = True, owed: bool = False) -> None:
        """Records that something was not tried.

        ``owed``: unless the step has other evidence, it is UNKNOWN. See :func:`.left_out.left_out` for the rest.
        """
        self.record(ops.LEFT_OUT, "", outcome_of(on_purpose), what=what, why=why, owed=owed)

    def record_at(
        self, now_s: float, op: str, target: str, outcome: Outcome, *, actor: str = "rig", **detail: Any
    ) -> None:
        for key in _FREE_TEXT.intersection(detail):
            text = detail[key]
            if text not in self._redacted:
                self._redacted[text] = Redactor.of(self.inventories, self.secrets).text(text)[-_MAX_TEXT_LENGTH:]
            detail[key] = self._redacted[text]
        if self.drill_group:
            detail[DRILL_GROUP] = self.drill_group
        t_s = round(now_s - self.origin_s, TIME_DECIMALS)  # as in the file, so that sim judge gives the same figures
        self.history.append(Observation(t_s, self.part, actor, op, target, outcome, detail))


def outcome_of(worked: object) -> Outcome:
    return Outcome.OK if worked else Outcome.FAILED
