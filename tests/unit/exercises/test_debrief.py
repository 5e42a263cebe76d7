"""What a debrief says, and the exit code of its exercise."""

from dataclasses import replace

import pytest

from sim.exercises.debrief import debrief
from sim.exercises.losses import Blame
from sim.exercises.record import Ending, Entry, ExerciseRecord, Kind
from sim.report.runbook_files import as_html, as_markdown

_REPAIRED = ExerciseRecord(
    stack="dev",
    seed=7,
    incident="lost-quorum",
    title="No quorum",
    cause="Two nodes are down.",
    reference_repair=["sim restart a b"],
    differences=["Shorter waits."],
    ending=Ending.RECOVERED,
    timeline=[Entry(65.0, Kind.CUSTOMERS, "orders fail: <script>")],
    paged_s=20.0,
    first_action_s=None,
    recovered_s=125.0,
    acknowledged=40,
    failed=3,
    lost={},
    repeated={},
    queued=0,
)


@pytest.mark.parametrize(
    ("change", "exit_code", "words"),
    [
        ({}, 0, "Lost: 0 by the incident, 0 by the repair."),
        ({}, 0, "without an action that sim saw"),
        ({"first_action_s": 30.0}, 0, "You have repaired it."),
        ({"lost": {Blame.INCIDENT: 2}}, 0, "Lost: 2 by the incident, 0 by the repair."),
        ({"lost": {Blame.REPAIR: 9}}, 1, "Lost: 0 by the incident, 9 by the repair."),
        ({"repeated": {Blame.REPAIR: 1}}, 1, "Repeated: 0 by the incident, 1 by the repair."),
        ({"lost": {Blame.EITHER: 4}}, 3, "4 by either"),
        ({"count_failure": "no login"}, 3, "lost or repeated is unknown"),
        ({"ending": Ending.GAVE_UP}, 1, "You gave up"),
    ],
)
def test_only_the_trainees_own_harmless_repair_passes(change, exit_code, words):
    record = replace(_REPAIRED, **change)
    assert record.exit_code == exit_code
    assert words in as_markdown("Debrief", debrief(record))


def test_the_page_has_times_repair_and_timeline_as_text():
    page = as_html("Debrief", debrief(_REPAIRED), has_report=False)
    for words in ("To the page: 0:20", "first action: none", "To recovery: 2:05", "<pre>sim restart a b</pre>"):
        assert words in page
    assert "1:05 customers: orders fail: &lt;script&gt;" in page
    assert "index.html" not in page
