"""What keeps a run from PASS beside its results: promises that are given up, and scenarios that did not run."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass

from sim.checks.run_rules import GIVEN_UP, UNTESTED
from sim.documented.record import BrokenPromise, LeftOut, Record

_NO_RESULT = "it was selected, and the record has no result of it"
_PLAIN = re.compile(r"[\w./-]+")


@dataclass(frozen=True, slots=True)
class NotRun:
    """Scenarios that stay open for one reason. ``remedy`` says what settles them, beside accepting them."""

    reason: str
    remedy: str
    names: tuple[str, ...]


def failed_promises(record: Record) -> tuple[BrokenPromise, ...]:
    return tuple(promise for promise in record.broken_promises if not promise.accepted)


def open_skips(record: Record) -> tuple[LeftOut, ...]:
    """The scenarios without a result that nothing settles, also those that have vanished from the record."""
    judged = {result.name for result in record.scenarios}
    skipped = {one.name: one for one in record.left_out}
    return tuple(
        skipped.get(entry.name) or LeftOut(entry.name, "", "", _NO_RESULT, remedy="run it again")
        for entry in record.entries
        if entry.is_open and entry.name not in judged
    )


def not_run(record: Record) -> tuple[NotRun, ...]:
    """Without those that a broken promise explains."""
    groups: dict[tuple[str, str], list[str]] = {}
    for one in open_skips(record):
        if not one.is_promised:
            groups.setdefault((one.reason, _remedy(one)), []).append(one.name)
    return tuple(NotRun(reason, remedy, tuple(names)) for (reason, remedy), names in groups.items())


def accepting_lines(record: Record) -> list[str]:
    """The entries for ``sim-accepted.yaml`` that settle all of it."""
    subjects = [(GIVEN_UP.name, promise.key) for promise in failed_promises(record)]
    subjects += [(UNTESTED.name, name) for group in not_run(record) for name in group.names]
    return [
        f"- {{rule: {rule}, subject: {_quoted(subject)}, reason: WHY}}" for rule, subject in dict.fromkeys(subjects)
    ]


def acceptances(record: Record) -> dict[str, list[str]]:
    """The user's reason → the promises and scenarios that it has settled in this run."""
    found: dict[str, list[str]] = {}
    for promise in record.broken_promises:
        if promise.accepted:
            found.setdefault(promise.accepted, []).append(promise.key)
    for entry in record.entries:
        if entry.accepted and not (entry.has_evidence or entry.not_checked):
            found.setdefault(entry.accepted, []).append(entry.name)
    return found


def _remedy(one: LeftOut) -> str:
    remedies = [one.remedy] if one.remedy else []
    if one.not_checked:  # it counts only because of how it was asked for
        remedies.append("omit its name" if one.named else "omit --strict")
    return ", or ".join(remedies)


def _quoted(subject: str) -> str:
    return subject if _PLAIN.fullmatch(subject) else json.dumps(subject)
