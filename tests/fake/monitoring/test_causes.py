"""What a run does about servers that are down, a part of a stack, and requests that time out."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.platform.last_items import last_items

from sim.documented.backends.interface import FoundStack
from sim.documented.backends.preparing import StackOptions
from sim.documented.backends.table import BACKENDS
from sim.documented.record import LeftOut
from sim.documented.run.placement import assign, places_for
from sim.documented.run.selection import select
from sim.not_checked import NotChecked
from sim.scenario import Scenario, ScenarioContext
from sim.scenarios import SCENARIOS
from sim.topology.load import TopologyFile
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun, plan, topology


@pytest.mark.parametrize(
    ("name", "server"),
    [
        ("observability/logs-every-server", "fluentbit"),
        ("observability/tracing-order", "jaeger"),
        ("platform/orders", "orders-service-mysql"),
        ("conformance/object-store-console", "minio"),
    ],
)
def test_a_needed_server_that_is_stopped_fails_the_claim_at_once_and_is_not_started(name: str, server: str) -> None:
    """Also one that a needed server depends on, and also on a stand-in."""
    run = FakePlatformRun(SCENARIOS[name])
    run.platform.control.kill(server)
    began_s = run.clock.now_s()
    result = run.execute()
    assert result.verdict is Status.FAIL
    assert result.reason == f"{server} is not running (its container is exited, exit code 137)"
    assert run.clock.now_s() - began_s < 5
    assert run.platform.control.state(server).state == "exited"


def test_a_server_that_the_claim_does_not_need_changes_nothing() -> None:
    run = FakePlatformRun(SCENARIOS["conformance/cache-answer"])
    run.platform.control.kill("jaeger")
    assert run.execute().verdict is Status.PASS


def test_a_server_that_dies_during_the_scenario_is_the_cause() -> None:
    scenario = SCENARIOS["conformance/cache-state"]

    def dies_first(context: ScenarioContext) -> None:
        context.control.kill("redis")
        context.clock.sleep_s(1.0)
        scenario.run(context)

    result = FakePlatformRun(replace(scenario, run=dies_first), only=("redis",)).execute()
    assert (result.verdict, result.cause.partition(" (")[0]) == (Status.FAIL, "redis is not running")


def test_a_stopped_jail_fails_and_stays_stopped() -> None:
    """Nor does the clean-up of another jail's scenario start it."""
    run = FakePlatformRun(SCENARIOS["edge/ban-passwords"])
    bans: Any = run.platform.servers.client(run.platform.plan.of_kind("fail2ban")[0].name)
    jail = next(ban.name for ban in topology().ingress.bans if ban.status == 401)  # type: ignore[union-attr]
    del bans._state.jails[jail]  # as `fail2ban-client stop` does
    result = run.execute()
    assert (result.verdict, result.reason) == (Status.FAIL, f"Fail2Ban's jail {jail} is not running")
    run.scenario = SCENARIOS["edge/ban-scans"]
    assert run.execute().verdict is Status.PASS
    assert jail not in bans.banned()


def _on_a_stack_with_auth(*patterns: str) -> tuple[tuple[Scenario, ...], tuple[LeftOut, ...]]:
    file = TopologyFile("", topology())
    running = FoundStack("part", file, plan(only=("auth",)))
    ((_, kept),), left_out = assign(
        select(SCENARIOS, patterns), places_for(BACKENDS["docker"], file, StackOptions(), running)
    )
    return kept, left_out


def test_a_part_of_a_stack_is_judged_and_the_rest_left_out() -> None:
    kept, left_out = _on_a_stack_with_auth(
        "conformance/servers-running", "conformance/databases-own-*", "contract", "platform"
    )
    reasons = {one.name: one.reason for one in left_out}
    assert reasons["contract/orders"] == "the stack lacks gateway, service orders"
    assert reasons["platform/auth"].endswith("of the services")
    assert {one.not_checked for one in left_out} == {NotChecked.LEFT_OUT}
    assert len(kept) == 3
    for scenario in kept:
        result = FakePlatformRun(scenario, only=("auth",)).execute()
        assert result.verdict is Status.PASS, result.reason
        assert "on a stack without" in result.reason
        assert "orders-service-mysql" in result.evidence[-1]


def test_checkouts_whose_answers_timed_out_are_settled_and_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    """The first three checkouts take effect, and their customers get 504."""
    run = FakePlatformRun(last_items(shoppers=15, items=10))
    gateway = type(run.platform.servers.gateway())
    request, time_outs = gateway.request, [504] * 3

    def lose_answers(self: Any, method: str, path: str, **options: Any) -> Any:
        reply = request(self, method, path, **options)
        if path.endswith("/checkout") and reply.accepted and time_outs:
            return replace(reply, status=time_outs.pop(), body=b"{}")
        return reply

    monkeypatch.setattr(gateway, "request", lose_answers)
    result = run.execute()
    assert result.verdict is Status.PASS, result.evidence
    assert result.reason.endswith("(after 3 repeats)")
    assert (result.numbers["accepted"], result.numbers["unsure"]) == (10, 0)
