"""Verdicts on a game day in rounds, from handwritten summaries; and which servers such a game gets."""

from __future__ import annotations

from typing import Any

import pytest
from sim.scenarios.failover.checks.game_day_rounds import judge_any_game, judge_round
from sim.scenarios.failover.game_days.game_day_clusters import CLUSTER_KINDS

from sim.documented.run.selection import lasting, needed_kinds
from sim.history import Observation, Outcome
from sim.scenarios import SCENARIOS
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence, seen

_MIB = 2**20
_END = seen(8 * 1800, "game-end", rounds=8, played=240.0, resets=True)


def _summary(number: int, verdict: str = "PASS", **changes: Any) -> Observation:
    """Half an hour each. MySQL's memory jumps during the first two, and its data grows steadily."""
    detail = {
        "reason": "why",
        "evidence": [],
        "numbers": {"faults": 10, "messages": 5, "rows": 4, "orders": 3, "rto_ms": 100 * number},
        "sim_memory_bytes": 100 * _MIB,
        "history_bytes": number * 1000,
        "memory_bytes": {"mysql": min(number, 3) * 100 * _MIB},
        "data_bytes": {"mysql": number * 3 * _MIB, "redis": _MIB},
    }
    return seen(number * 1800, "round-summary", number=number, verdict=verdict, **(detail | changes))


def _game(**verdicts: str) -> list[Observation]:
    return [*(_summary(number, verdicts.get(f"round_{number}", "PASS")) for number in range(1, 9)), _END]


def test_counts_are_summed_and_the_trend_leaves_out_the_warm_up() -> None:
    verdict = judge_any_game(evidence(_game()))
    assert verdict.status is Status.PASS
    assert (verdict.numbers["faults"], verdict.numbers["rto_ms"]) == (80, 800)
    assert verdict.numbers["servers_memory_mib_per_hour"] == verdict.numbers["sim_memory_mib_per_hour"] == 0
    assert (verdict.numbers["servers_data_mib"], verdict.numbers["servers_data_mib_per_hour"]) == (25, 6)


def test_kind_that_was_not_measured_once_does_not_bend_the_trend() -> None:
    history = _game()
    history[6] = _summary(7, data_bytes={"redis": _MIB})
    assert judge_any_game(evidence(history)).numbers["servers_data_mib_per_hour"] == 6


_CLAIMS_TO_PASS = [*_game()[:7], seen(1, "round-start", number=8, clusters=[], backup=True), *_game()[7:]]


@pytest.mark.parametrize(
    ("history", "status", "reason"),
    [
        (_game(round_2="UNKNOWN", round_5="FAIL"), Status.FAIL, "round 5: why"),
        (_game(round_2="UNKNOWN"), Status.UNKNOWN, "round 2: why"),
        (_game()[1:], Status.UNKNOWN, "round 1 has no summary"),
        (_game()[:-1], Status.UNKNOWN, "ended early, after 8 rounds"),
        (_CLAIMS_TO_PASS, Status.UNKNOWN, "round 8: no fault was injected"),
        ([_END], Status.UNKNOWN, "no round was played"),
        ([], Status.UNKNOWN, "no fault was injected"),
    ],
)
def test_worst_round_decides_and_missing_evidence_is_unknown(
    history: list[Observation], status: Status, reason: str
) -> None:
    verdict = judge_any_game(evidence(history))
    assert (verdict.status, reason in verdict.reason) == (status, True), verdict.reason


def test_only_a_long_game_starts_the_clusters_and_it_can_do_without_one() -> None:
    def clusters(minutes: float | None, *missing: str) -> set[str]:
        (game,) = lasting([SCENARIOS["failover/game-day"]], minutes)
        return set(CLUSTER_KINDS) & needed_kinds([game.without_optional(missing)], watched=False)

    assert clusters(None) == clusters(10) == set()
    assert clusters(11) == set(CLUSTER_KINDS)
    assert clusters(11, "object-store-cluster") == set(CLUSTER_KINDS) - {"object-store-cluster"}


@pytest.mark.parametrize(
    ("op", "detail", "status"),
    [
        ("cluster-complete", {"phase": "after", "waited_s": 120.0}, Status.FAIL),
        ("cluster-complete", {"phase": "before", "waited_s": 120.0}, Status.UNKNOWN),
        ("game", {"message": "Refused: the dump failed", "refused": True}, Status.FAIL),
        ("game", {"message": "RigError: no engine", "refused": False}, Status.UNKNOWN),
    ],
)
def test_round_fails_for_a_member_that_stays_away_and_for_a_servers_error(
    op: str, detail: dict[str, Any], status: Status
) -> None:
    start = Observation(0.0, "game", "rig", "round-start", "", Outcome.OK, {"clusters": [], "backup": False})
    wrong = Observation(1.0, "game", "rig", op, "cluster", Outcome.FAILED, detail)
    assert judge_round(evidence([start, wrong])).status is status
