"""Applies the entries of ``sim-accepted.yaml`` to results."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from datetime import date

from sim.acceptance import NOT_VERIFIED, Acceptance, matches
from sim.checks.run_rules import RUN_RULES
from sim.result import Result, Step, unfinished
from sim.verdict import Status
from sim.verify.checks.outcome import no_evidence
from sim.verify.checks.rule_names import CLIENT_ERRORS

CauseOf = Callable[[Result], tuple[str, ...]]
"""A failure → the keys of its cause: today's, and that of earlier releases."""


def covers(entry: Acceptance, result: Result, cause_of: CauseOf) -> bool:
    if result.status is not Status.FAIL:
        return _covers_unknown(entry, result)
    if result.facts.clients and (entry.rule or entry.cause.partition("/")[0]) in CLIENT_ERRORS:
        # Whoever has accepted an error has accepted its explanation.
        return any(matches(client, entry.subject) for client in result.facts.clients)
    is_named = entry.cause in cause_of(result) if entry.cause else result.rule.name == entry.rule
    return is_named and entry.matches(result.subject, result.aspect)


def accepted_as(result: Result) -> str:
    """The subject under which ``not-verified`` accepts an UNKNOWN; empty if nothing does."""
    is_of_its_step = result.rule.name in {unfinished(result.rule.step).name, no_evidence(result.rule.step).name}
    if result.status is not Status.UNKNOWN or result.not_checked or is_of_its_step:
        return ""
    return result.entry or result.subject


def _covers_unknown(entry: Acceptance, result: Result) -> bool:
    """Whoever has accepted a failure has not accepted that it is no longer tested, so that takes its own entry."""
    if not (subject := accepted_as(result)):
        return False
    if entry.rule != NOT_VERIFIED and (entry.rule != result.rule.name or result.rule.can_fail):
        return False
    return entry.matches(subject, result.aspect)


def with_acceptances(
    results: Iterable[Result], entries: Sequence[Acceptance], today: date, cause_of: CauseOf = lambda _: ()
) -> tuple[Result, ...]:
    """The results, with the reason in each failure or UNKNOWN that an entry covers today."""

    def marked(result: Result) -> Result:
        entry = next((entry for entry in entries if not entry.expired(today) and covers(entry, result, cause_of)), None)
        return result if entry is None else replace(result, accepted=entry.reason)

    return tuple(map(marked, results))


def notes_on(
    entries: Sequence[Acceptance],
    results: Sequence[Result],
    today: date,
    *,
    all_steps: bool,
    all_drills: bool = True,
    cause_of: CauseOf = lambda _: (),
) -> list[str]:
    """A note for each entry that has expired or accepts nothing.

    Without ``all_steps``, the rule of one that accepts nothing may belong to a step that did not run. Without
    ``all_drills``, it may take a drill that did not run to find it.
    """
    checked = {result.rule.name for result in results}
    if not all_drills:
        checked -= {result.rule.name for result in results if result.rule.step in {Step.SURVIVES, Step.FAST}}
    notes = []
    for entry in entries:
        name = entry.cause or entry.rule
        if name in RUN_RULES:  # sim run reads the same file
            continue
        if entry.expired(today):
            notes.append(f"{entry.where}: the acceptance of {name} ended on {entry.until}")
        elif (all_steps or entry.rule in checked) and not any(covers(entry, result, cause_of) for result in results):
            notes.append(f"{entry.where}: no finding of {name} matches this entry; remove it")
    return notes
