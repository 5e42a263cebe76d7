"""An entry of sim-accepted.yaml accepts what it names, and nothing else."""

from __future__ import annotations

from dataclasses import replace
from datetime import date

import pytest

from sim.acceptance import parse_acceptances
from sim.errors import BadInput
from sim.verdict import Status
from sim.verify.checks.acceptance import notes_on, with_acceptances
from sim.verify.checks.survives.data.durability import WRITES_LOST

_TODAY = date(2030, 1, 31)
_LOST = WRITES_LOST.failed("Deployment shop/db", "lost", aspect="pod killed")


@pytest.mark.parametrize(
    ("entry", "is_accepted"),
    [
        ("rule: writes-lost", True),
        ("rule: files-lost", False),
        ("cause: no-pvc", True),
        ("cause: writes-lost", False),
        ("rule: writes-lost, subject: '*/db'", True),
        ("rule: writes-lost, subject: '*/web'", False),
        ("rule: writes-lost, aspect: pod killed", True),
        ("rule: writes-lost, aspect: pod deleted", False),
        ("rule: writes-lost, until: '2030-01-31'", True),
        ("rule: writes-lost, until: '2030-01-30'", False),
    ],
)
def test_every_key_of_an_entry_must_match_and_only_a_failure_is_accepted(entry, is_accepted):
    entries = parse_acceptances(f"- {{reason: a cache, {entry}}}", "sim-accepted.yaml")
    results = [_LOST, replace(_LOST, status=Status.UNKNOWN)]
    failure, unknown = with_acceptances(results, entries, _TODAY, cause_of=lambda _: "no-pvc")
    assert bool(failure.accepted) == is_accepted
    assert not unknown.accepted


@pytest.mark.parametrize(
    "text", ["- {rule: writes-lost}", "- {reason: a cache}", "- {rule: a, cause: b, reason: c}", "- [a"]
)
def test_an_incomplete_entry_is_refused(text):
    with pytest.raises(BadInput, match=r"sim-accepted\.yaml:\d"):
        parse_acceptances(text, "sim-accepted.yaml")


def test_an_entry_for_sim_run_gets_no_note() -> None:
    entries = parse_acceptances("- {rule: promise-given-up, reason: One node is enough.}", "file")
    assert notes_on(entries, [], date(2030, 1, 1), all_steps=True) == []


@pytest.mark.parametrize(("all_drills", "count"), [(True, 1), (False, 0)])
def test_an_entry_is_called_unused_only_if_all_drills_have_run(all_drills, count):
    entries = parse_acceptances("- {rule: writes-lost, reason: a cache}", "file")
    kept = WRITES_LOST.passed("Deployment shop/db", "kept")
    assert len(notes_on(entries, [kept], _TODAY, all_steps=False, all_drills=all_drills)) == count
