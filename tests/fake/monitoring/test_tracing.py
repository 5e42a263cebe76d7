"""The scenarios about traces, on the modelled shop."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace

import pytest
from sim.scenarios.observability.tracing import SCENARIOS

from sim.checks.operations import SPANS
from sim.errors import Unreachable
from sim.history import Outcome
from sim.servers.protocols.trace_protocol import Trace
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun, Sabotage
from tests.memory.platform import FakePlatform
from tests.memory.servers.jaeger.fake import FakeJaeger

_BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}
_every_scenario = pytest.mark.parametrize("name", tuple(_BY_NAME))


def _drop_trace_context(platform: FakePlatform) -> None:
    """The products service handles its events in traces of its own."""
    write = platform.processes.write

    def without(server: str, line: str) -> None:
        write(server, line.replace('"trace_id"', '"other_id"') if server == "products-service" else line)

    platform.processes.write = without  # type: ignore[method-assign]


def _hide_broken_traces(platform: FakePlatform) -> None:
    """The trace store returns broken traces as if they were whole."""
    store = platform.servers.client("jaeger")
    trace = store.trace

    def healed(trace_id: str) -> Trace | None:
        found: Trace | None = trace(trace_id)
        return found and replace(found, spans=tuple(replace(span, parent_id="") for span in found.spans))

    store.trace = healed


def _omit_trace_ids(platform: FakePlatform) -> None:
    platform.shop.switches.no_trace_ids = True


def _wait_for_collector(platform: FakePlatform) -> None:
    freeze = platform.processes.freeze

    def slowed(server: str, *, frozen: bool) -> None:
        freeze(server, frozen=frozen)
        platform.shop.workload.slow_s = dict.fromkeys(platform.topology.services, 0.5 if frozen else 0.0)

    platform.processes.freeze = slowed  # type: ignore[method-assign]


def _hide_failures(platform: FakePlatform) -> None:
    """The service reports its failures as successes."""
    write = platform.processes.write

    def hidden(server: str, line: str) -> None:
        write(server, line.replace('"status"', '"code"') if server == "questions-service" else line)

    platform.processes.write = hidden  # type: ignore[method-assign]


SABOTAGES: Mapping[str, Sabotage] = {
    "observability/tracing-order": _drop_trace_context,
    "observability/tracing-broken-context": _hide_broken_traces,
    "observability/tracing-failure": _hide_failures,
    "observability/tracing-delay": _omit_trace_ids,
    "observability/tracing-silent-collector": _wait_for_collector,
}


@_every_scenario
def test_scenario_passes_on_a_shop_that_traces_its_requests(name: str) -> None:
    result = FakePlatformRun(_BY_NAME[name]).execute()
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


@_every_scenario
def test_scenario_fails_on_a_sabotaged_shop(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    SABOTAGES[name](run.platform)
    result = run.execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


@pytest.mark.parametrize(
    ("detail", "verdict"),
    [
        ({"waited_s": 2.0, "limit_s": 2.0, "outside_share": 1.0}, Status.PASS),
        ({"waited_s": 2.1, "limit_s": 2.0, "outside_share": 0.5}, Status.FAIL),
        ({"waited_s": 2.1, "limit_s": 2.0, "outside_share": None}, Status.FAIL),
        ({"waited_s": 2.1, "limit_s": 2.0, "outside_share": 0.97}, Status.UNKNOWN),
        ({"waited_s": 4.9}, Status.PASS),
        ({"waited_s": 5.1}, Status.FAIL),
    ],
)
def test_late_span_fails_unless_other_processes_filled_the_machine(
    detail: Mapping[str, float | None], verdict: Status
) -> None:
    """A history without ``limit_s`` is from a run whose limit was 5 s."""
    run = FakePlatformRun(_BY_NAME["observability/tracing-delay"])
    run.execute()
    spans = [o for o in run.observations if o.op == SPANS]
    assert {o.detail["limit_s"] for o in spans} == {2.0}
    late = (replace(o, detail={"counted": True, "complete": True, **detail}) for o in spans)
    assert run.judged(late).verdict is verdict


def test_service_that_drops_the_trace_context_is_named() -> None:
    run = FakePlatformRun(_BY_NAME["observability/tracing-order"])
    _drop_trace_context(run.platform)
    assert "products-service" in run.execute().reason


@_every_scenario
def test_empty_history_and_unanswered_requests_are_unknown(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    run.execute()
    assert run.judged(()).verdict is Status.UNKNOWN
    unanswered = (
        replace(o, outcome=Outcome.INDETERMINATE, detail={"counted": True, "pair": 0, "taken_s": [], "refused": 0})
        for o in run.observations
    )
    assert run.judged(unanswered).verdict is Status.UNKNOWN


@_every_scenario
def test_unreachable_trace_store_is_unknown(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def dead(*_: object) -> None:
        raise Unreachable("jaeger refused the connection.")

    if name == "observability/tracing-silent-collector":
        pytest.skip("it does not ask the store")
    monkeypatch.setattr(FakeJaeger, "trace", dead)
    assert FakePlatformRun(_BY_NAME[name]).execute().verdict is Status.UNKNOWN


@_every_scenario
def test_history_read_back_from_json_gives_the_same_result(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    live = run.execute()
    again = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in run.observations)
    assert replace(run.judged(again), began_s=0, ended_s=0) == replace(live, began_s=0, ended_s=0)
