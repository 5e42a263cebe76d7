"""The progress of ``sim verify`` in a log."""

from __future__ import annotations

import pytest

from sim.cli.verify.output import showing_progress
from sim.support.wording import Milestone, Notice, labelled

_SAID = (
    Milestone("5 Survives?"),
    "outage: waiting for 9 writes",
    "outage: waiting for 8 writes",
    Notice("warning: little memory"),
    labelled("old version", Milestone("drill 1 of 2, outage: db")),
    labelled("old version", "outage: ready"),
)


@pytest.mark.parametrize(("is_long", "printed"), [(True, (0, 3, 4)), (False, range(6))])
def test_a_long_run_logs_only_its_milestones_and_notices(capsys, is_long, printed):
    with showing_progress(is_long=is_long) as progress:
        for text in _SAID:
            progress(text)
    assert capsys.readouterr().err.splitlines() == [_SAID[number] for number in printed]
