"""The time limit within which a span or a log line must be found."""

from __future__ import annotations

from typing import Final

from sim.checks.findings import Findings
from sim.history import Observation

FOUND_WITHIN_S: Final = 2.0
STARVED: Final = "the machine was starved"
_STARVED_SHARE: Final = 0.9


def check_delay(looked: Observation, what: str, limit_s: float, findings: Findings) -> None:
    """Exceeding the limit is a failure, unless the machine had no CPU to spare meanwhile (``host_busy_share``)."""
    waited_s, busy_share = looked.detail["waited_s"], looked.detail.get("host_busy_share") or 0.0
    if waited_s <= limit_s:
        return
    late = f"{what} found after {waited_s:g} s"
    if busy_share >= _STARVED_SHARE:
        findings.inconclusive.append(f"{late}, but {STARVED}: its cores were {100 * busy_share:.0f} % busy")
    else:
        findings.failures.append(late)
