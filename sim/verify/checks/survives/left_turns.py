"""Step 5: the drills for which ``--minutes`` has left no time."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.events.drills import TurnLeftOut

OUT_OF_TIME = Rule(
    "drill-out-of-time",
    Step.SURVIVES,
    Severity.ERROR,
    "A drill did not fit into the time",
    finds="With `--minutes`, the time was used up before these drills of a workload. It is reported as not checked.",
    reason="The verdict does not cover them, so a defect that only they show goes unnoticed.",
    fix="Give more --minutes, or run them with --drills.",
    can_fail=False,
)


def judge_left_turns(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    options: dict[str, dict[str, None]] = defaultdict(dict)
    for left in TurnLeftOut.all_in(observations):
        if left.is_for_time:
            options[left.target][left.option] = None
    for subject, own in options.items():
        details: Details = {"place": subjects.place(subject), "origin": Origin.SIM, "fix": f"--drills {','.join(own)}"}
        message = f"No time was left for: {', '.join(own)}."
        yield OUT_OF_TIME.unknown(subject, message, **details | not_checked(NotChecked.LEFT_OUT))
