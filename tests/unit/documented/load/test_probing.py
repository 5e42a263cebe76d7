"""Probing at a fixed rate: concurrent requests, immediate retries, and what the history records."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from sim.checks.operations import CALL, LOAD
from sim.clock import SteppedClock
from sim.documented.load.probing import RepeatedRequest, probing
from sim.history import Outcome, only
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from tests.unit.samples.contexts import make_context

_NO_ANSWER = 0


def _probe_for(seconds: float, question: Callable[[ScenarioContext], RepeatedRequest]) -> ScenarioContext:
    context = make_context(clock=SteppedClock())
    with probing(context, {"orders": question(context)}):
        context.clock.sleep_s(seconds)
    return context


def _answer_after(context: ScenarioContext, takes_s: float, status: int = 200) -> Callable[[], HttpReply]:
    def ask() -> HttpReply:
        context.clock.sleep_s(takes_s)
        return HttpReply(status, takes_s)

    return ask


def test_concurrent_askers_keep_the_rate_when_answers_are_slow() -> None:
    """At 0.5 s per answer, one asker manages 2 requests/s of the 10 wanted."""
    context = _probe_for(4.0, lambda s: RepeatedRequest(_answer_after(s, 0.5), 10.0, askers=6))
    assert len(only(context.history, CALL)) == pytest.approx(40, abs=6)
    single = _probe_for(4.0, lambda s: RepeatedRequest(_answer_after(s, 0.5), 10.0))
    assert len(only(single.history, CALL)) <= 9


@pytest.mark.parametrize(("insists", "least", "most"), [(True, 80, 120), (False, 7, 10)])
def test_failed_request_is_repeated_at_once_only_with_the_insists_option(
    *, insists: bool, least: int, most: int
) -> None:
    """Every 20 ms instead of four times a second."""
    context = _probe_for(2.0, lambda s: RepeatedRequest(_answer_after(s, 0.001, 503), 4.0, insists=insists))
    assert least <= len(only(context.history, CALL)) <= most


def test_probing_records_every_request_and_one_total_for_all_askers() -> None:
    context = _probe_for(1.0, lambda s: RepeatedRequest(_answer_after(s, 0.01), 20.0, askers=3))
    (end,) = only(context.history, LOAD)
    calls = only(context.history, CALL)
    assert (end.outcome, end.detail["of"], end.detail["attempted"]) == (Outcome.OK, CALL, len(calls))
    assert {(o.target, o.outcome, o.detail["status"]) for o in calls} == {("orders", Outcome.OK, 200)}
    assert all(o.detail["latency_s"] == pytest.approx(0.01, abs=0.002) for o in calls)


def test_request_without_answer_is_indeterminate_and_a_crashed_prober_is_failed() -> None:
    """A crashed prober must not look like one that had nothing to report."""
    context = _probe_for(0.5, lambda s: RepeatedRequest(_answer_after(s, 0.01, _NO_ANSWER), 20.0))
    assert {o.outcome for o in only(context.history, CALL)} == {Outcome.INDETERMINATE}

    def crash() -> HttpReply:
        raise ZeroDivisionError("broken")

    (end,) = only(_probe_for(0.2, lambda _: RepeatedRequest(crash, 20.0)).history, LOAD)
    assert end.outcome is Outcome.FAILED
    assert "broken" in end.detail["message"]
