"""What makes a finding worse, better or undecided between two versions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest

from sim.result import Result, Severity
from sim.verdict import Status
from sim.verify.checks.against import compare_results
from sim.verify.checks.survives.durability import WRITES_LOST

_DB = "Deployment shop/db"
_ERROR = WRITES_LOST.failed(_DB, "lost", severity=Severity.ERROR)
_WARNING = replace(_ERROR, severity=Severity.WARNING)


def _changes(old: Sequence[Result], new: Sequence[Result], **options: bool) -> str:
    changes = compare_results(old, new, **options)
    return ", ".join(part for part in ("worse", "better", "undecided", "unchanged") if getattr(changes, part))


@pytest.mark.parametrize(
    ("old", "new", "expected", "status"),
    [
        (_WARNING, _ERROR, "worse", Status.FAIL),
        (_ERROR, _WARNING, "better", Status.PASS),
        (_ERROR, _ERROR, "unchanged", Status.PASS),
    ],
)
def test_a_lasting_finding_is_compared_by_its_severity(old, new, expected, status):
    assert _changes([old], [new]) == expected
    assert compare_results([old], [new]).status is status
