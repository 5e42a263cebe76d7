"""An excuse holds only for the very thing of which it is evidence."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sim.scenarios.failover.checks.partitions import check_membership, with_checks
from sim.scenarios.failover.checks.restoring import CLUSTER, QUEUES, SERVERS, check_restored
from sim.scenarios.kubernetes import certificates, monitoring

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import check_came_back
from sim.documented.checks.closing import counts
from sim.documented.checks.judging import judge
from sim.documented.checks.tables import not_the_documented_image
from sim.history import Observation, Outcome
from sim.scenario import Evidence, Scenario
from sim.support.contention import Contention, Period
from sim.topology.load import load_topology
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity, Status, Verdict

_KNOWN = Verdict(Status.FAIL, "as written", contradiction="C29")
_BEYOND = Verdict(Status.UNKNOWN, "another version", beyond_fidelity=True)


def _seen(op: str, outcome: Outcome = Outcome.OK, target: str = "redis", t_s: float = 0.0, **detail) -> Observation:
    return Observation(t_s, "failover/x", "rig", op, target, outcome, detail)


def _evidence(*seen: Observation, fidelity: Fidelity = Fidelity.SAME_SOFTWARE, version: str = "7.0.15") -> Evidence:
    image = ResolvedImage("redis", "redis:7-alpine", "used", "sha256:1", "redis", version, fidelity)
    return Evidence(seen, load_topology(), "development", {"redis": image})


def _busy(from_s: int, to_s: int) -> Contention:
    return Contention(tuple(Period(t_s, t_s + 1, cpu=0.8 * (from_s <= t_s < to_s)) for t_s in range(-60, 61)))


def _status(findings: Findings) -> Status:
    return findings.verdict(lambda _: "").status


@pytest.mark.parametrize(
    ("busy_s", "status"),
    [((0, 20), Status.FAIL), ((-60, -2), Status.FAIL), ((0, 60), Status.UNKNOWN), ((45, 60), Status.UNKNOWN)],
)
def test_a_busy_machine_excuses_no_state_that_outlasts_it(busy_s: tuple[int, int], status: Status) -> None:
    heal = _seen(ops.FAULT, Outcome.FAILED, phase="heal", container="running", effect_after_s=60.0)
    down, split = Findings(contention=_busy(*busy_s)), Findings(contention=_busy(*busy_s))
    check_came_back(heal, down)
    check_membership([heal, _seen(ops.MEMBERSHIP, t_s=60.0, partitions=["b"])], split)
    assert (_status(down), _status(split)) == (status, status)


def test_it_still_excuses_a_delay_and_a_short_wait() -> None:
    findings = Findings(contention=_busy(0, 5))
    findings.late("the p99 is too high", 0.0, 60.0)
    findings.persists("not yet there", 0.0, 15.0)
    assert _status(findings) is Status.UNKNOWN


def _counted(verdict: Verdict, *seen: Observation, stand_in: bool = False) -> Status | None:
    """None if the result does not count."""
    scenario = Scenario("failover/x", "", "8", ("redis",), lambda _: None, lambda _: verdict, product_claim=stand_in)
    result = judge(scenario, _evidence(*seen, fidelity=Fidelity.STAND_IN if stand_in else Fidelity.SAME_SOFTWARE))
    return result.verdict if counts(result, strict=False) else None


@pytest.mark.parametrize(("verdict", "stand_in"), [(_KNOWN, False), (replace(_KNOWN, contradiction=""), True)])
def test_no_contradiction_or_stand_in_excuses_missing_evidence_or_a_dead_server(
    verdict: Verdict, stand_in: bool
) -> None:
    ping, crash = _seen("ping"), _seen(ops.RIG_FAULT, Outcome.FAILED, message="the engine is gone")
    down = _seen(ops.SERVER_DOWN, Outcome.FAILED, phase="after", state="exited")
    assert _counted(verdict, ping, stand_in=stand_in) is None
    assert _counted(verdict, stand_in=stand_in) is Status.UNKNOWN
    assert _counted(verdict, ping, crash, stand_in=stand_in) is Status.UNKNOWN
    assert _counted(verdict, ping, down, stand_in=stand_in) is Status.FAIL


@pytest.mark.parametrize("scenario", [certificates.SCENARIO, *monitoring.SCENARIOS], ids=lambda each: each.name)
def test_a_scenario_that_needs_the_real_operator_lacks_no_evidence_on_its_stand_in(scenario: Scenario) -> None:
    def counts_on(fidelity: Fidelity, *seen: Observation) -> bool:
        operator = scenario.stand_ins[0]
        image = ResolvedImage(operator, operator, "used", "sha256:1", operator, "1.0", fidelity)
        result = judge(scenario, Evidence(seen, load_topology(), "development", {operator: image}))
        assert result.verdict is Status.UNKNOWN
        return counts(result, strict=False)

    assert not counts_on(Fidelity.STAND_IN)
    assert counts_on(Fidelity.SAME_SOFTWARE)
    assert counts_on(Fidelity.STAND_IN, _seen(ops.RIG_FAULT, Outcome.FAILED, message="the engine is gone"))


@pytest.mark.parametrize("verdict", [_KNOWN, _BEYOND])
def test_what_is_set_aside_does_not_excuse_the_checks_after_it(verdict: Verdict) -> None:
    settled = [_seen(ops.REST, target=what) for what in (SERVERS, CLUSTER, QUEUES)]
    restored = check_restored(lambda _: verdict)
    healthy = restored(_evidence(*settled))
    assert (healthy.contradiction, healthy.beyond_fidelity) == (verdict.contradiction, verdict.beyond_fidelity)
    split = restored(_evidence(*settled, _seen(ops.REST, Outcome.FAILED, CLUSTER)))
    assert (split.status, split.contradiction, split.beyond_fidelity) == (Status.FAIL, "", False)
    unasked = with_checks(lambda _: verdict, check_membership)(_evidence(_seen(ops.MEMBERSHIP, Outcome.INDETERMINATE)))
    assert (unasked.contradiction, unasked.beyond_fidelity) == ("", False)


def test_only_an_image_of_another_version_excuses_another_version() -> None:
    assert not not_the_documented_image(_evidence(version="7.0.15"), "redis")
    assert not_the_documented_image(_evidence(version="8.0.2"), "redis")
