"""The lines with which ``sim run`` shows a verdict while it goes on, for 80 columns.

They are indented, so that a script that looks for the final table's rows in both streams finds each once.
"""

from __future__ import annotations

from textwrap import wrap

import click

from sim.documented.report.summary import KNOWN
from sim.documented.run.live_verdict import LiveVerdict, VerdictUpdate
from sim.history import Observation
from sim.report.printable import one_line
from sim.support.contention import MOST_ATTEMPTS
from sim.support.durations import remaining_text
from sim.verdict import Status

_COLUMNS = 80
_NAME_COLUMNS = 46
_INDENT = " " * len("  UNKNOWN ")
_MOST_REASON_LINES = 3
_COLOURS = {Status.PASS: "green", Status.FAIL: "red", Status.UNKNOWN: "yellow"}


def verdict_lines(update: VerdictUpdate, *, coloured: bool) -> list[str]:
    verdict = update.verdict
    status = f"{KNOWN if verdict.known_contradiction else verdict.status:<7}"
    if coloured:
        status = click.style(status, fg="cyan" if _qualifier(verdict) else _COLOURS[verdict.status])
    lines = [f"  {status} {verdict.scenario:<{_NAME_COLUMNS}} {progress_of(update)}"]
    if verdict.status is not Status.PASS:
        reason = _qualifier(verdict) + one_line(verdict.reason)
        wrapped = wrap(reason, _COLUMNS - len(_INDENT), max_lines=_MOST_REASON_LINES, break_on_hyphens=False)
        lines += [_INDENT + line for line in wrapped]
    return lines


def attempt_line(mark: Observation) -> str:
    return f"{mark.scenario} again, attempt {mark.detail['number']} of {MOST_ATTEMPTS}: {mark.detail['why']}"


def _qualifier(verdict: LiveVerdict) -> str:
    if verdict.known_contradiction:
        return "known contradiction: "
    return "not provable on these images: " if verdict.beyond_fidelity else ""


def progress_of(update: VerdictUpdate) -> str:
    if update.corrects is not None:
        return f"CORRECTED, was {update.corrects.status}"
    count = f"{update.done:>{len(str(update.total))}}/{update.total}"
    return count if update.remaining_s is None else f"{count}, ~{remaining_text(update.remaining_s)} left"
