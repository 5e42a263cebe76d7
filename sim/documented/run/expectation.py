"""Lists, before a run, what its verdict must cover: each selected scenario, and the promises that those test."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Self

from sim.acceptance import Acceptance, acceptances_of
from sim.checks.run_rules import GIVEN_UP, UNTESTED
from sim.documented.record import BrokenPromise, LeftOut, Record
from sim.documented.topology.promises import given_up
from sim.scenario import Scenario
from sim.support.settings.project import find_project
from sim.topology.model import Topology
from sim.verdict import Entry, EntryKind


@dataclass(frozen=True, slots=True)
class Accepted:
    """The entries of ``sim-accepted.yaml``, on the day of the run."""

    entries: Sequence[Acceptance] = ()
    today: date = date.min

    @classmethod
    def read(cls, file: Path | None = None) -> Self:
        """From that file, or from the project's. Raises BadInput."""
        return cls(acceptances_of(file, find_project()), datetime.now().astimezone().date())

    def reason(self, rule: str, subject: str) -> str:
        """Empty unless an entry accepts it."""
        for entry in self.entries:
            if entry.rule == rule and entry.matches(subject) and not entry.expired(self.today):
                return entry.reason
        return ""

    def notes(self, record: Record, promise_keys: Sequence[str]) -> Iterator[str]:
        """A note for each entry that has expired, or that accepts nothing although the run could have needed it."""
        for entry in self.entries:
            if entry.rule not in {UNTESTED.name, GIVEN_UP.name}:
                continue
            if entry.expired(self.today):
                yield f"{entry.where}: the acceptance of {entry.rule} ended on {entry.until}"
            elif _is_stale(entry, record, promise_keys):
                yield f"{entry.where}: no finding of {entry.rule} matches this entry; remove it"


def _is_stale(acceptance: Acceptance, record: Record, promise_keys: Sequence[str]) -> bool:
    if acceptance.rule == GIVEN_UP.name:
        return not any(map(acceptance.matches, promise_keys))
    matched = [entry for entry in record.entries if acceptance.matches(entry.name)]
    # A pattern may also be meant for scenarios that this run has not selected.
    is_exact = any(entry.name == acceptance.subject for entry in matched)
    return is_exact and all(entry.has_evidence for entry in matched)


def broken_promises(
    topology: Topology, chosen: Sequence[Scenario], left_out: Sequence[LeftOut], accepted: Accepted, *, whole: bool
) -> tuple[BrokenPromise, ...]:
    """The promises that the topology gives up and the chosen scenarios test; all of them for the ``whole`` platform.

    A scenario that lacks a documented part which no key explains is a broken promise by itself.
    """
    broken = []
    for promise in given_up(topology):
        names = tuple(scenario.name for scenario in chosen if tests_promise(scenario, promise.key))
        if names or whole:
            broken.append(BrokenPromise(promise.key, promise.message, promise.section, names))
    explained = {name for promise in broken for name in promise.scenarios}
    unexplained = [one for one in left_out if one.is_promised and one.name not in explained]
    broken += (BrokenPromise(one.name, one.reason, one.section, (one.name,)) for one in unexplained)
    return tuple(replace(promise, accepted=accepted.reason(GIVEN_UP.name, promise.key)) for promise in broken)


def tests_promise(scenario: Scenario, key: str) -> bool:
    return any(fnmatchcase(key, pattern) for pattern in scenario.promises)


def entries_of(
    scenarios: Sequence[Scenario], left_out: Sequence[LeftOut], broken: Sequence[BrokenPromise], accepted: Accepted
) -> tuple[Entry, ...]:
    """An entry for each scenario that will run or is skipped. None has evidence yet."""
    entries = [
        Entry(EntryKind.SCENARIO, one.name, accepted=accepted.reason(UNTESTED.name, one.name)) for one in scenarios
    ]
    for one in left_out:
        reason = accepted.reason(UNTESTED.name, one.name)
        # Whoever accepts that a promise is given up accepts that it is not tested.
        reasons = [promise.accepted for promise in broken if one.is_promised and one.name in promise.scenarios]
        if not reason and reasons and all(reasons):
            reason = reasons[0]
        entries.append(Entry(EntryKind.SCENARIO, one.name, not_checked=one.not_checked, accepted=reason))
    return tuple(entries)
