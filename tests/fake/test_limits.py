"""Every limits scenario on the modelled platform."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sim.scenarios.limits.table import SCENARIOS

from sim.checks.operations import LIMITED
from sim.documented.checks.closing import counts
from sim.errors import RigError
from sim.history import Observation
from sim.scenario import OneOffResult
from sim.verdict import Fidelity, Status
from tests.fake.platform_rehearsal import FakePlatformRun

_BY_NAME = {scenario.name: replace(scenario, product_claim=False) for scenario in SCENARIOS}
"""Without ``product_claim``: the model's images are not the product, so every result would be UNKNOWN."""
_every_scenario = pytest.mark.parametrize("name", tuple(_BY_NAME))


@_every_scenario
def test_scenario_passes_and_restores_servers_and_limits(name: str) -> None:
    """Each kind of server is tried with the limits of three environments."""
    run = FakePlatformRun(_BY_NAME[name])
    before = {s.name: run.platform.control.state(s.name) for s in run.platform.plan.servers}
    result = run.execute()
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    tried = [o for o in run.observations if o.op == LIMITED]
    assert len(tried) == 3 * (2 if name == "limits/services" else 1)
    for server, state in before.items():
        now = run.platform.control.state(server)
        assert (now.state, now.memory_limit_bytes, now.cpu_limit_cores) == (
            "running",
            state.memory_limit_bytes,
            state.cpu_limit_cores,
        )


@_every_scenario
def test_server_that_needs_more_memory_than_development_allows_fails(name: str) -> None:
    """300 MiB exceed the limit of development, but not those of the other environments."""
    run = FakePlatformRun(_BY_NAME[name])
    for server in run.platform.plan.servers:
        run.platform.processes[server.name].needs_bytes = 300 * 2**20
        run.platform.processes[server.name].memory_limit_bytes = 2**30
    result = run.execute()
    assert result.verdict is Status.FAIL
    assert "under development's 256Mi" in result.reason
    assert "OOMKilled" in result.reason
    assert not any("staging" in line and "killed" in line for line in result.evidence)


@_every_scenario
def test_server_that_does_not_answer_in_time_fails(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    run.platform.processes.boot_s = 1000.0
    result = run.execute()
    assert result.verdict is Status.FAIL
    assert "was not ready in time" in " ".join(result.evidence)


@_every_scenario
def test_limits_that_the_engine_does_not_apply_are_unknown(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    run.platform.control.limit = lambda *_, **__: None  # type: ignore[method-assign]
    run.platform.control.run_one_off = _engine_error  # type: ignore[method-assign]
    result = run.execute()
    assert result.verdict is Status.UNKNOWN
    assert "not tried" in result.reason


@_every_scenario
def test_missing_observations_are_unknown_and_failing_servers_fail(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    run.execute()
    seen = run.observations
    assert run.judged(()).verdict is Status.UNKNOWN
    assert run.judged([o for o in seen if o.detail.get("environment") != "staging"]).verdict is Status.UNKNOWN

    def changed(**detail: object) -> list[Observation]:
        return [replace(o, detail={**o.detail, **detail}) if o.op == LIMITED else o for o in seen]

    assert run.judged(changed(asked=0, answered=0)).verdict is Status.UNKNOWN
    assert run.judged(changed(asked=10, answered=1)).verdict is Status.FAIL
    assert run.judged(changed(state="exited", exit_code=1)).verdict is Status.FAIL
    assert run.judged(changed(oom_killed=True)).verdict is Status.FAIL


_STOCK_MYSQL = "limits/mysql-stock"


@pytest.mark.parametrize(
    ("needed_mib", "contradiction"),
    [(300, "C5"), (600, ""), (100, "")],
    ids=["killed in development", "killed in staging too", "never killed"],
)
def test_only_the_known_contradiction_c5_does_not_count_as_a_failure(needed_mib: int, contradiction: str) -> None:
    """C5 is that MySQL does not fit into the memory limit of development."""
    run = FakePlatformRun(_BY_NAME[_STOCK_MYSQL])
    for server in run.platform.plan.of_kind("mysql"):
        run.platform.processes[server.name].needs_bytes = needed_mib * 2**20
        run.platform.processes[server.name].memory_limit_bytes = 2**30
    result = run.execute()
    assert result.verdict is (Status.PASS if needed_mib < 256 else Status.FAIL)
    assert result.contradiction == contradiction
    assert counts(result, strict=False) is not bool(contradiction)
    assert counts(result, strict=True)


def test_other_failures_are_not_taken_for_contradiction_c5() -> None:
    run = FakePlatformRun(_BY_NAME[_STOCK_MYSQL])
    for server in run.platform.plan.of_kind("mysql"):
        run.platform.processes[server.name].needs_bytes = 300 * 2**20
        run.platform.processes[server.name].memory_limit_bytes = 2**30
    assert run.execute().contradiction
    seen = run.observations
    ended = [replace(o, detail={**o.detail, "oom_killed": False, "state": "exited"}) for o in seen]
    for other in (ended, [o for o in seen if o.detail.get("environment") != "staging"]):
        result = run.judged(other)
        assert result.verdict is Status.FAIL
        assert not result.contradiction


def _engine_error(*_: object) -> OneOffResult:
    raise RigError("The engine would not.")


def test_product_claim_is_unknown_on_a_stand_in() -> None:
    """Other software needs another amount of memory."""
    scenario = next(s for s in SCENARIOS if s.name == "limits/object-store")
    run = FakePlatformRun(scenario)
    result = run.execute()
    stood_in = result.fidelity is Fidelity.STAND_IN
    assert result.verdict is (Status.UNKNOWN if stood_in else Status.PASS)
    assert result.product_claim
