"""Prints a run's results on the terminal: one line per scenario, failures in full, the answers, and the verdict.

Without a terminal or with ``NO_COLOR`` set, rich prints plain text. Verdicts are always words and symbols, not only
colours. In a pipe or a CI log, a row is one whole line, with words in place of marks, and the many
passes of one group share a row.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path

from rich.console import Console
from rich.text import Text

from sim import acceptance
from sim.documented.record import Record, ScenarioResult
from sim.documented.report.answers import answers, answers_everything, changes
from sim.documented.report.key_number import key_number
from sim.documented.report.last_screen import STATUS_STYLES, answer_lines, change_lines, packed, service_lines
from sim.documented.report.own_services import service_answers
from sim.documented.report.rates import rate_lines, rate_rows
from sim.documented.report.summary import (
    KNOWN,
    SUBJECT_WORDS,
    by_cause,
    by_group,
    by_subject,
    corrections_text,
    count,
    effect_of_cause,
    fidelity_word,
    has_fidelity,
    in_memory,
    known_contradictions,
    leaves_verdict_to_others,
    left_out,
    not_passed,
    not_provable,
    rerun_command,
    sentence,
    word,
)
from sim.documented.report.unsettled import acceptances, accepting_lines, failed_promises, not_run
from sim.report.labels import FIDELITY_MARKS
from sim.report.printable import one_line, shortened
from sim.verdict import Fidelity, Status, Subject

_SYMBOLS = {"pass": "✓", "fail": "✗", "unknown": "?", "beyond": "≈", "known": "≠"}
_ASCII_SYMBOLS = {"pass": "+", "fail": "x", "unknown": "?", "beyond": "~", "known": "#"}
_ASCII_FIDELITY_MARKS = {Fidelity.DOCUMENTED: "=", Fidelity.SAME_SOFTWARE: "~", Fidelity.STAND_IN: "o"}
_STYLES = {"pass": "green", "fail": "bold red", "unknown": "yellow", "beyond": "cyan", "known": "magenta"}
_SUBJECT_MARKS = {
    Subject.YOURS: "Y",
    Subject.DOCUMENT: "D",
    Subject.SIM_SETTING: "C",
    Subject.STAND_IN: "S",
    Subject.SIM_ITSELF: "I",
}
_APART = {"beyond": "not provable on these images", "known": "known contradiction"}
_MOST_CAUSES = 5
_MAX_NAME_COLUMNS = 46
_FEWEST_REASON_COLUMNS = 16
_FEW = 3
"""Of at most this many scenarios, the reason for a pass is printed in full."""
_EVIDENCE_LINES = 6
_LONG = 40
"""With more scenarios than this, a log summarises passes by group."""
_MEASURING = frozenset({"alerts", "failover", "recovery", "limits", "throughput"})
"""Groups whose passes are read for their numbers, such as the RTO."""


def print_record(
    console: Console, record: Record, report: Path | None = None, *, announced: bool = False, brief: bool = False
) -> None:
    """Prints the results. ``report`` is the path of the HTML report.

    ``announced``: each verdict was printed when it was reached, so a long run does not list them again. ``brief``: it
    then only names the known contradictions, too.
    """
    is_long = announced and (len(record.scenarios) > _LONG or answers_everything(record))
    if is_long:
        _print_rows_not_passed(console, record)
    else:
        _print_rows(console, record)
    for title, apart in (
        ("Not provable on these images", not_provable(record)),
        ("Known contradictions in the document", known_contradictions(record)),
    ):
        if apart:
            _line(console, Text())
            _line(console, Text(title, style="bold"))
        for result in apart:
            if brief and is_long and _label(record, result) == KNOWN:
                _heading(console, record, result)
            else:
                _detail(console, record, result, ())
    _print_skipped_and_accepted(console, record)
    causes = by_cause(record)
    for result in reversed(not_passed(record)):
        if not result.cause or result is causes[result.cause][0]:  # the others would say the same
            _line(console, Text())
            _detail(console, record, result, result.evidence)
    _print_rates(console, record)
    _print_summary(console, record)
    _print_unsettled(console, record)
    _verdict(console, record, report)


def _print_skipped_and_accepted(console: Console, record: Record) -> None:
    if record.left_out:
        _line(console, Text())
        _line(console, Text("Skipped", style="bold"))
    for reason, names_left in left_out(record).items():
        _wrapped(console, Text(f"- {_fit(console, one_line(reason))}: {', '.join(names_left)}"), indent=2)
    if accepted := acceptances(record):
        _line(console, Text())
        _line(console, Text("Accepted", style="bold"))
    for reason, subjects in accepted.items():
        _wrapped(console, Text(_fit(console, one_line(f"- {reason.rstrip('.')}: {', '.join(subjects)}"))), indent=2)


def _print_rows(console: Console, record: Record) -> None:
    groups = by_group(record.scenarios)
    if _is_log(console):
        for members in groups.values():
            summarised = _summarised(record, members)
            if summarised:
                _print_passes(console, record, summarised)
            for result in members:
                if result not in summarised:
                    _print_whole_row(console, record, result)
        return
    results = [each for members in groups.values() for each in members]
    name_columns = min(max((len(each.name) for each in results), default=0), _MAX_NAME_COLUMNS)
    for result in results:
        _print_row(console, record, result, name_columns)
    _print_legend(console, record)


def _print_rows_not_passed(console: Console, record: Record) -> None:
    """Gives each one whole line in a log, to search for. On a terminal their details are enough."""
    if _is_log(console):
        for result in not_passed(record):
            _print_whole_row(console, record, result)


def _print_legend(console: Console, record: Record) -> None:
    marks = {
        _mark(console, record, r): fidelity_word(record, r.fidelity) if has_fidelity(r) or in_memory(record) else "none"
        for r in record.scenarios
    }
    if marks:
        _line(console, Text(f"Servers: {', '.join(f'{mark} {name}' for mark, name in marks.items())}", style="dim"))
    if subjects := [f"{_SUBJECT_MARKS[subject]} {SUBJECT_WORDS[subject]}" for subject in by_subject(record)]:
        _listed(console, "About:", subjects)


def _print_rates(console: Console, record: Record) -> None:
    if rows := rate_rows(record.scenarios):
        _line(console, Text())
        for line in rate_lines(rows):
            _wrapped(console, Text(_fit(console, line.text), style=line.style), indent=line.indent)


def _print_summary(console: Console, record: Record) -> None:
    """Prints the counts, the answers and the changes. The last two fit into 24 lines of 80 columns with the verdict."""
    _line(console, Text())
    _wrapped(console, Text(str(count(record)), style="dim"), indent=0)
    if subjects := by_subject(record):
        _listed(console, "Results about", [f"{SUBJECT_WORDS[one]}: {len(found)}" for one, found in subjects.items()])
    lines: list[Text] = []
    is_summarised = len(record.scenarios) > _FEW or answers_everything(record)
    if is_summarised and (services := service_answers(record)):
        lines += [Text(), *service_lines(services, console.width)]
    if is_summarised and (answered := answers(record)):
        lines += [Text(), *answer_lines(answered, console.width)]
    if by_damage := changes(record):
        lines += [
            Text(),
            *change_lines(
                by_damage, console.width, brief=record.verdict is not Status.PASS or bool(service_answers(record))
            ),
        ]
    for line in lines:
        line.plain = _fit(console, line.plain)
        _wrapped(console, line, indent=0)


def _print_unsettled(console: Console, record: Record) -> None:
    """Prints the promises that are given up and the scenarios that must still run, with what settles each."""
    if not (lines := accepting_lines(record)):
        return
    _line(console, Text())
    for promise in failed_promises(record):
        head = Text(f"{Status.FAIL} ", style=_STYLES["fail"])
        head.append(_fit(console, one_line(f"{promise.key} [section {promise.section}]")), style="bold")
        _wrapped(console, head, indent=0)
        _wrapped(console, Text(_fit(console, one_line(f"A promise is given up: {promise.message}."))), indent=2)
    for group in not_run(record):
        head = Text(f"{Status.UNKNOWN} ", style=_STYLES["unknown"])
        _wrapped(console, head.append(_fit(console, one_line(", ".join(group.names))), style="bold"), indent=0)
        _wrapped(console, Text(_fit(console, one_line(f"Not run: {group.reason.rstrip('.')}."))), indent=2)
        if group.remedy:
            _wrapped(console, Text(_fit(console, one_line(f"Try: {group.remedy}"))), indent=2)
    _line(console, Text(f"To accept that, add to {acceptance.FILE}:"))
    for line in lines:
        console.print(Text(_fit(console, line)), soft_wrap=True, highlight=False)  # people copy them


def _verdict(console: Console, record: Record, report: Path | None) -> None:
    """The verdict, and what to do next: the command for the first scenario that did not pass, and the report."""
    _line(console, Text())
    for cause, results in list(by_cause(record).items())[:_MOST_CAUSES]:
        said = f"Cause: {_fit(console, one_line(cause)).rstrip('.')}; {effect_of_cause(results)}."
        _wrapped(console, Text(said, style=STATUS_STYLES[results[0].verdict]), indent=0)
    label = "" if leaves_verdict_to_others(record) else f"{record.verdict}  "
    verdict = Text(label, style=STATUS_STYLES[record.verdict])
    _wrapped(console, verdict.append(_fit(console, sentence(record)), "default"), indent=0)
    if bad := [result for result in not_passed(record) if not result.shard_missing]:
        # Never wrap a command or a path: people copy them.
        console.print(Text(f"Run it again: {_fit(console, one_line(rerun_command(record, bad[0])))}"), soft_wrap=True)
    if report is not None:
        console.print(Text(f"Report: {_fit(console, str(report))}"), soft_wrap=True)


def _print_row(console: Console, record: Record, result: ScenarioResult, name_columns: int) -> None:
    """Verdict, fidelity, name, key number, and as many whole words of the reason as fit."""
    kind, number, reason = word(result), _fit(console, key_number(result)), _fit(console, one_line(result.reason))
    row = Text()
    row.append(f"{_symbol(console, kind)} {_label(record, result):<7}", style=_STYLES[kind])
    row.append(f" {_mark(console, record, result)}{_SUBJECT_MARKS[result.about] if result.about else ''}", style="dim")
    row.append(f" {_fit(console, result.name):<{name_columns}}")
    if number:
        row.append(f" {number}", style="bold")
    in_full = len(record.scenarios) <= _FEW and result.verdict is Status.PASS
    room = console.width - row.cell_len - 2
    if not in_full and room >= _FEWEST_REASON_COLUMNS:
        ellipsis = "..." if console.options.ascii_only else "…"
        row.append(f"{'  ' if number else ' '}{shortened(reason, room, ellipsis)}", style="dim")
    row.rstrip()
    _wrapped(console, row, indent=0)
    if in_full:
        _wrapped(console, Text(reason), indent=2)
        if result.corrections:
            _wrapped(console, Text(corrections_text(result), style="dim"), indent=2)


def _is_log(console: Console) -> bool:
    return not console.is_terminal or bool(os.environ.get("CI"))


def _summarised(record: Record, group: Sequence[ScenarioResult]) -> Sequence[ScenarioResult]:
    """In a long run, the passes of a group that say nothing but that they passed."""
    plain = [one for one in group if word(one) == "pass" and one.group not in _MEASURING]
    return plain if len(record.scenarios) > _LONG and len(plain) > _FEW else ()


def _print_passes(console: Console, record: Record, passes: Sequence[ScenarioResult]) -> None:
    """Each is named, so that a search of the log finds it."""
    notes = {
        "servers": Counter(fidelity_word(record, r.fidelity) for r in passes if has_fidelity(r) or in_memory(record)),
        "about": Counter(SUBJECT_WORDS[r.about] for r in passes if r.about),
    }
    counted = "; ".join(
        f"{title}: {', '.join(f'{what} ({number})' for what, number in found.items())}"
        for title, found in notes.items()
        if found
    )
    said = f" {passes[0].group}: {len(passes)} passed"
    if counted:
        said += f" [{counted}]"
    row = Text(f"{Status.PASS:<7}", style=_STYLES["pass"]).append(_fit(console, said), style="default")
    _line(console, row)
    _wrapped(console, Text(_fit(console, ", ".join(one.name for one in passes))), indent=8)


def _print_whole_row(console: Console, record: Record, result: ScenarioResult) -> None:
    kind, number = word(result), key_number(result)
    notes = [_APART[kind]] if kind in _APART else []
    if has_fidelity(result) or (in_memory(record) and not result.shard_missing):
        notes.append(f"servers: {fidelity_word(record, result.fidelity)}")
    if result.about:
        notes.append(f"about: {SUBJECT_WORDS[result.about]}")
    if result.corrections:
        notes.append(corrections_text(result))
    said = "; ".join(filter(None, (number, one_line(result.reason))))
    if notes:
        said += f" [{'; '.join(notes)}]"
    row = Text(f"{_label(record, result):<7}", style=_STYLES[kind])
    row.append(_fit(console, f" {result.name}: {said}"), style="default")
    console.print(row, soft_wrap=True, highlight=False)


def _mark(console: Console, record: Record, result: ScenarioResult) -> str:
    if in_memory(record) or not has_fidelity(result):
        return "-"
    return (_ASCII_FIDELITY_MARKS if console.options.ascii_only else FIDELITY_MARKS)[result.fidelity]


def _label(record: Record, result: ScenarioResult) -> str:
    return KNOWN if word(result) == "known" and not record.strict else result.verdict


def _heading(console: Console, record: Record, result: ScenarioResult) -> None:
    kind = word(result)
    symbol = "" if _is_log(console) else f"{_symbol(console, kind)} "
    head = Text(f"{symbol}{_label(record, result)} ", style=_STYLES[kind])
    head.append(f"{_fit(console, result.name)} [section {result.section}]", style="bold")
    if result.contradiction:
        head.append(f" {_fit(console, result.contradiction)}", style=_STYLES[kind])
    if result.stack:
        head.append(f" on stack {_fit(console, result.stack)}")
    _wrapped(console, head, indent=0)


def _detail(console: Console, record: Record, result: ScenarioResult, evidence: Iterable[str]) -> None:
    _heading(console, record, result)
    _wrapped(console, Text(_fit(console, one_line(result.claim)), style="dim"), indent=2)
    _wrapped(console, Text(_fit(console, one_line(result.reason))), indent=2)
    lines = tuple(evidence)
    for line in lines[:_EVIDENCE_LINES]:
        _wrapped(console, Text(f"- {_fit(console, one_line(line))}"), indent=4)
    if len(lines) > _EVIDENCE_LINES:
        _wrapped(console, Text(f"- {len(lines) - _EVIDENCE_LINES} more in the report"), indent=4)


def _listed(console: Console, title: str, items: Sequence[str]) -> None:
    """Items with commas between them; a line ends between two items, never within one."""
    for number, line in enumerate(packed([f"{title} {items[0]}", *items[1:]], ",", console.width - 2)):
        _line(console, Text(f"  {line}" if number else line, style="dim"))


def _symbol(console: Console, kind: str) -> str:
    return (_ASCII_SYMBOLS if console.options.ascii_only else _SYMBOLS)[kind]


def _fit(console: Console, text: str) -> str:
    """``text`` with characters replaced that the terminal's encoding lacks."""
    encoding = console.encoding or "ascii"
    return text.encode(encoding, "replace").decode(encoding)


def _line(console: Console, text: Text) -> None:
    if _is_log(console):
        console.print(text, soft_wrap=True, highlight=False)
        return
    # ASCII has no ellipsis.
    console.print(text, no_wrap=True, overflow="crop" if console.options.ascii_only else "ellipsis", highlight=False)


def _wrapped(console: Console, text: Text, *, indent: int) -> None:
    for wrapped in text.wrap(console, console.width - indent):
        wrapped.rstrip()
        console.print(Text(" " * indent).append_text(wrapped), highlight=False)
