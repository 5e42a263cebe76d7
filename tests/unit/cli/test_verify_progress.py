"""The progress of ``sim verify`` in a log."""

from __future__ import annotations

import pytest

from sim.cli.verify.output import showing_progress
from sim.support.waiting_text import waiting_text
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


def test_a_log_gets_no_line_for_each_second_of_a_wait(capsys):
    with showing_progress() as progress:
        for waited_s, names in ((0, "abc"), (1, "abc"), (40, "abc"), (41, "c"), (42, "c")):
            progress(waiting_text("rollout", list(names), "to recover", waited_s=waited_s, left_s=100 - waited_s))
    assert capsys.readouterr().err.splitlines() == [
        "rollout: waiting for a, b and 1 more to recover",
        "rollout: waiting up to 59 s more for c to recover",
    ]
