"""Every data isolation scenario on the modelled platform."""

from __future__ import annotations

import copy
import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.isolation.table import DATA

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import Scenario
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, Sabotage, judged, run
from tests.fake.isolation.isolation_data_helpers import state_of
from tests.fake.sabotages.isolation_sabotages import SABOTAGES
from tests.memory.platform import FakePlatform

BY_NAME: Mapping[str, Scenario] = {scenario.name: scenario for scenario in DATA}
NAMES = tuple(BY_NAME)

# ``isolation/customers`` needs no separate control: its own requests show both answers.
_WITH_CONTROL = tuple(name for name in NAMES if name != "isolation/customers")


def _run(name: str, sabotage: Sabotage | None = None) -> Drill:
    return run(BY_NAME[name], sabotage)


_every_scenario = pytest.mark.parametrize("name", NAMES)


class _Drills(dict[str, Drill]):
    """Runs a scenario when a test first needs it: a pytest-xdist worker has the tests of some scenarios only."""

    def __missing__(self, name: str) -> Drill:
        self[name] = _run(name)
        return self[name]


@pytest.fixture(scope="module")
def drills() -> Mapping[str, Drill]:
    """Each scenario's run on a conformant platform."""
    return _Drills()


def test_every_scenario_has_a_claim_a_section_and_a_source() -> None:
    assert len(NAMES) == len(DATA) >= 15
    assert all(s.claim.endswith(".") and s.section and s.source and s.needs for s in DATA)


@_every_scenario
def test_scenario_passes_on_a_conformant_platform(name: str, drills: Mapping[str, Drill]) -> None:
    result = drills[name].result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


@pytest.mark.parametrize("name", _WITH_CONTROL)
def test_control_is_opened_and_closed_and_listed_in_the_evidence(name: str, drills: Mapping[str, Drill]) -> None:
    result = drills[name].result
    assert [o.detail["phase"] for o in drills[name].of(ops.CANARY)] == ["open", "closed"]
    assert any(line.startswith("control:") for line in result.evidence)


@pytest.mark.parametrize(("name", "sabotage"), [(n, sabotage) for n, many in SABOTAGES.items() for sabotage in many])
def test_scenario_fails_on_each_of_its_sabotages(name: str, sabotage: Sabotage) -> None:
    result = _run(name, sabotage).result
    assert result.verdict is Status.FAIL, (result.reason, result.evidence[:5])
    assert result.evidence


def test_every_scenario_has_a_sabotage() -> None:
    """Without one, nothing shows that the scenario can fail."""
    assert set(SABOTAGES) == set(NAMES)


@_every_scenario
def test_empty_history_is_unknown(name: str) -> None:
    assert judged(BY_NAME[name], ()).verdict is Status.UNKNOWN


@_every_scenario
def test_history_without_one_observation_is_unknown(name: str, drills: Mapping[str, Drill]) -> None:
    """There are many, so only the first, the last and some between are tried."""
    seen = drills[name].observations
    # Three of the operations left out only record what the rig prepared, and the answers show the same. A history
    # without an intent is taken for an older run's, which needs only what that version asked.
    required = [o for o in seen if o.op not in {ops.ANOTHER_SCHEMA, ops.DOCUMENTED, ops.NAMES, ops.INTENT}]
    for missing in {id(o): o for o in (*required[:3], *required[:: max(1, len(required) // 7)], required[-1])}.values():
        result = judged(BY_NAME[name], [o for o in seen if o is not missing])
        assert result.verdict is Status.UNKNOWN, missing


@_every_scenario
def test_unanswered_request_is_unknown_not_isolated(name: str, drills: Mapping[str, Drill]) -> None:
    seen = drills[name].observations
    unanswered = [
        replace(o, outcome=Outcome.INDETERMINATE, detail={**o.detail, "code": "", "status": 0, "message": "no"})
        for o in seen
    ]
    assert judged(BY_NAME[name], unanswered).verdict is Status.UNKNOWN
    last = judged(BY_NAME[name], [*seen[:-1], unanswered[-1]])
    assert last.verdict is Status.UNKNOWN


@_every_scenario
@pytest.mark.usefixtures("unnoticed_deaths")
def test_scenario_is_unknown_when_all_servers_are_killed(name: str) -> None:
    def kill(platform: FakePlatform) -> None:
        for spec in platform.plan.servers:
            platform.control.kill(spec.name)

    assert _run(name, kill).result.verdict is Status.UNKNOWN


@pytest.mark.parametrize("name", _WITH_CONTROL)
@pytest.mark.parametrize("phase", ["open", "closed"])
def test_control_seen_only_open_or_only_closed_is_unknown(name: str, phase: str, drills: Mapping[str, Drill]) -> None:
    seen = drills[name].observations
    result = judged(BY_NAME[name], [o for o in seen if o.detail.get("phase") != phase])
    assert result.verdict is Status.UNKNOWN
    assert phase in result.reason


@_every_scenario
def test_scenario_leaves_the_platform_unchanged(name: str) -> None:
    before: list[Any] = []
    drill = _run(name, lambda p: before.append(copy.deepcopy(state_of(p))))
    assert state_of(drill.platform) == before[0]


@_every_scenario
def test_history_contains_no_secrets(name: str, drills: Mapping[str, Drill]) -> None:
    """Users may publish a history."""
    drill = drills[name]
    written = "".join(o.to_json() for o in drill.observations)
    assert not [key for key, value in drill.platform.secrets.items() if value in written]
    assert "X-Amz-Signature" not in written


@_every_scenario
def test_history_read_back_from_json_gives_the_same_result(name: str, drills: Mapping[str, Drill]) -> None:
    drill = drills[name]
    again = [replace(o, detail=json.loads(o.to_json())["detail"]) for o in drill.observations]
    assert judged(BY_NAME[name], again) == drill.result


def test_a_key_may_be_refused_another_bucket_that_is_public() -> None:
    """As MinIO does."""

    def keys_get_no_public_rights(platform: FakePlatform) -> None:
        platform.objects["minio"].buckets["products"].anonymous.clear()

    assert _run("isolation/buckets-keys", keys_get_no_public_rights).result.verdict is Status.PASS
