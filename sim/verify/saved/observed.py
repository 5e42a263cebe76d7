"""What a report takes from the history of the live steps, apart from their results."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sim.result import Result
from sim.verify.checks.coverage import coverage_of, covered_in
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.checks.outcome import Coverage, Covered, Repeat
from sim.verify.checks.repeats import repeats_in
from sim.verify.checks.survives.journeys.judge import transcripts_in
from sim.verify.report.journey_drafts import drafts_in
from sim.verify.report.model import Report
from sim.verify.report.pictures.measured import measured_in
from sim.verify.report.supplied_evidence import with_users
from sim.verify.report.supply_draft import settling_lines


@dataclass(frozen=True, slots=True)
class Observed:
    evidence: VerifyEvidence

    def covered(self) -> dict[str, Covered]:
        """How far each workload was tested."""
        return covered_in(self.evidence.observations, self.evidence.inventory)

    def coverage(self) -> Coverage | None:
        return coverage_of(self.evidence.observations, self.evidence.inventory)

    def repeats(self, results: Sequence[Result]) -> tuple[Repeat, ...]:
        """How to repeat each of the findings that this run has measured."""
        return repeats_in(self.evidence, _without_carried(results))

    def added_to(self, report: Report, results: Sequence[Result], *, is_incremental: bool) -> Report:
        """The report with the pictures' data, the journeys' transcripts and drafts, and the use of the supplies."""
        observations, inventory = self.evidence.observations, self.evidence.inventory
        report = replace(
            report,
            measured=measured_in(observations, inventory, _without_carried(results)),
            transcripts=transcripts_in(observations),
            journey_drafts=drafts_in(observations),
        )
        # An incremental run has not seen every user of a supplied object.
        rows = report.supplied if is_incremental else with_users(report.supplied, observations, inventory)
        return replace(report, supplied=rows, supply_draft=settling_lines(observations, inventory))


def _without_carried(results: Sequence[Result]) -> list[Result]:
    return [result for result in results if not result.carried_from]
