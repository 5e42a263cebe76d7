"""What a run says on isolation, failover and throughput, and what must change in the document."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from sim.documented.checks.closing import counts, verdict_of
from sim.documented.record import ContradictionRow, Record, ScenarioResult
from sim.documented.report.rates import rates_summary
from sim.documented.report.summary import in_memory, is_corrected, on_users_cluster
from sim.documented.report.unsettled import open_skips
from sim.report.labels import duration_text, number_text
from sim.topology.model import Damage
from sim.verdict import Status

DAMAGE_TITLES: Mapping[Damage, str] = {
    "does-not-start": "Does not start",
    "loses-data": "Loses data",
    "exposes-data": "Exposes data",
}
"""Worst first."""

_SHOP = "shop"
_SERVER_NAMES = {"mysql": "MySQL", "rabbitmq": "RabbitMQ", "redis": "Redis", "object-store": "S3"}
_Results = Sequence[ScenarioResult]


@dataclass(frozen=True, slots=True)
class GroupAnswer:
    """One group's verdict. ``figures`` complete the ``summary``."""

    group: str
    verdict: Status
    summary: str
    figures: tuple[str, ...]
    corrected: int = 0
    """How many of its scenarios ran with a correction of the document."""


@dataclass(frozen=True, slots=True)
class DrilledWrites:
    result: ScenarioResult
    acknowledged: float
    lost: float


@dataclass(frozen=True, slots=True)
class ProposedChange:
    """``shown_by``: the scenario of this run that showed the damage, if one did."""

    row: ContradictionRow
    shown_by: ScenarioResult | None


def answers(record: Record) -> tuple[GroupAnswer, ...]:
    """Answers each of the three questions on which the run has a scenario. No figure is taken from an UNKNOWN."""
    found = []
    for group, describe in _QUESTIONS.items():
        results = [result for result in record.scenarios if result.group == group]
        if not results:
            continue
        passed = sum(result.verdict is Status.PASS for result in results)
        tally = f"{passed} of {len(results)}{' in memory' if in_memory(record) else ' passed'}"
        summary, figures = describe(_decided(record, results))
        asked = [entry for entry in record.entries if entry.name.startswith(f"{group}/")]
        broken = [one for one in record.broken_promises if any(entry.name in one.scenarios for entry in asked)]
        verdict = verdict_of(results, asked, broken, strict=record.strict)
        if skipped := sum(one.name.startswith(f"{group}/") for one in open_skips(record)):
            figures.append(f"{skipped} not run")
        figures += (f"gives up {one.key}" for one in broken if not one.accepted)
        corrected = sum(bool(result.corrections) for result in results) if is_corrected(record) else 0
        found.append(GroupAnswer(group, verdict, f"{tally}. {summary}".rstrip(), tuple(figures), corrected))
    return tuple(found)


def failover_writes(record: Record) -> list[DrilledWrites]:
    """What the answer on failover adds up."""
    return _drilled_writes(_decided(record, [result for result in record.scenarios if result.group == "failover"]))


def _decided(record: Record, results: _Results) -> _Results:
    evaluated = (result for result in results if counts(result, strict=record.strict))
    return [result for result in evaluated if result.verdict is not Status.UNKNOWN]


def _drilled_writes(results: _Results) -> list[DrilledWrites]:
    return [
        DrilledWrites(result, result.numbers.get("acknowledged", result.numbers.get("accepted", 0)), lost)
        for result in results
        if (lost := result.numbers.get("lost")) is not None
    ]


def answers_everything(record: Record) -> bool:
    return _QUESTIONS.keys() <= {result.group for result in record.scenarios}


