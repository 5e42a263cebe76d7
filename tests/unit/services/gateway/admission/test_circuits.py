"""The gateway's circuit breaker per service."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from sim.services.gateway.admission.circuits import Circuit, CircuitPermit, CircuitPolicy, State

_POLICY = CircuitPolicy(failures=3, window_s=10.0, open_s=1.0, longest_open_s=4.0)


class _Clock:
    now_s = 0.0

    def __call__(self) -> float:
        return self.now_s


def _circuit() -> tuple[Circuit, _Clock, list[State]]:
    clock, changes = _Clock(), list[State]()
    return Circuit(_POLICY, clock, changes.append), clock, changes


def _permit(circuit: Circuit) -> CircuitPermit:
    permit = circuit.ask()
    assert permit is not None
    return permit


def _fail(circuit: Circuit, times: int = 3) -> None:
    for _ in range(times):
        circuit.failed(_permit(circuit))


def test_circuit_opens_after_three_failures_in_a_row() -> None:
    circuit, _, changes = _circuit()
    _fail(circuit)
    assert circuit.state is State.OPEN
    assert circuit.ask() is None
    assert circuit.retry_after_s() == 1.0
    assert changes == [State.OPEN]


def test_success_resets_the_failure_count() -> None:
    circuit, _, _ = _circuit()
    for _ in range(5):
        _fail(circuit, 2)
        circuit.succeeded(_permit(circuit))
    assert circuit.state is State.CLOSED


def test_failures_outside_the_window_are_not_counted() -> None:
    circuit, clock, _ = _circuit()
    for _ in range(6):
        _fail(circuit, 1)
        clock.now_s += 6
    assert circuit.state is State.CLOSED


def test_half_open_circuit_sends_one_probe_and_closes_on_its_success() -> None:
    circuit, clock, changes = _circuit()
    _fail(circuit)
    clock.now_s = 1.0
    probe = _permit(circuit)
    assert probe.probe
    assert circuit.state is State.HALF_OPEN
    assert circuit.ask() is None
    circuit.succeeded(probe)
    assert circuit.state is State.CLOSED
    assert not _permit(circuit).probe
    assert changes == [State.OPEN, State.HALF_OPEN, State.CLOSED]


def test_open_time_doubles_with_each_failed_probe_up_to_the_maximum() -> None:
    """Without a maximum the gateway would notice a recovered service too late."""
    circuit, clock, _ = _circuit()
    _fail(circuit)
    waits = []
    for _ in range(4):
        wait_s = circuit.retry_after_s()
        waits.append(wait_s)
        clock.now_s += wait_s
        circuit.failed(_permit(circuit))
    assert waits == [1.0, 2.0, 4.0, 4.0]
    clock.now_s += circuit.retry_after_s()
    circuit.succeeded(_permit(circuit))
    _fail(circuit)
    assert circuit.retry_after_s() == 1.0


def test_abandoned_probe_is_replaced_by_another() -> None:
    """The client disconnected, so the probe has no outcome."""
    circuit, clock, _ = _circuit()
    _fail(circuit)
    clock.now_s = 1.0
    circuit.abandoned(_permit(circuit))
    assert circuit.state is State.HALF_OPEN
    assert _permit(circuit).probe


def test_outcome_of_request_sent_before_circuit_opened_is_ignored() -> None:
    circuit, clock, _ = _circuit()
    early = _permit(circuit)
    late = _permit(circuit)
    _fail(circuit)
    circuit.succeeded(early)
    assert circuit.state is State.OPEN
    clock.now_s = 1.0
    probe = _permit(circuit)
    circuit.failed(late)
    assert circuit.state is State.HALF_OPEN
    circuit.succeeded(probe)
    assert circuit.state is State.CLOSED


@given(st.lists(st.sampled_from(["fail", "succeed", "abandon", "wait"]), max_size=60))
def test_circuit_admits_a_request_within_the_longest_open_time(outcomes: list[str]) -> None:
    circuit, clock, _ = _circuit()
    for outcome in outcomes:
        if outcome == "wait":
            clock.now_s += 0.7
            continue
        permit = circuit.ask()
        if permit is None:
            continue
        {"fail": circuit.failed, "succeed": circuit.succeeded, "abandon": circuit.abandoned}[outcome](permit)
    clock.now_s += _POLICY.longest_open_s
    assert circuit.ask() is not None
