"""What a run has left untested, and no cause reports. Every format has it after the errors and before the warnings."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from dataclasses import dataclass
from enum import IntEnum

from sim.report.groups import ResultGroup, alike, grouped
from sim.result import Origin, Result
from sim.support.wording import some
from sim.verdict import Status
from sim.verify.checks import rule_names
from sim.verify.checks.outcome import counted_status
from sim.verify.report.model import Report
from sim.verify.report.pictures.workloads import short_names

_OF_STARTS = frozenset({rule_names.NOT_STARTED, "not-applied"})
_OF_JOURNEYS = frozenset({rule_names.NOT_TESTED, "journey-fails"})
_OF_REQUESTS = frozenset({"url-fails", "route-fails", "route-not-served"})
_OF_PODS = frozenset({"container-crashes", "pod-fails"})


class Topic(IntEnum):
    """What a result is about, in the order in which gaps are told."""

    START = 1
    JOURNEY = 2
    APPLICATION = 3
    """Its declared URLs and routes, and whether its pods keep running."""
    OTHER = 4
    AFTER_FAILED_START = 5
    """A check of a workload whose failed start is reported already."""


@dataclass(frozen=True, slots=True)
class Gap:
    """Results of one rule that leave something untested. ``word`` is unknown, or untested if they do not count."""

    word: str
    title: str
    topic: Topic
    names: tuple[str, ...]
    group: ResultGroup


def topic_of(result: Result) -> Topic:
    rule = result.rule.name
    if rule in _OF_STARTS and result.subject:
        return Topic.START
    if rule in _OF_JOURNEYS:
        return Topic.JOURNEY
    return Topic.APPLICATION if rule in _OF_REQUESTS | _OF_PODS else Topic.OTHER


def gaps_of(report: Report) -> list[Gap]:
    """Each UNKNOWN that counts, and each failed start, journey or URL that is no cause. Failed starts are first."""
    workloads = {row.subject for row in report.workload_rows}
    down = {result.subject for result in report.results if _is_failed_start(result)}
    kinds = (
        ("unknown", report.undecided, ""),
        ("untested", in_both_versions(report), " in both versions"),
        ("untested", _not_checked(report), ""),
    )
    gaps = []
    for word, results, suffix in kinds:
        names = short_names(workloads.union(result.subject for result in results))
        for group in _groups(results, down):
            first = group.results[0]
            topic = Topic.AFTER_FAILED_START if _follows(first, down) else topic_of(first)
            own = tuple(dict.fromkeys(names[result.subject] for result in group.results if result.subject))
            gaps.append(Gap(word, _title(group, own, down, suffix), topic, own, group))
    return sorted(gaps, key=lambda gap: gap.topic)


def in_both_versions(report: Report) -> list[Result]:
    """With ``--against``: what is no change, but keeps the new version from being tested."""
    if not report.against:
        return []
    reported = {result.key for result in (*report.failures, *report.undecided)}
    return [result for result in report.results if result.key not in reported and _prevents_a_test(result)]


def _prevents_a_test(result: Result) -> bool:
    if result.status is Status.FAIL:
        return topic_of(result) is not Topic.OTHER and not result.accepted
    return result.is_undecided


def _not_checked(report: Report) -> list[Result]:
    """Of what is only not checked: failed starts, journeys without a counted write, and what ``--strict`` counts."""
    reported = {result.key for result in report.undecided}
    is_strict = report.strict and not report.against
    journeys = report.coverage.writes if report.coverage else ()
    written_through = set[str]().union(*(journey.entries for journey in journeys if journey.counted))
    entries = set[str]().union(*(journey.entries for journey in journeys))

    def matters(result: Result) -> bool:
        if counted_status(result, strict=is_strict) or _is_failed_start(result):
            return True
        return topic_of(result) is Topic.JOURNEY and result.subject in entries - written_through

    return [result for result in report.unchecked_results if result.key not in reported and matters(result)]


def _is_failed_start(result: Result) -> bool:
    """Whether its pods were seen to fail. A stand-in, or a resource without its operator, has no evidence."""
    if result.rule.name != rule_names.NOT_STARTED or result.status is Status.PASS or not result.subject:
        return False
    was_not_tried = bool(result.not_checked) or result.origin is Origin.STAND_IN
    return bool(result.evidence) or not was_not_tried


def _follows(result: Result, down: Collection[str]) -> bool:
    return result.subject in down and topic_of(result) is Topic.OTHER


def _groups(results: Sequence[Result], down: Collection[str]) -> list[ResultGroup]:
    """The results by rule. Where each application has its own evidence, also by workload."""

    def part(result: Result) -> Hashable:
        is_alike = topic_of(result) is Topic.OTHER or (result.not_checked and result.subject not in down)
        return _follows(result, down) if is_alike else result.subject

    groups = []
    for group in grouped(results):
        groups += [ResultGroup(group.rule, same.results) for same in alike(group.results, part)]
    return groups


def _title(group: ResultGroup, names: Sequence[str], down: Collection[str], suffix: str) -> str:
    if group.rule.name == rule_names.NOT_STARTED and group.results[0].subject in down:
        return f"{some(names)} failed to start{suffix}"
    title = group.rule.title if group.rule.name == rule_names.NOT_TESTED else group.title
    return f"{title}{suffix} ({some(names)})" if names else title + suffix
