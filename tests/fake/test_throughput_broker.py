"""``throughput/broker`` on the modelled platform."""

from __future__ import annotations

import itertools

import pytest
from sim.scenarios.throughput.table import SCENARIOS

from sim.checks.operations import SEGMENT, STAGE, STORED
from sim.verdict import Status
from tests.fake.drill_rehearsal import Sabotage, judged, run
from tests.memory.platform import FakePlatform
from tests.memory.servers.rabbitmq.fake.publisher import FakePublisher

_SCENARIO = SCENARIOS[0]


def test_scenario_passes_when_all_segments_ran_and_the_control_shows_its_stall() -> None:
    drill = run(_SCENARIO)
    result = drill.result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    # The control sends faster than the modelled broker's usual rate, so a second warm-up follows it.
    assert [o.detail["name"] for o in drill.of(SEGMENT)][:5] == ["warm-up", "control", "warm-up-2", "measured", "climb"]
    assert drill.of(STORED)[0].detail["confirmed"] > result.numbers["samples"]
    assert result.numbers["control_max_ms"] >= 900
    assert not [name for name in drill.platform.broker.queues if name.startswith("sim.")]
    for op in (STAGE, SEGMENT, "fault", STORED):
        assert judged(_SCENARIO, [o for o in drill.observations if o.op != op]).verdict is Status.UNKNOWN, op


def _kill_majority(platform: FakePlatform) -> None:
    for node in list(platform.broker.nodes)[1:]:
        platform.control.kill(node)


def _pause_without_effect(platform: FakePlatform) -> None:
    platform.control.pause = lambda _: None  # type: ignore[method-assign]


@pytest.mark.usefixtures("unnoticed_deaths")
@pytest.mark.parametrize(
    ("sabotage", "status", "reason"),
    [
        (_kill_majority, Status.FAIL, "not confirmed"),
        (_pause_without_effect, Status.UNKNOWN, "stall had no observed effect"),
    ],
)
def test_broker_without_majority_fails_and_control_without_stall_is_unknown(
    sabotage: Sabotage, status: Status, reason: str
) -> None:
    result = run(_SCENARIO, sabotage).result
    assert result.verdict is status, result.reason
    assert any(reason in line for line in result.evidence), result.evidence


def test_publisher_that_crashes_is_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every message before the crash was confirmed, but the load was not steady."""
    send = FakePublisher.publish
    sent = itertools.count(1)

    def send_until_crash(self: FakePublisher, *args: object, **words: object) -> object:
        if next(sent) > 40:
            raise OSError("no more memory")
        return send(self, *args, **words)  # type: ignore[arg-type]

    monkeypatch.setattr(FakePublisher, "publish", send_until_crash)
    result = run(_SCENARIO).result
    assert result.verdict is Status.UNKNOWN, result.reason
    assert any("no more memory" in line for line in result.evidence), result.evidence
