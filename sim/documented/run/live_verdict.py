"""A scenario's verdict as it is shown while the run goes on."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Self

from sim.documented.record import ScenarioResult
from sim.verdict import Status


@dataclass(frozen=True, slots=True)
class LiveVerdict:
    """Two are equal whatever their wording. ``reason`` is redacted, because it is printed."""

    scenario: str
    status: Status
    reason: str = field(default="", compare=False)
    beyond_fidelity: bool = False
    known_contradiction: bool = False

    @classmethod
    def of(cls, result: ScenarioResult) -> Self:
        """From a written record, which is redacted."""
        return cls(result.name, result.verdict, result.reason, result.beyond_fidelity, bool(result.contradiction))


@dataclass(frozen=True, slots=True)
class VerdictUpdate:
    """``done`` of ``total`` scenarios have a verdict. ``corrects``: what was shown before, if the report differs."""

    verdict: LiveVerdict
    done: int
    total: int
    remaining_s: float | None = None
    corrects: LiveVerdict | None = None
