"""What makes a finding worse, better or undecided between two versions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest

from sim.facts import Facts
from sim.not_checked import NotChecked
from sim.result import Result, Rule, Severity, Step
from sim.verdict import Fidelity, Status
from sim.verify.checks.against import compare_results
from sim.verify.checks.left_out import left_out
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.checks.survives.data.durability import WRITES_LOST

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


_KEPT = WRITES_LOST.passed(_DB, "kept")
_NOTE = replace(_ERROR, severity=Severity.NOTE)
_ONE_ROW = replace(_ERROR, extent={"rows": 1})
_DOUBT = WRITES_LOST.unknown(_DB, "not known")
_ALONE = SINGLE_POINT.failed(_DB, "down")
_SKIPPED = left_out(Step.SURVIVES, "to drain", "no consent")
_ON_ANOTHER_IMAGE = replace(_KEPT, fidelity=Fidelity.SAME_SOFTWARE)
_AUDITED = Rule("audited", Step.ACCEPTED, Severity.ERROR, "A mistake")
_CASES = {
    "a new doubt": ([_KEPT], [_DOUBT], "undecided"),
    "newly not checked, although its image ran": ([_KEPT], [replace(_DOUBT, not_checked=NotChecked.NO_ACCESS)], ""),
    "new, but accepted": ([_KEPT], [replace(_ERROR, accepted="a cache")], ""),
    "a new note": ([_KEPT], [_NOTE], ""),
    "a warning became a note": ([_WARNING], [_NOTE], "unchanged"),
    "an error became a note": ([_ERROR], [_NOTE], "better"),
    "it has grown": ([_ONE_ROW], [replace(_ERROR, extent={"rows": 2})], "worse"),
    "it has a further part": ([_ONE_ROW], [replace(_ERROR, extent={"rows": 1, "keys": 1})], "worse"),
    "it is as large": ([_ONE_ROW], [_ONE_ROW], "unchanged"),
    "an earlier release did not keep its size": ([_ERROR], [_ONE_ROW], "unchanged"),
    "other facts of the same finding": ([_ERROR], [replace(_ERROR, facts=Facts(reason="Error"))], "unchanged"),
    "new, and another drill had been skipped": ([_KEPT, _SKIPPED], [_ERROR], "worse"),
    "new, and its drill may have been skipped": ([_SKIPPED], [_ERROR], "undecided"),
    "it had passed on another image": ([_ON_ANOTHER_IMAGE], [_ERROR], "undecided"),
    "it had passed on this image too": ([_ON_ANOTHER_IMAGE, _KEPT], [_ERROR], "worse"),
    "a PASS for all has no image": ([replace(_ON_ANOTHER_IMAGE, subject="")], [_ERROR], "worse"),
    "gone, with a PASS and a doubt": ([_ERROR], [_KEPT, _DOUBT], "undecided"),
    "gone, and its step has looked": ([_ALONE], [_KEPT], "better"),
    "gone with its step": ([_ALONE], [], ""),
    "gone, but its workload is in doubt": ([_ALONE, _DOUBT], [_KEPT, _DOUBT], ""),
    "another aspect in step 1": (
        [_AUDITED.failed(_DB, "no", aspect="a")],
        [_AUDITED.failed(_DB, "no", aspect="b")],
        "worse, better",
    ),
    "new in step 1, of which a part was not checked": (
        [_AUDITED.unknown("", "no server", not_checked=NotChecked.NO_ACCESS)],
        [_AUDITED.failed(_DB, "no")],
        "worse",
    ),
    "new in step 1, which was undecided": ([_AUDITED.unknown("", "unread")], [_AUDITED.failed(_DB, "no")], "undecided"),
}


@pytest.mark.parametrize("case", _CASES)
def test_a_change_counts_only_where_both_sides_could_be_judged(case):
    old, new, expected = _CASES[case]
    assert _changes(old, new) == expected


@pytest.mark.parametrize(("is_whole", "expected"), [(True, "better"), (False, "")])
def test_nothing_is_better_in_a_version_that_was_read_in_part(is_whole, expected):
    assert _changes([_ERROR], [_KEPT], new_is_whole=is_whole) == expected