def changes(record: Record) -> dict[str, list[ProposedChange]]:
    """Lists what must change, by its damage, worst first. A run of one topic lists only what its results involve."""
    if on_users_cluster(record):
        return {}
    shown_by = {result.contradiction: result for result in record.scenarios}
    involved = set(shown_by).union(*(result.corrections for result in record.scenarios))
    is_whole = answers_everything(record)
    rows = [row for row in record.contradictions if row.change and (is_whole or row.id in involved)]
    found = {}
    for damage, title in DAMAGE_TITLES.items():
        if listed := [ProposedChange(row, shown_by.get(row.id)) for row in rows if row.damage == damage]:
            found[title] = listed
    return found


def rendered_changes(by_damage: Mapping[str, Sequence[ProposedChange]]) -> str:
    """Completes "sim render kustomize DIR …"."""
    rows = [change.row for listed in by_damage.values() for change in listed]
    by_hand = [row.id for row in rows if not row.rendered]
    if not by_hand:
        return "writes these changes."
    if len(by_hand) == len(rows):
        return "cannot write this: change it in your code."
    return f"writes these changes, except {', '.join(by_hand)} (your code)."


def _isolation(results: _Results) -> tuple[str, list[str]]:
    """Describes the largest table of connections, since the others probe parts of it again."""
    tables = [result.numbers for result in results if {"edges_probed", "breaches"} <= result.numbers.keys()]
    if not tables:
        return "", []
    probed = max(table["edges_probed"] for table in tables)
    breaches = max(table["breaches"] for table in tables)
    return f"{number_text(probed)} connections probed, {number_text(breaches)} wrongly open.", []


def _failover(results: _Results) -> tuple[str, list[str]]:
    """Counts the lost writes, and gives the longest downtime of each server."""
    ledgers = _drilled_writes(results)
    lost = sum(ledger.lost for ledger in ledgers)
    written = sum(ledger.acknowledged for ledger in ledgers)
    summary = f"{number_text(lost)} of {number_text(written)} acknowledged writes lost." if written else ""
    longest: dict[str, ScenarioResult] = {}
    for result in sorted((result for result in results if "rto_ms" in result.numbers), key=_downtime_s, reverse=True):
        if name := _server_name(result):
            longest.setdefault(name, result)
    figures = []
    for name, result in longest.items():
        delay = f" + {result.probe_delay_s:g} s probe delay" if result.probe_delay_s else ""
        figures.append(f"{name} {result.numbers['rto_ms'] / 1000:.1f} s{delay}")
    if figures:
        figures[0] = f"RTO: {figures[0]}"
    return summary, figures


def _downtime_s(result: ScenarioResult) -> float:
    return result.numbers["rto_ms"] / 1000 + result.probe_delay_s


def _throughput(results: _Results) -> tuple[str, list[str]]:
    """Gives the first rate that held for each server, and for the shop before them."""
    if any(result.rates for result in results):
        return rates_summary(results)
    figures: dict[str, str] = {}
    for result in sorted(results, key=lambda result: _server_name(result) != _SHOP):
        numbers = result.numbers
        name = _server_name(result)
        if name and result.verdict is Status.PASS and {"achieved_per_s", "p99_ms"} <= numbers.keys():
            rate = f"{name} {numbers['achieved_per_s']:.0f}/s"
            if "checkouts_per_s" in numbers:
                rate = f"gateway {numbers['achieved_per_s']:.0f}/s with {numbers['checkouts_per_s']:.1f} checkouts/s"
            figures.setdefault(name, f"{rate} ({duration_text(numbers['p99_ms'] / 1000)})")
    return "Minimum rates, with their p99:" if figures else "", list(figures.values())


def _server_name(result: ScenarioResult) -> str:
    """Names what the scenario measured; empty if that is several kinds of servers, or the monitoring."""
    if "gateway" in result.needs:
        return _SHOP
    return _SERVER_NAMES.get(result.needs[0], "") if len(result.needs) == 1 else ""


_QUESTIONS: Mapping[str, Callable[[_Results], tuple[str, list[str]]]] = {
    "isolation": _isolation,
    "failover": _failover,
    "throughput": _throughput,
}
