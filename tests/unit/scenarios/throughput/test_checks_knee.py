"""The knee (the highest load with the promised latency) and its cause, from handwritten histories."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import pytest
from sim.scenarios.throughput.checks.knee import judge_knee
from sim.scenarios.throughput.checks.saturation import causes, slow_by_itself

from sim.history import Observation
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict
from tests.changed_services import changed_topology
from tests.unit.samples.contention import BUSY, BUSY_WORDS, QUIET, recorded
from tests.unit.samples.histories.drill_histories import evidence
from tests.unit.samples.histories.load_histories import observation, segment, step, without

_TOPOLOGY = load_topology()
_POOL = {"under_way": {"orders-service": 8.0}, "handling": {"orders-service": (400.0, 900.0)}}
_QUEUE = {"depth": {"products-service": 90}, "handling": {"products-service": (9.0, 1900.0)}}
_LIMIT = {"cores": {"auth-service-mysql": 0.48}, "limits": {"auth-service-mysql": (0.5, 0.0)}}
_GATEWAY_FULL: Mapping[str, Any] = {"cores": {"api-gateway": 0.95}}


def _verdict(observations: Iterable[Observation]) -> Verdict:
    return judge_knee(Evidence(tuple(observations), _TOPOLOGY, "development", {}))


def _history(broken: Mapping[str, Any] | None = None, first: Mapping[str, Any] | None = None) -> list[Observation]:
    """Steps of 10, 40 and 80 requests/s, the last one too slow.

    ``first`` and ``broken`` are what was measured during the first and the last step.
    """
    return [
        *segment("warm-up", seconds=3),
        *segment("step-10", began_s=4, rate_per_s=10, seconds=8),
        *step("step-10", **(first or {})),
        *segment("step-40", began_s=13, rate_per_s=40, seconds=8),
        *step("step-40"),
        *segment("step-80", began_s=22, rate_per_s=80, seconds=8, slow=100),
        *step("step-80", **(_GATEWAY_FULL if broken is None else broken)),
    ]


def test_knee_with_its_cause_passes() -> None:
    verdict = _verdict(_history())
    assert verdict.status is Status.PASS, verdict.evidence
    assert (verdict.numbers["knee_per_s"], verdict.numbers["broken_per_s"]) == (40, 80)
    assert verdict.evidence[0] == "likely causes: api-gateway (one core)"


@pytest.mark.parametrize(
    ("broken", "component", "symptom"),
    [
        ({"limits": {"products-service": (0.1, 0.6)}}, "products-service", "CPU limit"),
        (
            {"cores": {"auth-service-mysql": 0.48}, "limits": {"auth-service-mysql": (0.5, 0.0)}},
            "auth-service-mysql",
            "CPU",
        ),
        ({"cores": {"orders-service": 0.9}}, "orders-service", "one core"),
        (
            {"under_way": {"orders-service": 8.0}, "handling": {"orders-service": (400.0, 900.0)}},
            "orders-service",
            "pool",
        ),
        (
            {"depth": {"products-service": 90}, "handling": {"products-service": (9.0, 1900.0)}},
            "products-service",
            "queue",
        ),
        ({"host": {"busy_share": 0.97, "run_queue": 9.0}}, "the machine", "host CPU"),
        ({"host": {"disk_share": 0.5}}, "disk", "disk wait"),
    ],
)
def test_each_kind_of_saturation_is_attributed_to_its_component(
    broken: Mapping[str, Any], component: str, symptom: str
) -> None:
    named = causes(_history(broken), "step-80", _TOPOLOGY)
    assert named[0].component == component, named
    assert symptom in named[0].symptom
    assert component in named[0].said
    assert _verdict(_history(broken)).status is Status.PASS


def test_component_at_its_limit_is_named_before_the_machine() -> None:
    """A busy machine is a weaker indication."""
    named = causes(
        _history({"limits": {"products-service": (0.1, 0.6)}, "host": {"busy_share": 0.97}}), "step-80", _TOPOLOGY
    )
    assert [cause.component for cause in named] == ["products-service", "the machine"]


def test_service_with_slow_handlers_is_named_as_the_cause() -> None:
    """It waits 50 ms per request without using the CPU. The first step shows that, as nothing is saturated there."""
    first = {"handling": {"products-service": (54.0, 60.0)}}
    seen = _history({"host": {"busy_share": 0.95}}, first)
    slow = slow_by_itself(seen, "step-10", 8.0, _TOPOLOGY)
    assert [cause.component for cause in slow] == ["products-service"]
    verdict = _verdict(seen)
    assert verdict.status is Status.PASS
    assert verdict.evidence[0].startswith("likely causes: products-service (slow by itself)")


def test_throttled_database_is_named_instead_of_the_service_waiting_for_it() -> None:
    """The limit of an unrelated database explains nothing."""
    first = {"handling": {"orders-service": (90.0, 99.0)}, "cores": {"orders-service-mysql": 0.01}}
    held = _history(first={**first, "limits": {"orders-service-mysql": (0.01, 0.6)}})
    assert _verdict(held).evidence[0].startswith("likely causes: orders-service-mysql (CPU limit), ")
    other = {"auth-service-mysql": (0.01, 0.6)}
    seen = _history(first={**first, "cores": {"auth-service-mysql": 0.01}, "limits": other})
    assert [cause.component for cause in slow_by_itself(seen, "step-10", 8.0, _TOPOLOGY)] == ["orders-service"]


def test_database_of_a_renamed_service_is_found_in_the_topology() -> None:
    topology = changed_topology(deployed_as={"orders": "purchases"})
    database = {"cores": {"orders-service-mysql": 0.01}, "limits": {"orders-service-mysql": (0.01, 0.6)}}
    waiting = {**database, "handling": {"purchases": (90.0, 99.0)}}
    seen = _history({**waiting, "under_way": {"purchases": 8.0}}, waiting)
    assert [cause.component for cause in slow_by_itself(seen, "step-10", 8.0, topology)] == ["orders-service-mysql"]
    (pool,) = (cause for cause in causes(seen, "step-80", topology) if cause.component == "purchases")
    assert pool.said.endswith("its database at 0.01 cores")


def test_slow_handlers_on_a_busy_machine_are_named_with_a_reservation() -> None:
    """Waiting for the CPU looks the same as waiting for anything else."""
    slow_handlers = {"handling": {"products-service": (54.0, 60.0)}}
    (quiet,) = slow_by_itself(_history(first=slow_handlers), "step-10", 8.0, _TOPOLOGY)
    (busy,) = slow_by_itself(_history(first={**slow_handlers, "host": {"busy_share": 0.99}}), "step-10", 8.0, _TOPOLOGY)
    assert "looks the same" in busy.said
    assert "looks the same" not in quiet.said
    full = _verdict(_history({"host": {"busy_share": 0.99}}, first={**slow_handlers, "host": {"busy_share": 0.99}}))
    assert full.evidence[0] == "likely causes: the machine (host CPU), products-service (slow by itself)"


def test_slow_service_with_few_requests_is_not_named() -> None:
    first = {"handling": {"contacts-service": (54.0, 60.0)}, "requests": 4}
    assert slow_by_itself(_history(first=first), "step-10", 8.0, _TOPOLOGY) == ()


def test_service_that_uses_the_cpu_is_not_named_as_waiting() -> None:
    """Here the 54 ms per request are CPU time: 100 requests in 8 s use 0.675 of a core."""
    first = {"handling": {"products-service": (54.0, 60.0)}, "cores": {"products-service": 0.675}}
    assert slow_by_itself(_history(first=first), "step-10", 8.0, _TOPOLOGY) == ()


def test_knee_without_any_saturation_is_unknown() -> None:
    verdict = _verdict(_history({}))
    assert verdict.status is Status.UNKNOWN
    assert "the cause is unknown" in verdict.reason


def test_machine_busy_with_other_processes_is_unknown() -> None:
    """This also holds if even the lowest rate was too slow."""
    others = {"cores": {"api-gateway": 0.02}, "host": {"busy_share": 1.0}}
    lowest = [*segment("step-10", rate_per_s=10, seconds=8, slow=40), *step("step-10", **others)]
    for seen in (_history(others), lowest):
        verdict = judge_knee(evidence([*seen, recorded(BUSY)]))
        assert verdict.status is Status.UNKNOWN
        assert verdict.reason.partition(", and 1 more")[0].endswith(BUSY_WORDS)
    assert judge_knee(evidence([*lowest, recorded(QUIET)])).status is Status.FAIL


def test_knee_within_a_gap_between_the_tested_rates_is_unknown() -> None:
    gap = [o for o in _history() if "step-40" not in o.detail.values()]
    verdict = _verdict(gap)
    assert verdict.status is Status.UNKNOWN
    assert "anywhere between 10 and 80" in verdict.reason


def test_full_machine_is_named_before_worker_pools_and_queues() -> None:
    """They fill because their services wait for the CPU. Only the time under load counts."""
    full = {**_POOL, "host": {"busy_share": 0.7, "loaded_share": 0.96}}
    verdict = _verdict(_history(full))
    assert verdict.evidence[0] == "likely causes: the machine (host CPU), orders-service (worker pool)"
    assert verdict.reason.endswith("limited by the machine (host CPU)")


def test_limit_exceeded_at_the_lowest_rate_fails() -> None:
    seen = [*segment("step-10", rate_per_s=10, seconds=8, slow=20), *step("step-10", **_GATEWAY_FULL)]
    verdict = _verdict(seen)
    assert verdict.status is Status.FAIL
    assert "at the lowest rate already" in verdict.reason


@pytest.mark.parametrize(
    ("changed", "reason"),
    [({"cpu_share": 0.9}, "generator saturated"), ({"unsent": 30}, "never sent"), ({"late_p99_s": 0.5}, "late")],
)
def test_overloaded_load_generator_is_unknown(changed: Mapping[str, float], reason: str) -> None:
    """This also holds at the lowest rate, which would otherwise be FAIL."""
    seen = [o for o in _history() if o.detail.get("name") != "step-80" and o.detail.get("segment") != "step-80"]
    verdict = _verdict([*seen, *segment("step-80", rate_per_s=80, seconds=8, slow=100, **changed)])
    assert verdict.status is Status.UNKNOWN
    assert reason in " ".join(verdict.evidence)
    lowest = _verdict([*segment("step-10", rate_per_s=10, seconds=8, slow=40, **changed), *step("step-10")])
    assert lowest.status is Status.UNKNOWN


def test_services_that_the_gateway_waited_longest_for_are_listed() -> None:
    """The times come from the platform's own Prometheus."""
    scraped = [
        observation(40.0, "scraped", service, source="prometheus-0", requests=90.0, gateway_ms=ms)
        for service, ms in (("auth", 12.0), ("orders", 240.0))
    ]
    verdict = _verdict([*_history(), *scraped])
    assert any("waited longest for orders 240 ms (90), auth 12 ms" in line for line in verdict.evidence)
    assert verdict.status is Status.PASS


def test_missing_steps_or_measurements_are_unknown() -> None:
    assert _verdict([]).status is Status.UNKNOWN
    assert _verdict(_history()[: -len(step("x")) - len(segment("x", seconds=8))]).status is Status.UNKNOWN
    for op in ("cores", "host"):
        assert _verdict(without(_history(), op=op, step="step-80")).status is not Status.FAIL
    bare = [o for o in _history() if o.detail.get("step") != "step-80"]
    assert _verdict(bare).status is Status.UNKNOWN


def test_errors_at_the_lowest_rate_fail_and_are_counted() -> None:
    verdict = _verdict([*segment("step-10", rate_per_s=10, seconds=8, errors=40), *step("step-10")])
    assert (verdict.status, "40 of 80 failed at 10 a second" in verdict.reason) == (Status.FAIL, True)
