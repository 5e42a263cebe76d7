"""Rules that apply to every verdict: missing evidence, faults of the rig, stand-in images, overall result."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Any

import pytest

from sim.checks.operations import RIG_FAULT
from sim.documented.checks.causes import INTERRUPTED
from sim.documented.checks.closing import verdict_of
from sim.documented.checks.judging import exit_code, judge
from sim.documented.record import ScenarioResult
from sim.history import Observation, Outcome
from sim.scenario import Evidence, Scenario
from sim.topology.model import Topology
from sim.topology.plan.model import ServerKind
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity, Status, Verdict, failed, passed, unknown
from tests.unit.samples.report_sample import sample_topology

Judge = Callable[[Evidence], Verdict]


@pytest.fixture(scope="module")
def topology() -> Topology:
    return sample_topology()


def _image(component: str, fidelity: Fidelity) -> ResolvedImage:
    return ResolvedImage(component, f"{component}:documented", "used", "sha256:1", "other", "1.0", fidelity)


def _observation(op: str = "ping", **detail: Any) -> Observation:
    return Observation(2.0, "conformance/x", "rig", op, "redis", Outcome.OK, detail)


def _scenario(judged: Judge, *needs: ServerKind, product_claim: bool = False) -> Scenario:
    return Scenario(
        "conformance/x", "It pings", "8", needs or ("redis",), lambda _: None, judged, product_claim=product_claim
    )


def _judge(
    topology: Topology,
    judged: Judge,
    *observations: Observation,
    fidelity: Fidelity = Fidelity.SAME_SOFTWARE,
    product_claim: bool = False,
) -> ScenarioResult:
    evidence = Evidence(observations, topology, "staging", {"redis": _image("redis", fidelity)})
    return judge(_scenario(judged, product_claim=product_claim), evidence)


def test_verdict_keeps_the_judges_reason_evidence_and_numbers(topology: Topology) -> None:
    result = _judge(topology, lambda _: passed("it answered", "PONG", numbers={"ms": 3}), _observation())
    assert (result.verdict, result.reason, result.evidence, result.numbers) == (
        Status.PASS,
        "it answered",
        ("PONG",),
        {"ms": 3.0},
    )
    assert _judge(topology, lambda _: failed("silent"), _observation()).verdict is Status.FAIL


def test_empty_history_is_unknown_without_calling_the_judge(topology: Topology) -> None:
    def never(_: Evidence) -> Verdict:
        raise AssertionError("asked without evidence")

    result = _judge(topology, never)
    assert result.verdict is Status.UNKNOWN
    assert result.reason.startswith("no evidence")


def test_exception_in_a_judge_is_unknown_and_names_the_error(topology: Topology) -> None:
    def broken(_: Evidence) -> Verdict:
        raise KeyError("orders")

    result = _judge(topology, broken, _observation())
    assert result.verdict is Status.UNKNOWN
    assert result.reason == "the scenario's judge function failed: conformance/x: KeyError: 'orders'"


@pytest.mark.parametrize("number", [math.nan, math.inf])
def test_verdict_with_a_nan_or_infinite_number_is_unknown(topology: Topology, number: float) -> None:
    result = _judge(topology, lambda _: passed("fast", numbers={"p99_ms": number}), _observation())
    assert result.verdict is Status.UNKNOWN
    assert "p99_ms" in result.reason


def test_judge_that_returns_none_is_unknown(topology: Topology) -> None:
    result = _judge(topology, lambda _: None, _observation())  # type: ignore[arg-type,return-value]
    assert result.verdict is Status.UNKNOWN
    assert "NoneType" in result.reason


def test_rig_fault_turns_pass_into_unknown_but_leaves_fail(topology: Topology) -> None:
    fault = _observation(RIG_FAULT, message="prober died")
    result = _judge(topology, lambda _: passed("all well"), _observation(), fault)
    assert result.verdict is Status.UNKNOWN
    assert "prober died" in result.reason
    failing = _judge(topology, lambda _: failed("leaked"), _observation(), fault)
    assert failing.verdict is Status.FAIL
    assert any("prober died" in line for line in failing.evidence)


@pytest.mark.parametrize("judged", [passed("all well"), failed("never came back")])
def test_interrupted_scenario_is_unknown_and_quotes_the_judges_reason(topology: Topology, judged: Verdict) -> None:
    """When the user pressed Ctrl-C, a server may have had no time to recover."""
    result = _judge(topology, lambda _: judged, _observation(), _observation(RIG_FAULT, message=INTERRUPTED))
    assert result.verdict is Status.UNKNOWN
    assert any(judged.reason in line for line in result.evidence)


def test_history_with_nothing_but_a_rig_fault_is_unknown(topology: Topology) -> None:
    result = _judge(topology, lambda _: failed("no pong"), _observation(RIG_FAULT, message="disk full"))
    assert result.verdict is Status.UNKNOWN
    assert "disk full" in result.reason


@pytest.mark.parametrize("judged", [passed("a console"), failed("no console"), unknown("?")])
def test_product_claim_on_a_stand_in_is_unknown_and_beyond_fidelity(topology: Topology, judged: Verdict) -> None:
    result = _judge(topology, lambda _: judged, _observation(), fidelity=Fidelity.STAND_IN, product_claim=True)
    assert result.verdict is Status.UNKNOWN
    assert result.beyond_fidelity
    assert result.reason == "stand-in: other 1.0 for redis:documented"
    assert judged.reason in result.evidence[0]


def test_protocol_claim_passes_or_fails_on_a_stand_in_too(topology: Topology) -> None:
    for verdict in (passed("obeyed"), failed("not obeyed")):
        result = _judge(topology, lambda _, v=verdict: v, _observation(), fidelity=Fidelity.STAND_IN)  # type: ignore[misc]
        assert (result.verdict, result.fidelity) == (verdict.status, Fidelity.STAND_IN)
        assert not result.beyond_fidelity


def test_judge_may_call_a_claim_beyond_fidelity_unless_the_documented_image_ran(topology: Topology) -> None:
    beyond = Verdict(Status.UNKNOWN, "9.7 has no such flag", beyond_fidelity=True)
    assert _judge(topology, lambda _: beyond, _observation()).beyond_fidelity
    assert not _judge(topology, lambda _: beyond, _observation(), fidelity=Fidelity.DOCUMENTED).beyond_fidelity


@pytest.mark.parametrize("status", [Status.PASS, Status.FAIL])
def test_only_an_unknown_verdict_can_be_beyond_fidelity(topology: Topology, status: Status) -> None:
    """Otherwise a FAIL could be hidden from the exit code."""
    result = _judge(topology, lambda _: Verdict(status, "x", beyond_fidelity=True), _observation())
    assert (result.verdict, result.beyond_fidelity) == (status, False)


def test_fidelity_is_the_lowest_among_the_server_kinds_the_scenario_needs(topology: Topology) -> None:
    """The alert sink does not count: it belongs to the rig, not to the documented platform."""
    images = {
        "redis": _image("redis", Fidelity.DOCUMENTED),
        "alertmanager": _image("alertmanager", Fidelity.SAME_SOFTWARE),
        "alert-sink": _image("alert-sink", Fidelity.STAND_IN),
        "object-store": _image("object-store", Fidelity.STAND_IN),
    }
    evidence = Evidence((_observation(),), topology, "staging", images)

    def fidelity(*needs: ServerKind) -> Fidelity:
        return judge(_scenario(lambda _: passed("x"), *needs), evidence).fidelity

    assert fidelity("redis") is Fidelity.DOCUMENTED
    assert fidelity("alertmanager", "alert-sink") is Fidelity.SAME_SOFTWARE
    assert fidelity("redis", "object-store") is Fidelity.STAND_IN


def test_one_stand_in_service_makes_services_and_gateway_a_stand_in(topology: Topology) -> None:
    real = _image("service:orders-service", Fidelity.DOCUMENTED)
    mixed = {"service": _image("service", Fidelity.STAND_IN), "service:orders-service": real}

    def judged(images: Mapping[str, ResolvedImage], *needs: ServerKind, product: bool = False) -> ScenarioResult:
        scenario = _scenario(lambda _: passed("x"), *needs, product_claim=product)
        return judge(scenario, Evidence((_observation(),), topology, "staging", images))

    assert judged(mixed, "service").fidelity is Fidelity.STAND_IN
    assert judged(mixed, "gateway").fidelity is Fidelity.STAND_IN
    assert judged({"service:orders-service": real}, "service", "gateway").fidelity is Fidelity.DOCUMENTED
    assert judged(mixed, "gateway", "service").verdict is Status.PASS
    assert judged({"redis": real}, "service").verdict is Status.UNKNOWN
    beyond = judged(mixed, "gateway", "service", product=True)
    assert (beyond.verdict, beyond.beyond_fidelity) == (Status.UNKNOWN, True)
    assert beyond.reason == "stand-in: other 1.0 for service:documented"


def test_pass_without_a_known_image_is_unknown(topology: Topology) -> None:
    """Its fidelity cannot be stated."""
    evidence = Evidence((_observation(),), topology, "staging", {})
    result = judge(_scenario(lambda _: passed("x")), evidence)
    assert result.verdict is Status.UNKNOWN
    assert "redis" in result.reason


def test_reason_and_evidence_with_undecodable_bytes_can_be_written_as_utf8(topology: Topology) -> None:
    result = _judge(topology, lambda _: failed("caf\udce9", "log: \udcff"), _observation())
    assert "\udce9" not in result.reason
    "".join((result.reason, *result.evidence)).encode("utf-8")


def _result(status: Status, *, beyond: bool = False) -> ScenarioResult:
    return ScenarioResult("a/b", "", "1", status, Fidelity.SAME_SOFTWARE, "", beyond_fidelity=beyond)


def test_result_beyond_fidelity_changes_the_overall_verdict_only_if_strict() -> None:
    results = [_result(Status.PASS), _result(Status.UNKNOWN, beyond=True)]
    assert verdict_of(results, strict=False) is Status.PASS
    assert verdict_of(results, strict=True) is Status.UNKNOWN


def test_run_without_any_pass_is_unknown() -> None:
    assert verdict_of([], strict=False) is Status.UNKNOWN
    assert verdict_of([_result(Status.UNKNOWN, beyond=True)], strict=False) is Status.UNKNOWN


def test_overall_verdict_is_fail_before_unknown_before_pass() -> None:
    assert (
        verdict_of([_result(Status.PASS), _result(Status.UNKNOWN), _result(Status.FAIL)], strict=False) is Status.FAIL
    )
    assert verdict_of([_result(Status.PASS), _result(Status.UNKNOWN)], strict=False) is Status.UNKNOWN


def test_exit_code_is_0_for_pass_1_for_fail_and_3_for_unknown() -> None:
    assert [exit_code(s) for s in (Status.PASS, Status.FAIL, Status.UNKNOWN)] == [0, 1, 3]
