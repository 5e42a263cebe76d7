"""Findings that users have accepted, each with a reason, in a file that they commit."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from fnmatch import fnmatchcase

from sim.errors import BadInput
from sim.result import Result
from sim.support.redaction import MARK
from sim.support.settings.accepted_keys import DATE_PATTERN, ENTRY_KEYS
from sim.topology.marked_yaml import read_marked_documents
from sim.topology.policy.fields import Field
from sim.verdict import Status
from sim.verify.checks.symptoms.refused_clients import EXPLAINED

FILE = "sim-accepted.yaml"
_EXAMPLE = (
    "a list of entries such as '- {rule: data-not-persistent, subject: Deployment shop/redis, reason: only a cache}'"
)
CauseOf = Callable[[Result], tuple[str, ...]]
"""A failure → the keys of its cause: today's, and that of earlier releases."""


@dataclass(frozen=True, slots=True)
class Acceptance:
    """One entry of the file. ``subject`` and ``aspect`` are shell patterns.

    It names a ``rule``, or the key of a ``cause`` with all its consequences. ``until`` is its last day.
    """

    rule: str
    subject: str
    aspect: str
    reason: str
    until: date | None
    where: str
    cause: str = ""

    def covers(self, result: Result, cause_of: CauseOf) -> bool:
        if result.status is not Status.FAIL:
            return False
        if result.facts.clients and (self.rule or self.cause.partition("/")[0]) in EXPLAINED:
            # Whoever has accepted an error has accepted its explanation.
            return any(_matches(client, self.subject) for client in result.facts.clients)
        is_named = self.cause in cause_of(result) if self.cause else result.rule.name == self.rule
        return is_named and _matches(result.subject, self.subject) and _matches(result.aspect, self.aspect)

    def expired(self, today: date) -> bool:
        return self.until is not None and self.until < today


def _matches(text: str, pattern: str) -> bool:
    """An entry may be copied from a report in which an earlier release has redacted a part of a name."""
    return text == pattern or fnmatchcase(text, pattern.replace(MARK, "?*"))


def parse_acceptances(text: str, file: str) -> list[Acceptance]:
    """Reads the entries of the file. Raises BadInput with the line of each mistake."""
    acceptances, mistakes = [], []
    for document in read_marked_documents(text, max_values=100_000):
        if document.data is not None and not document.problems:
            acceptances += [_acceptance(entry, file) for entry in Field(document, (), document.data).items()]
        for problem in document.problems:
            field = ".".join(map(str, problem.path[1:]))
            where = f"{file}:{problem.mark.line}: {field}" if field else f"{file}:{problem.mark.line}"
            mistakes.append(f"\n  {where}: {problem.message}")
    if mistakes:
        raise BadInput(f"{file} cannot be read:{''.join(mistakes)}", next_step=_EXAMPLE)
    return acceptances


def _acceptance(entry: Field, file: str) -> Acceptance:
    """Reads one entry, and adds its mistakes to the problems of its document."""
    entry.mapping(ENTRY_KEYS)
    texts = {key: (entry.child(key).text() or "").strip() for key in ENTRY_KEYS if key != "until"}
    if isinstance(entry.data, dict):
        _require_keys(entry, texts)
    until = entry.child("until").text(_date_fault)
    return Acceptance(
        rule=texts["rule"],
        subject=texts["subject"] or "*",
        aspect=texts["aspect"] or "*",
        reason=texts["reason"],
        until=date.fromisoformat(until) if until else None,
        where=f"{file}:{entry.document.position(entry.path).value.line}",
        cause=texts["cause"],
    )


def _require_keys(entry: Field, texts: Mapping[str, str]) -> None:
    if texts["rule"] and texts["cause"]:
        entry.child("rule").refuse("name a rule or a cause, not both")
    elif not texts["rule"] and not texts["cause"]:
        entry.child("rule").refuse("required, or a cause")
    if not texts["reason"]:
        entry.child("reason").refuse("required")


def _date_fault(text: str) -> str | None:
    try:
        date.fromisoformat(text if re.fullmatch(DATE_PATTERN, text) else "")
    except ValueError:
        return "expected a date such as 2030-01-31"
    return None


def with_acceptances(
    results: Iterable[Result], entries: Sequence[Acceptance], today: date, cause_of: CauseOf = lambda _: ()
) -> tuple[Result, ...]:
    """The results, with the reason in each failure that an entry covers today."""

    def marked(result: Result) -> Result:
        entry = next((entry for entry in entries if not entry.expired(today) and entry.covers(result, cause_of)), None)
        return result if entry is None else replace(result, accepted=entry.reason)

    return tuple(map(marked, results))


def notes_on(
    entries: Sequence[Acceptance],
    results: Sequence[Result],
    today: date,
    *,
    all_steps: bool,
    cause_of: CauseOf = lambda _: (),
) -> list[str]:
    """A note for each entry that has expired or accepts nothing.

    Without ``all_steps``, the rule of one that accepts nothing may belong to a step that did not run.
    """
    checked = {result.rule.name for result in results}
    notes = []
    for entry in entries:
        name = entry.cause or entry.rule
        if entry.expired(today):
            notes.append(f"{entry.where}: the acceptance of {name} ended on {entry.until}")
        elif (all_steps or entry.rule in checked) and not any(entry.covers(result, cause_of) for result in results):
            notes.append(f"{entry.where}: no finding of {name} matches this entry; remove it")
    return notes
