"""Checks a game day that was played in rounds: each round as a game of its own, and the whole by their summaries.

Operations: ``round-start`` with the round's ``number`` and what it sets out to try, followed by its observations, for
the rounds that were kept in full; ``round-summary`` for every round; ``game-end`` with the number of ``rounds``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import DataFault, Findings
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict

from ...recovery.checks.cluster_drill import AFTER, check_rejoined
from ...recovery.checks.point_in_time import judge_backup_in_use
from .game_day import check_game, describe, judge_game_day
from .game_day_trend import note_trend

_CLUSTERS = {"cluster_rows": "MySQL", "cluster_entries": "Redis", "cluster_objects": "object store"}
_ACKNOWLEDGED = ("messages", "rows", "entries", "objects", "orders", *_CLUSTERS)
_SUMMED = ("faults", "faults_missed", "lost", "backups_restored", *_ACKNOWLEDGED)
_WORST = ("rto_ms", "restore_ms")
_MOST_LINES = 5
_LONGEST_LINE = 400


def judge_any_game(evidence: Evidence) -> Verdict:
    in_rounds = any(o.op in {ops.ROUND_START, ops.ROUND_SUMMARY, ops.GAME_END} for o in evidence.observations)
    return _judge_rounds(evidence) if in_rounds else judge_game_day(evidence)


def judge_round(evidence: Evidence) -> Verdict:
    """The observations begin with the ``round-start``."""
    seen = evidence.observations
    findings = check_game(evidence, seen[0].detail["clusters"])
    for o in only(seen, ops.GAME):
        if o.outcome is not Outcome.OK:
            problems = findings.failures if o.detail.get("refused") else findings.inconclusive
            problems.insert(0, f"the round was aborted: {o.detail['message']}")
    for o in only(seen, ops.CLUSTER_COMPLETE):
        if o.detail["phase"] == AFTER:
            check_rejoined(o, findings)
        elif o.outcome is not Outcome.OK:
            findings.inconclusive.append(f"{o.target} lacked a node before the round")
    if seen[0].detail["backup"]:
        _check_backup(evidence, findings)
    return findings.verdict(describe)


def _check_backup(evidence: Evidence, findings: Findings) -> None:
    """As in the drill of a backup under load, with the round's rows as its writes."""
    seen = evidence.observations
    drill = (
        *(replace(o, op=ops.WRITE) for o in only(seen, ops.ROW)),
        *(o for o in only(seen, ops.LOAD) if o.detail.get("of") == ops.ROW),
        *only(seen, ops.BACKUP),
        *only(seen, ops.RESTORE),
    )
    verdict = judge_backup_in_use(replace(evidence, observations=drill))
    findings.numbers["backups_restored"] = float(verdict.status is Status.PASS)
    if verdict.status is Status.PASS:
        findings.numbers["restore_ms"] = verdict.numbers["rto_ms"]
    else:
        findings.numbers["lost"] += verdict.numbers.get("lost", 0.0)
        problems = findings.failures if verdict.status is Status.FAIL else findings.inconclusive
        problems.append((DataFault if verdict.data_fault else str)(f"backup: {verdict.reason}"))


def summary_of(verdict: Verdict) -> dict[str, Any]:
    """What the history keeps of a round's verdict; its size is bounded."""
    lines = () if verdict.status is Status.PASS else verdict.evidence[:_MOST_LINES]
    return {
        "verdict": verdict.status.value,
        "data_fault": verdict.data_fault,
        "reason": _one_line(verdict.reason),
        "evidence": [_one_line(line) for line in lines],
        "numbers": {name: verdict.numbers[name] for name in (*_SUMMED, *_WORST) if name in verdict.numbers},
    }


def _one_line(text: str) -> str:
    return " ".join(text.split())[:_LONGEST_LINE]


def _judge_rounds(evidence: Evidence) -> Verdict:
    """The worst round decides. One that was kept in full is judged again from its observations."""
    seen, findings = evidence.observations, Findings.of(evidence)
    summaries = only(seen, ops.ROUND_SUMMARY)
    rounds = {int(o.detail["number"]): o.detail for o in summaries}
    for kept in _kept_rounds(seen):
        number = int(kept[0].detail["number"])
        rounds[number] = {**rounds.get(number, {}), **summary_of(judge_round(replace(evidence, observations=kept)))}
    for number, one in rounds.items():
        if one["verdict"] != Status.PASS:
            problems = findings.failures if one["verdict"] == Status.FAIL else findings.inconclusive
            problems.append((DataFault if one.get("data_fault") else str)(f"round {number}: {one['reason']}"))
    _check_complete(seen, summaries, findings)
    _count(list(rounds.values()), findings)
    note_trend(summaries, findings)
    for number, one in rounds.items():
        findings.notes += [f"round {number}: {line}" for line in one["evidence"][1:]]
        findings.notes += [f"after round {number}, data may have stayed: {what}" for what in one.get("untidy", ())]
    return findings.verdict(_describe_rounds)


def _describe_rounds(numbers: Mapping[str, float]) -> str:
    clusters = [name for number, name in _CLUSTERS.items() if number in numbers]
    return (
        f"{numbers['rounds']:.0f} rounds, {describe(numbers)}; {numbers.get('backups_restored', 0):.0f} backups "
        f"restored; clusters under load: {', '.join(clusters) or 'none on this stack'}"
    )


def _kept_rounds(seen: Sequence[Observation]) -> Iterator[tuple[Observation, ...]]:
    start = None
    for index, o in enumerate(seen):
        if o.op == ops.ROUND_START:
            start = index
        elif o.op == ops.ROUND_SUMMARY and start is not None:
            yield tuple(seen[start:index])
            start = None


def _check_complete(seen: Sequence[Observation], summaries: Sequence[Observation], findings: Findings) -> None:
    ends = only(seen, ops.GAME_END)
    if not summaries:
        findings.inconclusive.append("no round was played")
    if not ends:
        findings.inconclusive.append(f"the game day ended early, after {len(summaries)} rounds")
        return
    findings.numbers["minutes"] = float(ends[-1].detail["played"])
    planned = set(range(1, int(ends[-1].detail["rounds"]) + 1))
    missing = planned - {o.detail["number"] for o in summaries}
    findings.inconclusive += [f"round {number} has no summary" for number in sorted(missing)]
    if not ends[-1].detail["resets"]:
        findings.notes.append("the stack is not the run's own, so its orders and binary logs were not removed")


def _count(rounds: Sequence[Mapping[str, Any]], findings: Findings) -> None:
    findings.numbers["rounds"] = float(len(rounds))
    for name, status in (("rounds_failed", Status.FAIL), ("rounds_unknown", Status.UNKNOWN)):
        findings.numbers[name] = float(sum(one["verdict"] == status for one in rounds))
    for name in (*_SUMMED, *_WORST):
        if values := [one["numbers"][name] for one in rounds if name in one["numbers"]]:
            findings.numbers[name] = float(max(values) if name in _WORST else sum(values))
