"""Looks for the evidence of each box: in earlier runs and in manifests."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum

from sim.documented.comparison.runs import Repeat
from sim.documented.record import ScenarioResult
from sim.documented.report.checklist.boxes import Box, ByHand, RequiredKinds, Runs
from sim.documented.report.summary import SUBJECT_WORDS
from sim.documented.topology.promises import GivenUp
from sim.manifests.audit.audit import Audit
from sim.manifests.audit.rules.reading import DUPLICATED, NOT_BUILT, REFUSED
from sim.scenario import Scenario
from sim.verdict import Status, Subject


class State(StrEnum):
    SHOWN = "shown"
    BROKEN = "broken"
    OPEN = "open"
    """The evidence is missing, incomplete or too old."""
    BY_HAND = "by hand"


@dataclass(frozen=True, slots=True)
class Ticked:
    """``why`` is the evidence, or how to get it."""

    box: Box
    state: State
    why: str


@dataclass(frozen=True, slots=True)
class ChecklistEvidence:
    """``runs`` are those that count, ``scenarios`` selects the ones to try for a topology by patterns.

    ``run_options`` are those with which ``sim run`` tries some scenarios so that they count here. ``rendered``: the
    ``manifests`` are sim's own rendering of the topology, which shows nothing about the user's. ``given_up``
    returns the promises that the scenarios of some patterns test, and that the topology does not keep.
    """

    runs: Sequence[Repeat]
    scenarios: Callable[[Sequence[str]], Sequence[Scenario]]
    manifests: Sequence[Audit]
    now: datetime
    most_age: timedelta
    run_options: Callable[[Sequence[Scenario]], Sequence[str]] = lambda _: ()
    rendered: bool = False
    given_up: Callable[[Sequence[str]], Sequence[GivenUp]] = lambda _: ()


def tick(box: Box, evidence: ChecklistEvidence) -> Ticked:
    match box.evidence:
        case Runs(patterns, caveat):
            state, why = _by_runs(patterns, evidence)
            why += f". {caveat}" if caveat and state is State.SHOWN else ""
        case RequiredKinds() as wanted:
            state, why = _by_manifests(wanted, evidence.manifests)
            if evidence.rendered:
                state = State.OPEN if state is State.SHOWN else state
                why = f"only sim's own rendering was checked ({why}); for yours: sim checklist --manifests DIR"
        case ByHand(who, how):
            state, why = State.BY_HAND, f"{who}: {how}"
    return Ticked(box, state, why)


def _by_runs(patterns: Sequence[str], evidence: ChecklistEvidence) -> tuple[State, str]:
    """The latest result of each scenario counts; one failure fails the box."""
    for promise in evidence.given_up(patterns):
        return State.BROKEN, f"the topology gives up {promise.key}: {promise.message}"
    wanted = evidence.scenarios(patterns)
    if not wanted:
        return State.OPEN, "this topology has nothing to test it on"
    latest = _latest(evidence)
    found = {scenario.name: latest.get(scenario.name) for scenario in wanted}
    passed = [each for each in found.values() if each is not None and each[0].verdict is Status.PASS]
    apart = [each for each in found.values() if each is not None and (each[0].beyond_fidelity or each[0].contradiction)]
    failed = [
        each for each in found.values() if each is not None and each[0].verdict is Status.FAIL and each not in apart
    ]
    if failed:
        result, began = failed[0]
        return State.BROKEN, f"{result.name} failed on {began:%Y-%m-%d}: {result.reason}"
    if not passed or len({each[0].name for each in (*passed, *apart)}) < len(wanted):
        command = shlex.join((*patterns, *evidence.run_options(wanted)))
        not_run = sum(each is None for each in found.values())
        others = {"unknown": len(wanted) - len(passed) - len(apart) - not_run, "listed apart": len(apart)}
        tally = [f"{len(passed)} passed", *(f"{n} {what}" for what, n in {**others, "not run": not_run}.items() if n)]
        return State.OPEN, f"{', '.join(tally)}: sim run {command}"
    oldest = min(began for _, began in passed)
    stated = {scenario.name: scenario.about for scenario in wanted}
    subjects = Counter(result.about or stated[result.name] for result, _ in passed)
    about = ", ".join(f"{SUBJECT_WORDS[subject]} ({subjects[subject]})" for subject in Subject if subjects[subject])
    aside = f"; {len(wanted) - len(passed)} listed apart in the report" if len(passed) < len(wanted) else ""
    return State.SHOWN, f"{len(passed)} scenarios passed, since {oldest:%Y-%m-%d}{aside}; about {about}"


def _latest(evidence: ChecklistEvidence) -> Mapping[str, tuple[ScenarioResult, datetime]]:
    """Scenario → its latest result that is not too old, and when its run began."""
    found: dict[str, tuple[ScenarioResult, datetime]] = {}
    for run in sorted(evidence.runs, key=lambda run: run.began):
        if evidence.now - run.began <= evidence.most_age:
            found |= {result.name: (result, run.began) for result in run.record.scenarios}
    return found


def _by_manifests(wanted: RequiredKinds, audits: Sequence[Audit]) -> tuple[State, str]:
    rules = {REFUSED.name, NOT_BUILT.name, DUPLICATED.name, *wanted.rules}
    findings = [finding for audit in audits for finding in audit.findings if finding.rule.name in rules]
    if findings:
        first = findings[0]
        more = f", and {len(findings) - 1} more" if len(findings) > 1 else ""
        return State.BROKEN, f"{first.place} {first.subject}: {first.message}{more}"
    counted = {
        kinds: sum(audit.kinds.get(kind, 0) for audit in audits for kind in kinds.split("|")) for kinds in wanted.kinds
    }
    missing = [kinds.replace("|", " or ") for kinds, count in counted.items() if not count]
    if missing:
        return State.BROKEN, f"the manifests have no {', no '.join(missing)}"
    return State.SHOWN, ", ".join(f"{count} {kinds.replace('|', ' or ')}" for kinds, count in counted.items())
