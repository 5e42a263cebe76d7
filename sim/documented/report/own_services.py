"""What a run says about each of the user's own services. It comes before all that is about the platform."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.checks.closing import verdict_of
from sim.documented.record import Record, ScenarioResult
from sim.documented.report.answers import GroupAnswer
from sim.documented.report.key_number import key_number
from sim.report.labels import number_text
from sim.verdict import Status, Subject

_PREFIX = "service-"
_GROUPS = ("isolation", "failover", "throughput")
_NAMED_AFTER_A_SERVICE = ("contract", "platform")


def service_answers(record: Record) -> tuple[GroupAnswer, ...]:
    """One for each service with scenarios of its own, whether they ran or not. Its ``group`` is the service's key."""
    names = [*(result.name for result in record.scenarios), *(entry.name for entry in record.entries if entry.is_open)]
    found = []
    for key in dict.fromkeys(filter(None, map(_service_of, names))):
        results = [result for result in record.scenarios if _is_about(result, key)]
        entries = [entry for entry in record.entries if _service_of(entry.name) == key]
        ran = {result.name for result in results}
        figures = [figure for result in results if (figure := _figure(result))]
        figures += (
            f"{entry.name.partition('/')[0]} not run" for entry in entries if entry.is_open and entry.name not in ran
        )
        verdict = verdict_of(results, entries, (), strict=record.strict)
        found.append(GroupAnswer(key, verdict, _tally(results), tuple(figures)))
    return tuple(found)


def _service_of(scenario: str) -> str:
    """The key in a name such as ``failover/service-orders``; empty for any other name."""
    group, _, topic = scenario.partition("/")
    return topic.removeprefix(_PREFIX) if group in _GROUPS and topic.startswith(_PREFIX) else ""


def _is_about(result: ScenarioResult, key: str) -> bool:
    is_named_after_it = result.group in _NAMED_AFTER_A_SERVICE and result.name.partition("/")[2] == key
    return _service_of(result.name) == key or (is_named_after_it and result.about is Subject.YOURS)


def _tally(results: Sequence[ScenarioResult]) -> str:
    passed = sum(result.verdict is Status.PASS for result in results)
    return f"{passed} of {len(results)} passed." if results else "Nothing ran."


def _figure(result: ScenarioResult) -> str:
    numbers = result.numbers
    if result.verdict is not Status.PASS:
        return f"{result.group} {result.verdict}"
    if "forbidden" in numbers:
        return "no forbidden connection"
    if "lost" in numbers:
        pause_s = max((value for name, value in numbers.items() if name.endswith("_outage_s")), default=0.0)
        lost = f"{number_text(numbers['lost'])} of {number_text(numbers['acknowledged'])} writes lost"
        return f"{lost}, longest pause {pause_s:.1f} s"
    return key_number(result)
