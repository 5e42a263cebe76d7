"""The former place of :mod:`sim.result`."""

from sim.result import (
    Details,
    Origin,
    Replacement,
    Result,
    Rule,
    Severity,
    Step,
    StepRun,
    unfinished,
)

__all__ = ["Details", "Origin", "Replacement", "Result", "Rule", "Severity", "Step", "StepRun", "unfinished"]
