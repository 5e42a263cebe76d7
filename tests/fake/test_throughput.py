"""Every throughput scenario of the shop on the modelled platform."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

import pytest
from sim.scenarios.throughput import autoscaling_live
from sim.scenarios.throughput import table as throughput
from sim.scenarios.throughput.broker_loss import broker_loss
from sim.scenarios.throughput.capacity_model import capacity_model
from sim.scenarios.throughput.checks.stall_control import STALL_SHARE
from sim.scenarios.throughput.direct import STALL_S
from sim.scenarios.throughput.knee import Ladder, knee

from sim.checks.operations import ORDER_COUNT
from sim.checks.statistics.load_history import CONTROL, loads
from sim.documented.checks.judging import judge
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.scenario import Evidence, Scenario
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun, has_orders, topology
from tests.fake.sabotages.throughput_sabotages import SABOTAGES
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform

_TESTED_ELSEWHERE = ("throughput/broker",)
# Fewer steps than in a real run, because a model is not under load.
_LADDER = Ladder((10.0, 60.0, 300.0), 4.0)
_SMALLER = (knee(_LADDER), capacity_model(_LADDER), broker_loss(Ladder((10.0, 60.0), 4.0, 0)))
SCENARIOS: Mapping[str, Scenario] = {
    **{s.name: s for s in throughput.SCENARIOS if s.name not in _TESTED_ELSEWHERE},
    **{s.name: s for s in _SMALLER},
}

_every_scenario = pytest.mark.parametrize("name", tuple(SCENARIOS))


@dataclass(slots=True)
class _Runs:
    by_name: dict[str, FakePlatformRun]

    def of(self, name: str) -> FakePlatformRun:
        if name not in self.by_name:
            self.by_name[name] = FakePlatformRun(SCENARIOS[name])
            self.by_name[name].execute()
        return self.by_name[name]


@pytest.fixture(scope="module")
def runs() -> _Runs:
    """Each scenario's run on a conformant platform."""
    return _Runs({})


def test_every_scenario_has_a_sabotage() -> None:
    """Without one, nothing shows that the scenario can fail."""
    assert set(SABOTAGES) == set(SCENARIOS)


@_every_scenario
def test_scenario_passes_on_a_conformant_platform(name: str, runs: _Runs) -> None:
    run = runs.of(name)
    result = run.judged(run.observations)
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    assert result.numbers
    assert has_orders(run.platform) <= run.scenario.needs_reset_after


def test_the_checkouts_control_has_a_request_in_the_first_tenth_of_any_stall(runs: _Runs) -> None:
    """Otherwise the seed decides whether its slowest answer shows enough of the stall."""
    control = loads(runs.of("throughput/checkouts").observations)[CONTROL]
    assert 2 / control.rate_per_s < (1 - STALL_SHARE) * STALL_S


@_every_scenario
def test_scenario_fails_on_a_sabotaged_platform(name: str) -> None:
    run = FakePlatformRun(SCENARIOS[name])
    sabotage: Callable[[FakePlatform], None] = SABOTAGES[name]
    sabotage(run.platform)
    result = run.execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


@_every_scenario
def test_empty_history_is_unknown(name: str, runs: _Runs) -> None:
    assert runs.of(name).judged(()).verdict is Status.UNKNOWN


@_every_scenario
def test_first_half_of_a_history_does_not_pass(name: str, runs: _Runs) -> None:
    run = runs.of(name)
    seen = run.observations
    assert run.judged(seen[: len(seen) // 2]).verdict is not Status.PASS


@_every_scenario
def test_history_without_one_kind_of_observation_does_not_pass(name: str, runs: _Runs) -> None:
    """``kind``, ``scraped`` and ``repeat`` only inform the reader, and ``machine-load`` only excuses a miss."""
    run = runs.of(name)
    seen = run.observations
    for op in {o.op for o in seen} - {"kind", "scraped", "repeat", "machine-load"}:
        assert run.judged(tuple(o for o in seen if o.op != op)).verdict is not Status.PASS, op


@pytest.mark.parametrize("name", [name for name, scenario in SCENARIOS.items() if not scenario.objective_keys])
def test_overloaded_load_generator_is_unknown(name: str, runs: _Runs) -> None:
    """Above 80 % of a core, the generator itself may have caused the latency."""
    run = runs.of(name)
    overloaded = tuple(
        replace(o, detail={**o.detail, "cpu_share": 0.9}) if o.op in {"segment", "step"} else o
        for o in run.observations
    )
    result = run.judged(overloaded)
    assert result.verdict is Status.UNKNOWN
    assert "generator saturated" in " ".join(result.evidence)


def test_scenarios_after_the_knee_reuse_its_load_steps() -> None:
    first, *others = _SMALLER
    run = FakePlatformRun(first)
    ScenarioRunner(topology(), run.platform, run.clock, 1, run.history, 0.0).run(_SMALLER, lambda *_: None)
    steps = [o for o in run.history.of(first.name) if o.op == "segment" and o.detail["name"].startswith("step-")]
    for scenario in others:
        seen = run.history.of(scenario.name)
        reused = [o for o in seen if o.op == "segment" and str(o.detail["name"]).startswith("step-")]
        assert [(o.t_s, o.detail) for o in reused] == [(o.t_s, o.detail) for o in steps], scenario.name
        result = judge(scenario, Evidence(seen, topology(), "development", fake_images(topology())))
        assert result.verdict is Status.PASS, (result.reason, result.evidence)
        assert any("knee_per_s" in name for name in result.numbers)


@_every_scenario
def test_history_read_back_from_json_gives_the_same_result(name: str, runs: _Runs) -> None:
    run = runs.of(name)
    again = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in run.observations)
    live, judged = run.judged(run.observations), run.judged(again)
    assert replace(judged, began_s=0, ended_s=0) == replace(live, began_s=0, ended_s=0)


@_every_scenario
def test_history_contains_no_secrets(name: str, runs: _Runs) -> None:
    """Users may publish a history."""
    run = runs.of(name)
    written = "".join(o.to_json() for o in run.observations)
    doorman = run.platform.shop.doorman
    secrets = {*run.platform.secrets.values(), *doorman.passwords.values(), *doorman.refreshes}
    assert not [value for value in secrets if value in written]
    assert "eyJ" not in written


@pytest.mark.parametrize(("longest_s", "verdict"), [(120.0, Status.PASS), (3.0, Status.UNKNOWN)])
def test_the_load_lasts_until_all_replicas_are_ready(monkeypatch, longest_s, verdict) -> None:
    monkeypatch.setattr(autoscaling_live, "LOAD_S", 3.0)
    monkeypatch.setattr(autoscaling_live, "LONGEST_LOAD_S", longest_s)
    result = FakePlatformRun(autoscaling_live.AUTOSCALING_LIVE).execute()
    assert result.verdict is verdict, (result.reason, result.evidence)


@pytest.mark.parametrize("name", ["throughput/checkouts"])
def test_checkouts_pass_only_with_their_orders(name: str, runs: _Runs) -> None:
    run = runs.of(name)
    (count,) = (seen for seen in run.observations if seen.op == ORDER_COUNT)
    others = [seen for seen in run.observations if seen is not count]
    assert run.judged(others).verdict is Status.UNKNOWN
    assert run.judged([*others, count]).verdict is Status.PASS
    one_less = run.judged([*others, replace(count, detail={"value": count.detail["value"] - 1})])
    assert one_less.verdict is Status.FAIL
    assert "acknowledged checkouts left no order" in one_less.reason
