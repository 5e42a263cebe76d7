"""``isolation/mutations`` on the modelled platform."""

from __future__ import annotations

import copy
import json
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.isolation.checks.mutations import AFTER, BEFORE
from sim.scenarios.isolation.mutations import CHECKS, MUTATIONS

from sim.checks.operations import MUTANT, SEEN
from sim.errors import Refused
from sim.history import Observation, Outcome
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, judged, run
from tests.fake.isolation.isolation_data_helpers import state_of
from tests.memory.platform import FakePlatform
from tests.memory.servers.redis.fake_access import FakeCacheAccess


@pytest.fixture(scope="module")
def state_and_drill() -> tuple[Any, Drill]:
    """The state of a conformant platform, and then one run on it."""
    before: list[Any] = []
    drill = run(MUTATIONS, lambda platform: before.append(copy.deepcopy(state_of(platform))))
    return before[0], drill


@pytest.fixture
def drill(state_and_drill: tuple[Any, Drill]) -> Drill:
    return state_and_drill[1]


def test_all_mutants_of_access_rights_are_detected(drill: Drill) -> None:
    """Each mutant loosens one grant, permission, bucket policy or ACL rule."""
    result = drill.result
    assert result.verdict is Status.PASS, (result.reason, result.evidence[:10])
    assert result.numbers["mutants"] == len(drill.of(MUTANT)) >= 400
    assert result.numbers["score_percent"] == 100.0
    assert {o.target for o in drill.of(MUTANT)} >= {"auth-service-mysql", "rabbitmq-cluster", "minio", "redis"}
    assert len({o.detail["name"] for o in drill.of(MUTANT)}) == len(drill.of(MUTANT))
    assert len({o.detail["operator"] for o in drill.of(MUTANT)}) >= 15


def test_scenario_restores_all_access_rights(state_and_drill: tuple[Any, Drill]) -> None:
    before, drill = state_and_drill
    assert state_of(drill.platform) == before


def test_undetected_mutants_fail_and_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FakeCacheAccess, "set_user", _ignore_flushall_rule(FakeCacheAccess.set_user))
    result = run(MUTATIONS).result
    assert result.verdict is Status.FAIL, result.reason
    assert result.numbers["survivors"] == 4
    assert any("cache: orders-service +flushall" in line for line in result.evidence)


def _ignore_flushall_rule(set_user: Callable[..., None]) -> Callable[..., None]:
    """The server acknowledges the rule ``+flushall`` without applying it, so no check can detect it."""

    def acknowledge(access: FakeCacheAccess, user: str, *rules: str) -> None:
        if rules != ("+flushall",):
            set_user(access, user, *rules)

    return acknowledge


def test_mutant_rejected_by_the_server_is_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise Refused("redis refused (ERR).", "ERR")

    monkeypatch.setattr(FakeCacheAccess, "rules", refuse)
    result = run(MUTATIONS).result
    assert result.verdict is Status.UNKNOWN
    assert "inconclusive" in result.reason


def test_check_that_fails_without_any_mutant_is_unknown() -> None:
    def sabotage(platform: FakePlatform) -> None:
        platform.objects["minio"].buckets["sav"].anonymous.add("s3:GetObject")

    result = run(MUTATIONS, sabotage).result
    assert result.verdict is Status.UNKNOWN
    assert "control" in result.reason


@pytest.mark.usefixtures("unnoticed_deaths")
def test_scenario_is_unknown_when_all_servers_are_killed() -> None:
    def kill(platform: FakePlatform) -> None:
        for spec in platform.plan.servers:
            platform.control.kill(spec.name)

    assert run(MUTATIONS, kill).result.verdict is Status.UNKNOWN


def _without(observations: tuple[Observation, ...], **detail: str) -> list[Observation]:
    return [o for o in observations if any(o.detail.get(name) != value for name, value in detail.items())]


def test_history_without_a_control_or_a_mutant_is_unknown(drill: Drill) -> None:
    seen = drill.observations
    assert judged(MUTATIONS, ()).verdict is Status.UNKNOWN
    for phase in (BEFORE, AFTER):
        one_check = _without(seen, mutant=phase, check=CHECKS[3].name)
        assert judged(MUTATIONS, one_check).verdict is Status.UNKNOWN
    assert judged(MUTATIONS, [o for o in seen if o.op != MUTANT]).verdict is Status.UNKNOWN
    some = next(o for o in seen if o.op == MUTANT)
    unseen = _without(seen, mutant=some.detail["name"])
    assert judged(MUTATIONS, unseen).verdict is Status.UNKNOWN


def test_unanswered_check_is_unknown_and_no_surviving_mutant(drill: Drill) -> None:
    unanswered = [
        replace(
            o,
            outcome=Outcome.INDETERMINATE,
            detail={**o.detail, "detail": {**o.detail["detail"], "code": "", "message": "no answer"}},
        )
        if o.op == SEEN and "sim_stranger" in o.detail["mutant"]
        else o
        for o in drill.observations
    ]
    result = judged(MUTATIONS, unanswered)
    assert result.verdict is Status.UNKNOWN
    assert result.numbers["survivors"] == 0


def test_history_contains_no_secrets_and_gives_the_same_result_from_json(drill: Drill) -> None:
    written = "".join(o.to_json() for o in drill.observations)
    assert not [key for key, value in drill.platform.secrets.items() if value in written]
    again = [replace(o, detail=json.loads(o.to_json())["detail"]) for o in drill.observations]
    assert judged(MUTATIONS, again) == drill.result
