"""The time limit within which a span or a log line must be found."""

from __future__ import annotations

from typing import Final

from sim.checks.findings import Findings
from sim.history import Observation

FOUND_WITHIN_S: Final = 2.0


def check_delay(looked: Observation, what: str, limit_s: float, findings: Findings) -> None:
    if (waited_s := looked.detail["waited_s"]) > limit_s:
        findings.late_at(f"{what} found after {waited_s:g} s", looked, waited_s)
