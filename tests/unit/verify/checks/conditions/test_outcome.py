"""From results to the verdict of a run."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.not_checked import NotChecked
from sim.result import Severity
from sim.verify.checks.fast import SLOW_SERVER
from sim.verify.checks.outcome import overall_status
from sim.verify.checks.survives.data.durability import WRITES_LOST

_PASS = WRITES_LOST.passed("db", "kept")
_ERROR = WRITES_LOST.failed("db", "lost", severity=Severity.ERROR)
_NOT_CHECKED = WRITES_LOST.unknown("db", "a stand-in ran", not_checked=NotChecked.NO_ACCESS, numbers={"lost": 0})
_MEASUREMENT = SLOW_SERVER.unknown("db", "no objective", not_checked=NotChecked.NO_ACCESS, numbers={"p99_ms": 9})


@pytest.mark.parametrize(
    ("steps", "expected", "if_strict"),
    [
        ([[_PASS, _ERROR]], "FAIL", "FAIL"),
        ([[replace(_ERROR, severity=Severity.WARNING)]], "PASS", "FAIL"),
        ([[replace(_ERROR, severity=Severity.NOTE)]], "PASS", "PASS"),
        ([[replace(_ERROR, accepted="only a cache")]], "PASS", "PASS"),
        ([[_PASS], [_NOT_CHECKED]], "PASS", "UNKNOWN"),
        ([[_NOT_CHECKED]], "UNKNOWN", "UNKNOWN"),
        ([[_PASS], []], "UNKNOWN", "UNKNOWN"),
        ([[_MEASUREMENT, _NOT_CHECKED]], "PASS", "UNKNOWN"),
        ([[replace(_MEASUREMENT, not_checked=None)]], "UNKNOWN", "UNKNOWN"),
    ],
)
def test_what_each_kind_of_result_means_for_the_run(steps, expected, if_strict):
    assert overall_status(steps, strict=False) == expected
    assert overall_status(steps, strict=True) == if_strict
