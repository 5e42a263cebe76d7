"""Verdicts on the gateway and the services, from handwritten histories."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import pytest
from sim.scenarios.contract.checks.claims import samples
from sim.scenarios.platform.checks import bad_messages
from sim.scenarios.platform.checks.gateway_errors import Refusals
from sim.scenarios.platform.checks.replicas import judge_replicas
from sim.scenarios.platform.checks.service_trouble import DURING, HEALED, Expected, judge_trouble
from sim.scenarios.platform.checks.shopping_journey import Traced

from sim.checks.operations import BURST, DARK, DRAINED, FLOOD, POD, PROBE, REPLIES, SHARE, TRACE, WELL
from sim.documented.checks.journey import PROBLEM
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.topology.names import deployment_names
from sim.verdict import Status, Verdict, passed
from tests.memory.images import fake_images

_TOPOLOGY = load_topology()


def _observed(op: str, target: str = "api-gateway", outcome: Outcome = Outcome.OK, **detail: Any) -> Observation:
    return Observation(1.0, "s", "actor", op, target, outcome, detail)


def _verdict(
    judge: Callable[[Evidence], Verdict], observations: Sequence[Observation], environment: str = "production"
) -> Verdict:
    return judge(Evidence(tuple(observations), _TOPOLOGY, environment, fake_images(_TOPOLOGY)))


def _replica_responses(counts: Sequence[int]) -> list[Observation]:
    return [
        _observed(SHARE, service.name, pod=f"{service.name}-{number}", status=200)
        for service in _TOPOLOGY.services.values()
        for number, count in enumerate(counts)
        for _ in range(count)
    ]


def test_balanced_replicas_pass_and_an_idle_one_fails() -> None:
    assert _verdict(judge_replicas, _replica_responses((20, 21, 19))).status is Status.PASS
    idle = _verdict(judge_replicas, _replica_responses((30, 30, 0)))
    assert idle.status is Status.FAIL
    assert "-2 answered 0 of 60" in idle.reason
    assert _verdict(judge_replicas, []).status is Status.UNKNOWN


def test_service_without_requests_makes_the_balance_unknown() -> None:
    name = _TOPOLOGY.services["auth"].name
    rest = [o for o in _replica_responses((20, 20, 20)) if o.target != name]
    assert _verdict(judge_replicas, rest).status is Status.UNKNOWN


def test_trace_must_appear_in_the_log_of_every_service() -> None:
    """A log that was not read is UNKNOWN."""
    judge = Traced(lambda _: passed("walked"), ("orders",))
    both = [_observed(TRACE, "api-gateway", lines=2), _observed(TRACE, "orders-service", lines=1)]
    assert _verdict(judge, both).status is Status.PASS
    assert _verdict(judge, [both[0], _observed(TRACE, "orders-service", lines=0)]).status is Status.FAIL
    assert _verdict(judge, both[:1]).status is Status.UNKNOWN
    assert _verdict(judge, []).status is Status.UNKNOWN


_EXPECTED = (Expected("cache", DURING, "browse", 200, 5.0), Expected("cache", HEALED, "browse", 200, 5.0))


def _redis_killed(during: int = 200, healed: int = 200, inject: Outcome = Outcome.OK) -> list[Observation]:
    fault = {"name": "kill -9 (cache)"}
    return [
        _observed("fault", "redis", inject, phase="inject", **fault),
        _observed(PROBE, trouble="cache", phase=DURING, probe="browse", status=during, after_s=0.5),
        _observed("fault", "redis", phase="heal", **fault),
        _observed(PROBE, trouble="cache", phase=HEALED, probe="browse", status=healed, after_s=2.5),
    ]


def test_service_must_work_while_redis_is_down_and_after_its_return() -> None:
    judge = judge_trouble(_EXPECTED)
    good = _verdict(judge, _redis_killed())
    assert good.status is Status.PASS
    assert good.numbers["cache_healed_ms"] == 2500
    assert _verdict(judge, _redis_killed(during=503)).status is Status.FAIL
    assert _verdict(judge, _redis_killed(healed=503)).status is Status.FAIL


def test_ineffective_fault_or_missing_probe_is_unknown() -> None:
    judge = judge_trouble(_EXPECTED)
    assert _verdict(judge, _redis_killed(inject=Outcome.FAILED)).status is Status.UNKNOWN
    assert _verdict(judge, _redis_killed(during=0)).status is Status.UNKNOWN
    assert _verdict(judge, _redis_killed()[:3]).status is Status.UNKNOWN
    assert _verdict(judge, []).status is Status.UNKNOWN


def _invalid_messages(**changed: Any) -> list[Observation]:
    values = {"sent": 10, "left": 0, "dead": 7, "answered": 2, "after": "t0", "well": Outcome.OK, **changed}
    owed = {bad_messages.DEAD: 7, bad_messages.ANSWERED: 2, bad_messages.IGNORED: 1, **values.get("owed", {})}
    pods = deployment_names(_TOPOLOGY)
    return [
        *(_observed(POD, pod, phase="before", state="running", started_at="t0") for pod in pods),
        _observed(FLOOD, "queues", ok=values["sent"], failed=0, unsure=0, **owed),
        _observed(DRAINED, "orders-service", messages=values["left"]),
        _observed(DRAINED, "dead letters", messages=0, dead=values["dead"]),
        _observed(REPLIES, "answers", replies=values["answered"]),
        _observed(WELL, "/api/orders", values["well"]),
        *(_observed(POD, pod, phase="after", state="running", started_at=values["after"]) for pod in pods),
    ]


@pytest.mark.parametrize(
    ("changed", "status"),
    [
        ({}, Status.PASS),
        ({"after": "t1"}, Status.FAIL),
        ({"left": 3}, Status.FAIL),
        ({"dead": 0}, Status.FAIL),
        ({"dead": 6}, Status.FAIL),
        ({"dead": 8, "answered": 3}, Status.PASS),
        ({"answered": 1}, Status.FAIL),
        ({"owed": {bad_messages.DEAD: 0}}, Status.UNKNOWN),
        ({"owed": {bad_messages.ANSWERED: 0}}, Status.UNKNOWN),
        ({"well": Outcome.FAILED}, Status.FAIL),
        ({"sent": 9}, Status.UNKNOWN),
        ({"left": -1}, Status.UNKNOWN),
    ],
)
def test_invalid_messages_that_are_lost_or_stop_a_service_fail(changed: dict[str, Any], status: Status) -> None:
    assert _verdict(bad_messages.judge_flood(10), _invalid_messages(**changed), "development").status is status


def test_missing_observations_of_invalid_messages_are_unknown() -> None:
    assert _verdict(bad_messages.judge_flood(10), [], "development").status is Status.UNKNOWN
    for op in (POD, DRAINED, REPLIES, WELL):
        unseen = [o for o in _invalid_messages() if o.op != op]
        assert _verdict(bad_messages.judge_flood(10), unseen, "development").status is Status.UNKNOWN


def _refusals(*answers: tuple[str, int, str, str]) -> Verdict:
    seen = [_observed(op, status=s, content_type=kind, retry_after=wait) for op, s, kind, wait in answers]
    return _verdict(Refusals(lambda _: passed("walked")), seen, "development")


def test_gateway_must_refuse_bursts_with_429_and_silent_services_with_504_or_503() -> None:
    """Each response must be a problem document, and 429 and 503 need a Retry-After header."""
    burst, late, now = (BURST, 429, PROBLEM, "1"), (DARK, 504, PROBLEM, ""), (DARK, 503, PROBLEM, "1")
    assert _refusals(burst, late, now).status is Status.PASS
    assert _refusals((BURST, 401, PROBLEM, ""), late, now).status is Status.FAIL
    assert _refusals(burst, late).status is Status.FAIL
    assert _refusals(burst, late, (DARK, 503, "text/plain", "1")).status is Status.FAIL
    assert _refusals(burst, late, (DARK, 503, PROBLEM, "")).status is Status.FAIL
    assert _refusals(burst).status is Status.UNKNOWN
    assert _refusals(late, now).status is Status.UNKNOWN
    assert _refusals(burst, late, (DARK, 0, "", "")).status is Status.UNKNOWN


def test_metrics_page_is_parsed_into_names_and_labels() -> None:
    page = '# TYPE a counter\na_total{route="x,y",status="200"} 1\na_total{route="z",status="5\\"00"} 2\nb 3\n'
    assert samples(page) == {"a_total": ("route", "status"), "b": ()}
