"""Every failover, alert and board fault scenario on the modelled platform."""

from __future__ import annotations

import functools
import json
from collections.abc import Mapping
from dataclasses import replace

import pytest
from sim.scenarios.alerts import table as alerts
from sim.scenarios.alerts.causes import CRASH_LOOP
from sim.scenarios.failover import table as failover
from sim.scenarios.observability import board_faults

from sim.checks import leadership
from sim.checks.operations import INTENT
from sim.cli.runs.drill_view import DrillState
from sim.documented.run.selection import lasting
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import RaftLog
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, judged, run
from tests.fake.platform_rehearsal import has_orders
from tests.fake.sabotages.failover_fault_sabotages import FAULT_SABOTAGES, PREPARATIONS
from tests.fake.sabotages.failover_sabotages import FAILOVER_SABOTAGES
from tests.memory.platform import FakePlatform
from tests.memory.servers.rabbitmq.fake.cluster import FakeBrokerCluster

SCENARIOS = (*failover.SCENARIOS, *alerts.SCENARIOS, *board_faults.SCENARIOS)
_GAME_DAY_MINUTES = 0.35
BY_NAME: Mapping[str, Scenario] = {
    scenario.name: lasting((scenario,), _GAME_DAY_MINUTES)[0] if "minutes" in scenario.parameters else scenario
    for scenario in SCENARIOS
}

SABOTAGES = {**FAILOVER_SABOTAGES, **FAULT_SABOTAGES}
_every_scenario = pytest.mark.parametrize("name", tuple(BY_NAME))


@functools.cache
def _drill(name: str) -> Drill:
    return run(BY_NAME[name], PREPARATIONS.get(name))


def test_every_scenario_has_a_sabotage_a_source_and_a_claim() -> None:
    """Without a sabotage, nothing shows that the scenario can fail."""
    assert set(SABOTAGES) == set(BY_NAME)
    assert len(BY_NAME) == len(SCENARIOS)
    assert all(s.source and s.claim.endswith(".") for s in SCENARIOS)


@_every_scenario
def test_scenario_passes_and_loses_no_message_on_a_conformant_platform(name: str) -> None:
    result = _drill(name).result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    assert has_orders(_drill(name).platform) is BY_NAME[name].needs_reset_after
    if _drill(name).of("publish"):
        assert result.numbers["lost"] == 0
        assert result.numbers["rto_ms"] >= 0
        assert result.numbers["rpo_ms"] == 0


@_every_scenario
def test_live_view_counts_operations_when_availability_is_reported(name: str) -> None:
    drill = _drill(name)
    view = DrillState()
    for observation in drill.observations:
        view.see(observation)
    if "availability_percent" in drill.result.numbers:
        assert sum(view.counts.values()) > 0


@_every_scenario
def test_scenario_fails_on_a_sabotaged_platform(name: str) -> None:
    result = run(BY_NAME[name], SABOTAGES[name]).result
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


@_every_scenario
def test_history_without_one_kind_of_observation_does_not_pass(name: str) -> None:
    drill = _drill(name)
    assert judged(drill.scenario, ()).verdict is Status.UNKNOWN
    # A history without an intent is taken for an older run's, which may pass. The control is judged by the messages it
    # did not get back. The leader is observed in two ways, and matters only where a new one had to be elected.
    # The machine's load only excuses a miss, and a repeat is a note that a call was sent again.
    optional = {"control-consume", "machine-load", "repeat", INTENT, *leadership.OPS}
    kinds = [{op} for op in {o.op for o in drill.observations} - optional]
    if "new_leader_ms" in drill.result.numbers:
        kinds.append(set(leadership.OPS))
    for kind in kinds:
        verdict = judged(drill.scenario, [o for o in drill.observations if o.op not in kind]).verdict
        assert verdict is not Status.PASS, kind


@_every_scenario
def test_history_whose_fault_had_no_effect_is_unknown(name: str) -> None:
    drill = _drill(name)
    if not drill.of("fault"):
        return
    without_effect = [
        replace(o, outcome=type(o.outcome).FAILED) if o.op == "fault" and o.detail["phase"] == "inject" else o
        for o in drill.observations
    ]
    assert judged(drill.scenario, without_effect).verdict is Status.UNKNOWN


@_every_scenario
def test_scenario_deletes_its_queues_and_leaves_all_servers_running(name: str) -> None:
    platform = _drill(name).platform
    assert not [queue for queue in platform.broker.queues if queue.startswith("sim.")]
    assert {platform.control.state(spec.name).state for spec in platform.plan.servers} == {"running"}


@_every_scenario
def test_history_read_back_from_json_gives_the_same_result(name: str) -> None:
    drill = _drill(name)
    again = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in drill.observations)
    assert replace(judged(drill.scenario, again), began_s=0, ended_s=0) == replace(drill.result, began_s=0, ended_s=0)


def test_crash_loop_waits_for_the_alert_of_an_earlier_one_to_end() -> None:
    scenario = BY_NAME["alerts/crash-loop"]

    def after_another(context: ScenarioContext) -> None:
        with CRASH_LOOP.trouble(context) as effective:
            assert effective
            context.clock.sleep_s(CRASH_LOOP.fires_s)
        scenario.run(context)

    drill = run(replace(scenario, run=after_another))
    assert drill.result.verdict is Status.PASS, (drill.result.reason, drill.result.evidence)
    assert all(o.detail["after_s"] > 600 for o in drill.of("alert") if o.detail["phase"] == "before")


def test_confirms_before_a_slow_pause_takes_effect_are_no_recovery() -> None:
    """The node must stay paused until messages are confirmed without it."""

    def slow_to_freeze(platform: FakePlatform) -> None:
        freeze = platform.control.pause

        def pause(server: str) -> None:
            platform.processes.clock.sleep_s(0.5)
            freeze(server)

        platform.control.pause = pause  # type: ignore[method-assign]

    drill = run(BY_NAME["failover/broker-paused-leader"], slow_to_freeze, election_s=6.0)
    frozen, thawed = drill.of("fault")
    frozen_s = frozen.t_s + frozen.detail["effect_after_s"]
    confirmed = [o for o in drill.of("publish") if o.outcome is Outcome.OK and frozen_s < o.t_s < thawed.t_s]
    assert confirmed
    assert drill.result.verdict is Status.PASS, drill.result.reason


def test_partition_lasts_for_a_third_reading_if_the_first_log_positions_are_stale(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """By the first two readings every log grew."""
    read, asked = FakeBrokerCluster.raft_log, set[str]()

    def stale_at_first(broker: FakeBrokerCluster, queue: str, node: str) -> RaftLog:
        log = read(broker, queue, node)
        behind = 0 if node in asked else 10
        asked.add(node)
        return RaftLog(log.term, log.committed - behind)

    monkeypatch.setattr(FakeBrokerCluster, "raft_log", stale_at_first)
    drill = run(BY_NAME["failover/broker-minority-publisher"])
    assert drill.result.verdict is Status.PASS, drill.result.reason
    assert len(drill.of("split")) == 3 * len(asked)
