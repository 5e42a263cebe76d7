"""A circuit breaker per service: after several failures in a row, requests are refused for a while; then one is tried.

A failure is a timeout, a request that could not be routed, or the service's own 503 or 504. Any other answer, whatever
its status, proves that the service is up.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum


class State(Enum):
    """Values are those of the metric ``gateway_circuit_state``."""

    CLOSED = 0
    HALF_OPEN = 1
    OPEN = 2


@dataclass(frozen=True, slots=True)
class CircuitPolicy:
    """``failures`` in a row, all within ``window_s``, open a circuit for ``open_s``.

    Each failed probe doubles that time, up to ``longest_open_s``. The limit is a compromise: once per interval a
    request may wait in vain, and a recovered service is unused for no longer than that.
    """

    failures: int = 5
    window_s: float = 30.0
    open_s: float = 1.0
    longest_open_s: float = 2.0


@dataclass(frozen=True, slots=True)
class CircuitPermit:
    """Permission to send one request; returned with its outcome."""

    generation: int
    probe: bool


class Circuit:
    """``now_s`` is monotonic. ``changed`` is called at every change of state."""

    def __init__(self, policy: CircuitPolicy, now_s: Callable[[], float], changed: Callable[[State], None]) -> None:
        self._policy = policy
        self._now_s = now_s
        self._changed = changed
        self._state = State.CLOSED
        self._failures = 0
        self._first_failure_at_s = 0.0
        self._opened_at_s = 0.0
        self._open_s = policy.open_s
        self._probing = False
        self._generation = 0

    @property
    def state(self) -> State:
        return self._state

    def ask(self) -> CircuitPermit | None:
        """None while the circuit is open, or half-open with its probe pending."""
        if self._state is State.CLOSED:
            return CircuitPermit(self._generation, probe=False)
        if self._state is State.OPEN and self._now_s() - self._opened_at_s >= self._open_s:
            self._become(State.HALF_OPEN)
        if self._state is State.HALF_OPEN and not self._probing:
            self._probing = True
            return CircuitPermit(self._generation, probe=True)
        return None

    def retry_after_s(self) -> float:
        """Time until an open circuit's next probe."""
        return max(0.0, self._opened_at_s + self._open_s - self._now_s())

    def succeeded(self, permit: CircuitPermit) -> None:
        if permit.generation != self._generation:
            return
        self._failures = 0
        if permit.probe:
            self._probing = False
            self._open_s = self._policy.open_s
            self._become(State.CLOSED)

    def failed(self, permit: CircuitPermit) -> None:
        if permit.generation != self._generation:
            return
        now_s = self._now_s()
        if permit.probe:
            self._probing = False
            self._open_s = min(self._open_s * 2, self._policy.longest_open_s)
            self._open(now_s)
            return
        if self._failures == 0 or now_s - self._first_failure_at_s > self._policy.window_s:
            self._failures, self._first_failure_at_s = 0, now_s
        self._failures += 1
        if self._failures >= self._policy.failures:
            self._open(now_s)

    def abandoned(self, permit: CircuitPermit) -> None:
        """The client left, or the gateway's own broker connection was lost: neither reflects on the service."""
        if permit.generation == self._generation and permit.probe:
            self._probing = False

    def _open(self, now_s: float) -> None:
        self._opened_at_s = now_s
        self._failures = 0
        self._become(State.OPEN)

    def _become(self, state: State) -> None:
        # Ignore outcomes of requests sent in an earlier state.
        self._generation += 1
        self._state = state
        self._changed(state)
