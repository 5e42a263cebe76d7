"""A long game day on the modelled platform, with rounds of seconds instead of minutes."""

from __future__ import annotations

import gc
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from sim.scenarios.failover.durability import redis_storage
from sim.scenarios.failover.game_days import game_day, game_day_long
from sim.scenarios.failover.game_days.game_day_clusters import CLUSTER_KINDS
from sim.scenarios.failover.game_days.game_day_round import Targets
from sim.scenarios.recovery.cluster_drill import wait_until_complete

from sim.checks import operations as ops
from sim.cli.runs.run_view import RunView
from sim.clock import SteppedClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.errors import RigError
from sim.faults.by_hand import context_on
from sim.history import History, Observation, only, read_history
from sim.verdict import Status
from tests.fake.drill_rehearsal import judged, topology
from tests.fake.platform_rehearsal import has_orders
from tests.fake.sabotages.mysql_cluster_sabotages import asynchronous_secondaries
from tests.fake.sabotages.recovery_sabotages import half_a_transaction_in_dumps
from tests.memory.backend import fake_stack
from tests.memory.platform import FakePlatform

(_GAME,) = game_day.SCENARIOS
_INSTANT = 0.001
"""Minutes of a round that has only its last fault, with the backup."""


@pytest.fixture(autouse=True)
def _short_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(game_day_long, "_CALM", replace(game_day_long._CALM, between_faults_s=(2.0, 2.0)))


@pytest.fixture(autouse=True, scope="module")
def _frozen_heap() -> None:
    """Each round ends with a full garbage collection, which would walk all that earlier tests have cached."""
    gc.collect()
    gc.freeze()


def _platform(*kinds: str) -> FakePlatform:
    return fake_stack(topology(), StackOptions(kinds=frozenset((*_GAME.needs, *kinds))), SteppedClock(), 1)


def _play(
    platform: FakePlatform, history: History, minutes: float, round_minutes: float, *, resets: bool = True
) -> None:
    game = replace(_GAME, run=partial(game_day_long.play_in_rounds, minutes=minutes, round_minutes=round_minutes))
    clock = platform.processes.clock
    ScenarioRunner(topology(), platform, clock, 1, history, clock.now_s(), resets).run([game], lambda *_: None)


def _rounds(seen: tuple[Observation, ...], op: str) -> list[int]:
    return [o.detail["number"] for o in only(seen, op)]


def test_rounds_restore_their_backups_and_leave_only_summaries_and_the_last_round(tmp_path: Path) -> None:
    platform, history = _platform(), History(tmp_path / "history.jsonl")
    _play(platform, history, 0.25, _INSTANT)
    history.close()
    seen = tuple(read_history(tmp_path / "history.jsonl"))
    result, played = judged(_GAME, seen), _rounds(seen, ops.ROUND_SUMMARY)
    assert result.verdict is Status.PASS, result.evidence
    assert result.numbers["backups_restored"] == len(played) > 1
    assert _rounds(seen, ops.ROUND_START) == played[-1:]
    in_memory = history.of(_GAME.name)
    assert {o.op for o in in_memory} == {ops.FAULT, ops.ROLLED, ops.ROUND_SUMMARY, ops.GAME_END}
    assert [o.target for o in only(in_memory, ops.ROLLED)] == [s.name for s in platform.plan.of_kind("mysql")]
    assert {o.detail["name"] for o in only(in_memory, ops.FAULT)} == {"rolling restart"}
    assert not has_orders(platform)


def test_loss_in_a_cluster_and_a_bad_backup_fail_and_a_users_stack_keeps_its_data(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Targets, "faults", lambda _: ())
    platform, history = _platform(*CLUSTER_KINDS), History()
    asynchronous_secondaries(platform)
    half_a_transaction_in_dumps(platform)
    _play(platform, history, 0.6, 0.6, resets=False)
    seen = history.of(_GAME.name)
    result = judged(_GAME, seen)
    assert result.verdict is Status.FAIL
    assert any("acknowledged cluster rows lost" in line for line in result.evidence), result.evidence
    assert any(line.startswith("round 1: backup: ") and "and lost" in line for line in result.evidence)
    assert {o.target.partition("-")[0] for o in only(seen, ops.FAULT)} == {"mysql", "redis", "minio", "rabbitmq"}
    assert has_orders(platform)
    assert not only(seen, ops.ROLLED)


def _breaking_rounds(interrupted: int = 0) -> Callable[..., None]:
    def play(targets: Targets, *_: object, **__: object) -> None:
        targets.context.servers.broker().declare_queue(targets.queue)
        if next(iter(targets.context.history)).detail["number"] == interrupted:
            raise KeyboardInterrupt
        raise RigError("The engine did not answer.")

    return play


def test_rounds_that_break_off_are_unknown_and_few_of_them_are_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(game_day_long, "_play", _breaking_rounds())
    platform, history = _platform(), History()
    _play(platform, history, 20.0, 5.0, resets=False)
    seen = history.of(_GAME.name)
    result = judged(_GAME, seen)
    assert (result.verdict, result.numbers["rounds_unknown"]) == (Status.UNKNOWN, 40)
    assert "The engine did not answer." in result.reason
    assert _rounds(seen, ops.ROUND_START) == [1, 2, 3, 40]
    assert not [queue for queue in platform.servers.broker().depths() if queue.endswith(".game")]


def test_interrupt_keeps_the_rounds_played_so_far(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(game_day_long, "_play", _breaking_rounds(interrupted=3))
    history = History()
    with pytest.raises(KeyboardInterrupt):
        _play(_platform(), history, 20.0, 5.0, resets=False)
    assert _rounds(history.of(_GAME.name), ops.ROUND_SUMMARY) == [1, 2]


def test_long_wait_for_a_cluster_is_announced(capsys: pytest.CaptureFixture[str]) -> None:
    platform, view = _platform(), RunView(announces=False)
    context = replace(context_on(platform, topology(), platform.processes.clock), history=History(listen=view.see))
    assert not wait_until_complete(context, replace(redis_storage(context, "sim."), ready=lambda: False), "before")
    assert capsys.readouterr().err == "waiting up to 100 s more for redis, until it has all its nodes\n"
