"""Verdicts on Traefik's circuit breaker and on a killed Traefik, from handwritten histories."""

from __future__ import annotations

from collections.abc import Iterable

from sim.scenarios.edge.checks.outages import AFTER, BEFORE, DURING, judge_circuit_breaker, judge_killed

from sim.checks.operations import FAULT, INGRESS_REQUEST
from sim.documented.servers.traefik.answers import BREAKER, GATEWAY, UNREACHED
from sim.history import Observation
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence, seen


def _requests(phase: str, by: str, times_s: Iterable[float]) -> list[Observation]:
    return [seen(t_s, INGRESS_REQUEST, phase=phase, by=by) for t_s in times_s]


def _kill(began_s: float, by: str) -> list[Observation]:
    """The gateway is down for 3 s, and ``by`` gives the last response. The breaker closes 2 s after its return."""
    return [
        seen(began_s, FAULT, "api-gateway", name="kill", phase="inject"),
        *_requests(DURING, UNREACHED, (began_s + n / 10 for n in range(1, 29))),
        *_requests(DURING, by, [began_s + 3]),
        seen(began_s + 3.5, FAULT, "api-gateway", name="kill", phase="heal"),
        *_requests(AFTER, BREAKER, [began_s + 4, began_s + 5.5]),
        *_requests(AFTER, GATEWAY, (began_s + 5.5 + n / 10 for n in range(1, 52))),
    ]


def test_breaker_closing_time_counts_from_the_gateways_last_return() -> None:
    verdict = judge_circuit_breaker(
        evidence([*_requests(BEFORE, GATEWAY, [0.5]), *_kill(1, UNREACHED), *_kill(25, BREAKER)])
    )
    assert verdict.status is Status.PASS, verdict.evidence
    assert verdict.numbers == {"failed_requests": 29, "closed_after_ms": 1500}


def test_breaker_that_stays_open_fails() -> None:
    refused = _requests(AFTER, BREAKER, (30.6 + n for n in range(28)))
    verdict = judge_circuit_breaker(evidence([*_requests(BEFORE, GATEWAY, [0.5]), *_kill(25, BREAKER), *refused]))
    assert verdict.status is Status.FAIL
    assert "still refused" in verdict.evidence[0]


def test_killed_ingress_without_observed_requests_is_unknown() -> None:
    killed = [seen(t_s, FAULT, "traefik", name="kill", phase=phase) for t_s, phase in ((1, "inject"), (4, "heal"))]
    for history in ([], killed, [*_requests(BEFORE, GATEWAY, [0.5]), *killed]):
        verdict = judge_killed(evidence(history))
        assert verdict.status is Status.UNKNOWN, verdict.evidence
