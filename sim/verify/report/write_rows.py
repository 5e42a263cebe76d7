"""The rows of the table whose sums are the verdict's "N of M writes survived"."""

from __future__ import annotations

from typing import NamedTuple

from sim.verify.checks.outcome import DrillWrites
from sim.verify.report.model import Report


class WriteRow(NamedTuple):
    journey: str
    writes: DrillWrites


def write_rows(report: Report) -> list[WriteRow]:
    rows = []
    for journey in report.coverage.writes if report.coverage else ():
        of_earlier_release = DrillWrites("an earlier run", journey.counted, lost=journey.counted - journey.survived)
        if journey.counted:
            rows += [WriteRow(journey.journey, writes) for writes in journey.by_drill or (of_earlier_release,)]
    return rows
