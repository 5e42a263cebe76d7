"""The debrief of an exercise, for the terminal, as Markdown and as a page. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sim.exercises.losses import Blame
from sim.exercises.record import Ending, ExerciseRecord
from sim.report.runbook_sections import RunbookSection
from sim.support.wording import counted

_ENDINGS = {
    Ending.RECOVERED: "You have repaired it.",
    Ending.GAVE_UP: "You gave up, so the repair below is sim's.",
    Ending.OUT_OF_TIME: "The time ran out, so the repair below is sim's.",
}
_WITHOUT_AN_ACTION = "It has ended without an action that sim saw: by itself, or through a client of your own."


def clock_text(seconds: float) -> str:
    """``2:05``."""
    minutes, rest = divmod(round(abs(seconds)), 60)
    return f"{'-' if seconds <= -1 else ''}{minutes}:{rest:02d}"


def summary(record: ExerciseRecord) -> list[RunbookSection]:
    is_unexplained = record.ending is Ending.RECOVERED and record.first_action_s is None
    ending = _WITHOUT_AN_ACTION if is_unexplained else _ENDINGS[record.ending]
    return [
        RunbookSection("The incident", (f"{record.title}. {record.cause}", ending)),
        RunbookSection("Times since it began", tuple(_times(record))),
        RunbookSection("What it cost", tuple(_costs(record))),
    ]


def debrief(record: ExerciseRecord) -> list[RunbookSection]:
    timeline = (f"{clock_text(entry.at_s)} {entry.kind}: {entry.text}" for entry in record.timeline)
    again = f"sim drill --exercise {record.incident} --seed {record.seed} --stack {record.stack}"
    return [
        *summary(record),
        RunbookSection("The reference repair", ("Any other that works counts, too.",), tuple(record.reference_repair)),
        RunbookSection("Timeline", tuple(timeline)),
        RunbookSection("About this exercise", (*record.differences, "To repeat it:"), (again,)),
    ]


def _times(record: ExerciseRecord) -> Iterator[str]:
    times_s = {
        "To the page": record.paged_s,
        "To the first action": record.first_action_s,
        "To recovery": record.recovered_s,
    }
    for what, at_s in times_s.items():
        yield f"{what}: {'none' if at_s is None else clock_text(at_s)}"


def _costs(record: ExerciseRecord) -> Iterator[str]:
    yield f"{counted(record.acknowledged, 'order')} acknowledged, and {record.failed} refused or not answered."
    if record.count_failure:
        yield f"Whether any was lost or repeated is unknown, since they could not be counted: {record.count_failure}"
        return
    yield _by_blame("Lost", record.lost)
    yield _by_blame("Repeated", record.repeated)
    if record.queued:
        yield f"Still in a queue: {record.queued}."


def _by_blame(what: str, orders: Mapping[Blame, int]) -> str:
    text = f"{what}: {orders.get(Blame.INCIDENT, 0)} by the incident, {orders.get(Blame.REPAIR, 0)} by the repair"
    if either := orders.get(Blame.EITHER):
        return f"{text}, and {either} by either: the data could not be read in between."
    return f"{text}."
