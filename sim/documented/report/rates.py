"""The three answers on throughput for each server, journey and the checkout: as rows, and for the last screen."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from sim.checks.climb.rates import rounded
from sim.checks.statistics.changes import Call
from sim.documented.checks.rate_wording import limit_text, shift_text
from sim.documented.record import ScenarioResult
from sim.rate_results import Capacity, ObjectiveResult, RateResult
from sim.report.printable import one_line

_WORST_FIRST = {
    Call.REGRESSION: "WORSE",
    Call.INCONCLUSIVE: "undecided",
    Call.IMPROVEMENT: "better",
    Call.SAME: "no worse",
}
_MET = {True: "met", False: "MISSED", None: "undecided"}
_NAME_COLUMNS, _OBJECTIVE_COLUMNS, _HELD_COLUMNS = 24, 33, 10


@dataclass(frozen=True, slots=True)
class RateRow:
    """``change`` is empty without ``--against``, and ``figures`` are those that decide it."""

    scenario: str
    name: str
    objective: str
    held: str
    limit: str
    change: str
    figures: tuple[str, ...]
    has_failed: bool


@dataclass(frozen=True, slots=True)
class RateLine:
    text: str
    style: str = ""
    indent: int = 0


def rate_rows(results: Iterable[ScenarioResult]) -> list[RateRow]:
    """The user's journeys come first."""
    rows = [_row(result, rate) for result in results for rate in result.rates]
    return sorted(rows, key=lambda row: "/service-" not in row.scenario)


def _row(result: ScenarioResult, rate: RateResult) -> RateRow:
    call = next((call for call in _WORST_FIRST if any(shift.call == call for shift in rate.changes)), None)
    change = _WORST_FIRST[call] if call else "no figures"
    return RateRow(
        scenario=result.name,
        name=rate.name,
        objective=_objective_text(rate.objective),
        held=held_text(rate.capacity),
        limit=limit_text(rate.capacity) if rate.capacity else "",
        change=change if rate.against else "",
        figures=tuple(shift_text(shift) for shift in rate.changes if shift.call == call and call != Call.SAME),
        has_failed=rate.objective.is_met is False or call is Call.REGRESSION,
    )


def _objective_text(objective: ObjectiveResult) -> str:
    measured = f"{rounded(objective.measured_p99_ms)} of {objective.p99_ms:g} ms"
    if objective.measured_error_share > objective.error_share:
        measured = f"{rounded(100 * objective.measured_error_share)} % failed"
    return f"{_MET[objective.is_met]}: {measured} at {objective.rate_per_s:g}/s"


def held_text(capacity: Capacity | None) -> str:
    """A plus marks a rate above which this machine gave out, and not the platform."""
    if capacity is None or not capacity.held_per_s:
        return "-"
    return f"{rounded(capacity.held_per_s)}{'+' if capacity.is_lower_bound else ''}/s"


def rate_lines(rows: Sequence[RateRow]) -> Iterator[RateLine]:
    """Yields the lines of a table for 80 columns."""
    against = "Against" if any(row.change for row in rows) else ""
    yield RateLine(_cells("Throughput of", "Objective (p99)", "Held", against), "bold")
    for row in rows:
        name = one_line(row.name)
        if len(name) >= _NAME_COLUMNS:
            yield RateLine(name)
            name = ""
        yield RateLine(_cells(name, row.objective, row.held, row.change), "red" if row.has_failed else "")
        if row.limit:
            yield RateLine(one_line(f"limit: {row.limit}"), "dim", indent=2)
        for figure in row.figures:
            yield RateLine(figure, indent=2)


def _cells(name: str, objective: str, held: str, change: str) -> str:
    return f"{name:<{_NAME_COLUMNS}}{objective:<{_OBJECTIVE_COLUMNS}} {held:<{_HELD_COLUMNS}}{change}".rstrip()


def rates_summary(results: Iterable[ScenarioResult]) -> tuple[str, list[str]]:
    """A sentence, and the figures that complete it. Both are empty without such results."""
    rows = rate_rows(results)
    if not rows:
        return "", []
    figures = [f"{row.name} {row.held}" for row in rows if row.held != "-"]
    figures += (f"{row.name} is worse" for row in rows if row.change == _WORST_FIRST[Call.REGRESSION])
    legend = " (+: at least)" if any("+" in row.held for row in rows) else ""
    return f"Rates that held{legend}:", figures
