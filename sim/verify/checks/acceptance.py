"""Findings that users have accepted, each with a reason, in a file that they commit."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date
from fnmatch import fnmatchcase

from sim.errors import BadInput
from sim.result import Result
from sim.support.accepted_keys import DATE_PATTERN, ENTRY_KEYS
from sim.topology.marked_yaml import read_marked_documents
from sim.topology.policy.fields import Field
from sim.verdict import Status

FILE = "sim-accepted.yaml"
_EXAMPLE = (
    "a list of entries such as '- {rule: data-not-persistent, subject: Deployment shop/redis, reason: only a cache}'"
)
CauseOf = Callable[[Result], str]
"""A failure → the key of its cause."""


@dataclass(frozen=True, slots=True)
class Acceptance:
    """``subject`` and ``aspect`` are shell patterns. ``until`` is the last day on which it applies.

    It names a ``rule``, or the key of a ``cause`` with all its consequences.
    """

    rule: str
    subject: str
    aspect: str
    reason: str
    until: date | None
    where: str
    cause: str = ""

    def covers(self, result: Result, cause_of: CauseOf) -> bool:
        return (
            result.status is Status.FAIL
            and (cause_of(result) == self.cause if self.cause else result.rule.name == self.rule)
            and (result.subject == self.subject or fnmatchcase(result.subject, self.subject))
            and (result.aspect == self.aspect or fnmatchcase(result.aspect, self.aspect))
        )

    def expired(self, today: date) -> bool:
        return self.until is not None and self.until < today


def parse_acceptances(text: str, file: str) -> list[Acceptance]:
    """Raises BadInput with the line of each mistake."""
    found, problems = [], []
    for document in read_marked_documents(text, max_values=100_000, max_depth=10):
        if document.data is not None and not document.problems:
            found += [_entry(each, file) for each in Field(document, (), document.data).items()]
        problems += document.problems
    if problems:
        lines = (
            f"\n  {file}:{each.mark.line}: {'.'.join(map(str, each.path[1:]))}: {each.message}" for each in problems
        )
        raise BadInput(f"{file} cannot be read:{''.join(lines).replace(': : ', ': ')}", next_step=_EXAMPLE)
    return found


def _entry(entry: Field, file: str) -> Acceptance:
    entry.mapping(ENTRY_KEYS)
    texts = {key: (entry.child(key).text() or "").strip() for key in ENTRY_KEYS if key != "until"}
    if isinstance(entry.data, dict):
        if bool(texts["rule"]) == bool(texts["cause"]):
            entry.child("rule").refuse("name a rule or a cause, not both" if texts["rule"] else "required, or a cause")
        if not texts["reason"]:
            entry.child("reason").refuse("required")
    until = entry.child("until").text(_date_fault)
    return Acceptance(
        texts["rule"],
        texts["subject"] or "*",
        texts["aspect"] or "*",
        texts["reason"],
        date.fromisoformat(until) if until else None,
        f"{file}:{entry.document.position(entry.path).value.line}",
        texts["cause"],
    )


def _date_fault(text: str) -> str | None:
    try:
        date.fromisoformat(text if re.fullmatch(DATE_PATTERN, text) else "")
    except ValueError:
        return "expected a date such as 2030-01-31"
    return None


def with_acceptances(
    results: Iterable[Result], entries: Sequence[Acceptance], today: date, cause_of: CauseOf = lambda _: ""
) -> tuple[Result, ...]:
    def marked(result: Result) -> Result:
        entry = next((each for each in entries if not each.expired(today) and each.covers(result, cause_of)), None)
        return result if entry is None else replace(result, accepted=entry.reason)

    return tuple(map(marked, results))


def notes_on(
    entries: Sequence[Acceptance],
    results: Sequence[Result],
    today: date,
    *,
    all_steps: bool,
    cause_of: CauseOf = lambda _: "",
) -> list[str]:
    """Entries that have expired or accept nothing. The rule of one may belong to a step that did not run."""
    checked = {each.rule.name for each in results}
    notes = []
    for entry in entries:
        name = entry.cause or entry.rule
        if entry.expired(today):
            notes.append(f"{entry.where}: the acceptance of {name} ended on {entry.until}")
        elif (all_steps or entry.rule in checked) and not any(entry.covers(each, cause_of) for each in results):
            notes.append(f"{entry.where}: no finding of {name} matches this entry; remove it")
    return notes
