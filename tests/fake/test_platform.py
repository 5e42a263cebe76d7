"""Every contract and platform scenario on the modelled shop."""

from __future__ import annotations

import functools
import json
from collections.abc import Mapping
from dataclasses import replace

import pytest
from sim.scenarios.contract import table as contract
from sim.scenarios.platform import table as platform
from sim.scenarios.platform.bad_messages import bad_messages
from sim.scenarios.platform.commit_kills import orders_killed_at_commit
from sim.scenarios.platform.last_items import last_items

from sim.checks.operations import INTENT
from sim.history import Outcome
from sim.scenario import Scenario
from sim.topology.model import EnvironmentName
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun, Sabotage, has_orders
from tests.fake.sabotages.platform_sabotages import CONTRACT_SABOTAGES, MORE_SABOTAGES, PLATFORM_SABOTAGES

# The same scenarios with fewer requests, because a model is not under load.
_SMALLER = (last_items(30, 10), bad_messages(300), orders_killed_at_commit(4))
SCENARIOS: Mapping[str, Scenario] = {
    **{scenario.name: scenario for scenario in (*contract.SCENARIOS, *platform.SCENARIOS)},
    **{scenario.name: scenario for scenario in _SMALLER},
}
SABOTAGES: Mapping[str, Sabotage] = {**CONTRACT_SABOTAGES, **PLATFORM_SABOTAGES}
_PRODUCTION = ("platform/replicas",)
"""Scenarios whose sabotage has no effect on a single replica, which is all that development has."""

_every_scenario = pytest.mark.parametrize("name", tuple(SCENARIOS))


@functools.cache
def _conformant_run(name: str) -> FakePlatformRun:
    """One finished run for all tests that only read it."""
    run = FakePlatformRun(SCENARIOS[name])
    run.execute()
    return run


def _environment(name: str) -> EnvironmentName:
    return "production" if name in _PRODUCTION else "development"


def _sabotaged_run(name: str, sabotage: Sabotage) -> FakePlatformRun:
    run = FakePlatformRun(SCENARIOS[name], _environment(name))
    sabotage(run.platform)
    return run


@_every_scenario
def test_scenario_passes_on_a_conformant_shop(name: str) -> None:
    run = _conformant_run(name)
    result = run.judged(run.observations)
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    assert has_orders(run.platform) is run.scenario.needs_reset_after


@_every_scenario
def test_scenario_fails_on_a_sabotaged_shop(name: str) -> None:
    result = _sabotaged_run(name, SABOTAGES[name]).execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


@pytest.mark.parametrize(("name", "sabotage"), MORE_SABOTAGES)
def test_scenario_with_several_claims_fails_on_each_further_sabotage(name: str, sabotage: Sabotage) -> None:
    result = _sabotaged_run(name, sabotage).execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)


def test_every_scenario_has_a_sabotage() -> None:
    """Without one, nothing shows that the scenario can fail."""
    assert set(SABOTAGES) == set(SCENARIOS)


@_every_scenario
def test_empty_history_is_unknown(name: str) -> None:
    assert _conformant_run(name).judged(()).verdict is Status.UNKNOWN


@_every_scenario
def test_first_half_of_a_history_does_not_pass(name: str) -> None:
    run = _conformant_run(name)
    seen = run.observations
    assert run.judged(seen[: len(seen) // 2]).verdict is not Status.PASS


@_every_scenario
def test_history_without_one_kind_of_observation_does_not_pass(name: str) -> None:
    run = _conformant_run(name)
    # Names are generated whether they are needed or not. Other observations show the effects of a fault, except in
    # ``platform/service-trouble``.
    optional = {"names"} if name == "platform/service-trouble" else {"names", "fault"}
    optional.add(INTENT)  # a history without it is taken for an older run's, which needs only what that version asked
    for op in {o.op for o in run.observations} - optional:
        rest = tuple(o for o in run.observations if o.op != op)
        assert run.judged(rest).verdict is not Status.PASS, op


@_every_scenario
def test_scenario_does_not_pass_when_the_gateway_is_killed(name: str) -> None:
    run = FakePlatformRun(SCENARIOS[name])
    run.platform.control.kill("api-gateway")
    assert run.execute().verdict is not Status.PASS


@pytest.mark.parametrize("name", tuple(n for n in SCENARIOS if n.startswith("platform/")))
def test_history_without_any_answer_does_not_pass(name: str) -> None:
    run = _conformant_run(name)
    unanswered = tuple(
        replace(o, outcome=Outcome.INDETERMINATE, detail={**o.detail, "status": 0, "ok": 0, "message": "no answer"})
        for o in run.observations
    )
    assert run.judged(unanswered).verdict is not Status.PASS


@_every_scenario
def test_history_contains_no_secrets(name: str) -> None:
    """Users may publish a history."""
    run = _conformant_run(name)
    written = "".join(o.to_json() for o in run.observations)
    doorman = run.platform.shop.doorman
    secrets = {*run.platform.secrets.values(), *doorman.passwords.values(), *doorman.refreshes}
    assert not [value for value in secrets if value in written]
    assert "eyJ" not in written


@_every_scenario
def test_history_read_back_from_json_gives_the_same_result(name: str) -> None:
    run = _conformant_run(name)
    live = run.judged(run.observations)
    again = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in run.observations)
    judged = run.judged(again)
    assert replace(judged, began_s=0, ended_s=0) == replace(live, began_s=0, ended_s=0)


@pytest.mark.parametrize("environment", ["development", "staging", "production"])
def test_replicas_share_the_work_in_every_environment(environment: EnvironmentName) -> None:
    result = FakePlatformRun(SCENARIOS["platform/replicas"], environment).execute()
    assert result.verdict is Status.PASS, result.reason
    assert result.numbers["replicas"] == {"development": 1, "staging": 2, "production": 3}[environment]


def test_kills_that_never_hit_between_commit_and_publication_are_unknown() -> None:
    run = FakePlatformRun(SCENARIOS["platform/orders-killed-at-commit"])
    run.execute()
    without_gap = tuple(replace(o, detail={**o.detail, "left": 0}) if o.op == "kill" else o for o in run.observations)
    result = run.judged(without_gap)
    assert result.verdict is Status.UNKNOWN
    assert "between a commit and its publication" in result.reason


@pytest.mark.parametrize("name", ["platform/auth", "platform/shopping-journey"])
def test_stack_started_with_only_some_services_is_unknown_and_names_the_others(name: str) -> None:
    run = FakePlatformRun(SCENARIOS[name], only=("auth", "gateway", "messages-broker"))
    result = run.execute()
    assert result.verdict is Status.UNKNOWN
    assert "contacts-service" in result.reason
