"""sim's verdict on each deployment of a batch, and how it compares with the customer's decision."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.result import Result, Step
from sim.verdict import Status, worst
from sim.verify.checks.outcome import counted_status
from tests.bench.mistakes.applications import healthy_manifests
from tests.bench.mistakes.blame import right_subjects
from tests.bench.mistakes.sample import Candidate, Decision


@dataclass(frozen=True, slots=True)
class Verdict:
    """``reasons``: the errors of a FAIL, or the results that make it UNKNOWN."""

    status: Status
    reasons: Sequence[Result]
    report: Path


def verdicts_of(results: Sequence[Result], namespaces: Collection[str], report: Path) -> dict[str, Verdict]:
    """The verdict on each namespace. A result about none of them is about the whole run, and counts for all."""
    about: dict[str, list[Result]] = {namespace: [] for namespace in namespaces}
    about_the_run = []
    for result in results:
        if counted_status(result, strict=False):
            named = (about[word] for word in re.split("[ /]", result.subject) if word in about)
            next(named, about_the_run).append(result)
    return {namespace: _verdict(own, about_the_run, report) for namespace, own in about.items()}


def _verdict(own: Sequence[Result], about_the_run: Sequence[Result], report: Path) -> Verdict:
    results = [*own, *about_the_run]
    status = worst(counted_status(result, strict=False) for result in results)
    if status is not Status.PASS:
        return Verdict(status, [result for result in results if counted_status(result, strict=False) is status], report)
    # In a run of its own, sim would say that step 5 has no evidence.
    was_drilled = any(result.rule.step is Step.SURVIVES and not result.same_as for result in own)
    return Verdict(Status.PASS if was_drilled else Status.UNKNOWN, (), report)


@dataclass(frozen=True, slots=True)
class Score:
    candidate: Candidate
    decision: Decision
    verdict: Verdict

    @property
    def right_subjects(self) -> set[str]:
        candidate = self.candidate
        return right_subjects(healthy_manifests(candidate.application), candidate.manifests, candidate.name)

    @property
    def right_errors(self) -> list[Result]:
        """The errors that name the right workload."""
        errors = self.verdict.reasons if self.verdict.status is Status.FAIL else ()
        return [error for error in errors if error.subject in self.right_subjects]
