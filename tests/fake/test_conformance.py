"""Every conformance scenario on the modelled platform."""

from __future__ import annotations

import copy
import functools
import json
from dataclasses import asdict, dataclass, replace
from typing import Any

import pytest

from sim.documented.record import ScenarioResult
from sim.history import Outcome
from sim.verdict import Fidelity, Status
from tests.fake.conformance_rehearsal import BY_NAME, NAMES, FakePlatformRun, with_image
from tests.fake.sabotages.conformance_sabotages import SABOTAGES
from tests.memory.platform import FakePlatform

_every_scenario = pytest.mark.parametrize("name", NAMES)


@dataclass(frozen=True, slots=True)
class _Conformant:
    """A finished run on a conformant platform, its result, and the platform's state before it."""

    run: FakePlatformRun
    result: ScenarioResult
    state_before: dict[str, Any]


@functools.cache
def _conformant(name: str) -> _Conformant:
    """One run for all tests that only read it."""
    run = FakePlatformRun(name)
    state_before = copy.deepcopy(_state(run.platform))
    return _Conformant(run, run.execute(), state_before)


def test_group_has_at_least_forty_scenarios_that_cover_sections_5_to_9() -> None:
    assert len(BY_NAME) == len(NAMES) >= 40
    assert {scenario.section for scenario in BY_NAME.values()} >= {"5", "6", "7", "8", "9"}
    assert all(name.startswith("conformance/") for name in NAMES)
    assert all(s.claim.endswith(".") and s.needs for s in BY_NAME.values())


@_every_scenario
def test_scenario_passes_on_a_conformant_platform(name: str) -> None:
    result = _conformant(name).result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


@_every_scenario
def test_scenario_fails_on_a_sabotaged_platform(name: str) -> None:
    run = FakePlatformRun(name)
    SABOTAGES[name](run.platform)
    result = run.execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


def test_every_scenario_has_a_sabotage() -> None:
    """Without one, nothing shows that the scenario can fail."""
    assert set(SABOTAGES) == set(NAMES)


@_every_scenario
def test_empty_history_is_unknown(name: str) -> None:
    run = _conformant(name).run
    assert run.judge(()).verdict is Status.UNKNOWN


@_every_scenario
def test_history_without_one_observation_is_unknown_and_names_its_target(name: str) -> None:
    run = _conformant(name).run
    for missing in run.observations:
        result = run.judge(tuple(o for o in run.observations if o is not missing))
        assert result.verdict is Status.UNKNOWN, missing
        if len(run.observations) > 1:
            assert missing.target in result.reason


@_every_scenario
def test_history_with_one_unanswered_request_is_unknown(name: str) -> None:
    run = _conformant(name).run
    for answered in run.observations:
        unanswered = replace(answered, outcome=Outcome.INDETERMINATE, detail={"message": "no answer"})
        result = run.judge(tuple(unanswered if o is answered else o for o in run.observations))
        assert result.verdict is Status.UNKNOWN, answered


@_every_scenario
def test_scenario_does_not_pass_when_all_servers_are_killed(name: str) -> None:
    run = FakePlatformRun(name)
    for spec in run.platform.plan.servers:
        run.platform.control.kill(spec.name)
    assert run.execute().verdict is not Status.PASS


@_every_scenario
def test_observed_server_that_is_not_in_the_topology_fails(name: str) -> None:
    run = _conformant(name).run
    unexpected = replace(run.observations[0], target="intruder")
    assert run.judge((*run.observations, unexpected)).verdict is Status.FAIL


@_every_scenario
def test_scenario_leaves_the_platform_unchanged(name: str) -> None:
    conformant = _conformant(name)
    assert _state(conformant.run.platform) == conformant.state_before


@_every_scenario
def test_history_contains_no_secrets(name: str) -> None:
    """Users may publish a history."""
    run = _conformant(name).run
    written = "".join(o.to_json() for o in run.observations)
    assert not [key for key, value in run.platform.secrets.items() if value in written]


@_every_scenario
def test_history_read_back_from_json_gives_the_same_result(name: str) -> None:
    run = _conformant(name).run
    live = run.judge(run.observations)
    again = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in run.observations)
    assert run.judge(again) == live


@pytest.mark.parametrize(
    ("name", "component", "version"),
    [
        ("conformance/databases-version", "mysql", "9.7.0"),
        ("conformance/databases-authentication-plugin", "mysql", "9.7.0"),
        ("conformance/broker-version", "rabbitmq", "4.0.5"),
        ("conformance/cache-version", "redis", "6.0.16"),
    ],
)
def test_version_claim_is_unknown_when_another_version_runs(name: str, component: str, version: str) -> None:
    result = FakePlatformRun(name, with_image(component, version=version, fidelity=Fidelity.SAME_SOFTWARE)).execute()
    assert result.verdict is Status.UNKNOWN
    assert result.beyond_fidelity
    assert version in result.reason


def test_only_version_claims_do_not_pass_on_mysql_9_7_and_rabbitmq_4_0() -> None:
    images = {
        **with_image("mysql", version="9.7.0", fidelity=Fidelity.SAME_SOFTWARE),
        "rabbitmq": with_image("rabbitmq", version="4.0.5", fidelity=Fidelity.SAME_SOFTWARE)["rabbitmq"],
    }
    results = [
        FakePlatformRun(name, images).execute() for name in NAMES if BY_NAME[name].needs[0] in {"mysql", "rabbitmq"}
    ]
    assert {r.name for r in results if r.verdict is not Status.PASS} == {
        "conformance/databases-version",
        "conformance/databases-authentication-plugin",
        "conformance/broker-version",
    }


def test_console_claim_is_unknown_on_a_stand_in() -> None:
    """The console is a feature of the documented product, not of the S3 protocol."""
    stand_in = with_image("object-store", software="seaweedfs", version="4.0", fidelity=Fidelity.STAND_IN)
    result = FakePlatformRun("conformance/object-store-console", stand_in).execute()
    assert result.verdict is Status.UNKNOWN
    assert result.beyond_fidelity
    assert "seaweedfs" in result.reason


def test_s3_protocol_claims_pass_on_a_stand_in() -> None:
    stand_in = with_image("object-store", software="seaweedfs", version="4.0", fidelity=Fidelity.STAND_IN)
    names = [n for n in NAMES if "object-store" in BY_NAME[n].needs and not BY_NAME[n].product_claim]
    assert {FakePlatformRun(name, stand_in).execute().verdict for name in names} == {Status.PASS}


def _state(platform: FakePlatform) -> dict[str, Any]:
    broker = platform.broker
    return {
        "queues": {name: [m.body for m in queue.messages] for name, queue in broker.queues.items()},
        "bindings": list(broker.bindings),
        "objects": {name: {b: dict(v.objects) for b, v in s.buckets.items()} for name, s in platform.objects.items()},
        "cache": [asdict(state) for state in platform.caches.values()],
        "databases": {n: (sorted(s.schemas), sorted(s.accounts), s.rows) for n, s in platform.databases.items()},
    }
