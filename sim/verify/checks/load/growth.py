"""Step 6: what an application holds more of after each equal batch of requests."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from sim.checks.climb.rates import rounded
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.verify.checks import rule_names
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.events.application_load import Gauge, Growth, Holding

GROWS = Rule(
    rule_names.GROWS,
    Step.FAST,
    Severity.WARNING,
    "An application holds more with every request",
    promise="Applications give back what a request takes",
    finds="A container's memory, heap, open files, connections or volume grows steadily up to the last of step 6's "
    "batches, by more than the written data or a lazy garbage collector explains. Some batches are of clients that "
    "give up, send slowly or ask for a WebSocket.",
    reason="It passes every short test, and fails after hours or days, on all pods at about the same time.",
    fix="Release it after each request, or bound the cache. To reach a high bound, set load.soak_s in sim.toml.",
)
_RELEASE_ON_EVERY_PATH = "Release what a request has taken when its client goes away, and when an upgrade is refused."
MIN_BATCHES = 6
_WINDOWS = 4
_STEADY_SHARE = 0.5
"""Of the mean growth. Every window has at least that."""
_MIB = 2**20
_NOISE = {
    Holding.MEMORY: 3 * _MIB,
    Holding.HEAP: 16 * _MIB,
    Holding.VOLUME: 4 * _MIB,
    Holding.FILES: 30,
    Holding.CONNECTIONS: 30,
}
_GARBAGE_BYTES = 48 * _MIB
_BYTES_OF_A_WRITE = 4096
_NEARLY_FULL = 0.8


@dataclass(frozen=True, slots=True)
class Trend:
    """A gauge over the last two thirds of the batches. The first third still warms up."""

    growth: Growth
    gauge: Gauge

    @property
    def _window_batches(self) -> int:
        return len(self.gauge.readings[1:]) // MIN_BATCHES

    @property
    def _increases(self) -> list[int]:
        step = self._window_batches
        marks = self.gauge.readings[-1 - _WINDOWS * step :: step] if step else ()
        return [later - earlier for earlier, later in pairwise(marks)]

    @property
    def grown(self) -> int:
        return sum(self._increases)

    @property
    def requests(self) -> int:
        return _WINDOWS * self._window_batches * self.growth.requests

    @property
    def is_steady(self) -> bool:
        return self._is_unexplained and min(self._increases) >= _STEADY_SHARE * self.grown / _WINDOWS

    @property
    def is_a_leak(self) -> bool:
        return self.is_steady and self.grown >= self._allowance

    @property
    def is_nearly_full(self) -> bool:
        return 0 < _NEARLY_FULL * self.gauge.limit <= self.gauge.readings[-1]

    def may_become_a_leak(self, times_as_long: float) -> bool:
        """Whether it still grows, and fast enough for a measurement of that length to tell."""
        still_grows = self._is_unexplained and sum(self._increases[-2:]) >= self.grown / _WINDOWS
        return still_grows and self.grown * times_as_long >= self._allowance

    @property
    def _is_unexplained(self) -> bool:
        if self.gauge.keeps_writes and self.gauge.holding is Holding.VOLUME:
            return False
        writes = _WINDOWS * self._window_batches * self.growth.writes if self.gauge.keeps_writes else 0
        return self.grown > writes * _BYTES_OF_A_WRITE

    @property
    def _allowance(self) -> int:
        """A collector may let the heap double before it runs, and fill all that it has reserved."""
        gauge = self.gauge
        return max(_GARBAGE_BYTES, gauge.readings[0], gauge.reserved) if gauge.runtime else _NOISE[gauge.holding]


def trends_of(growth: Growth) -> list[Trend]:
    return [Trend(growth, gauge) for gauge in growth.gauges]


def leaking_workloads(growths: Iterable[Growth]) -> set[str]:
    return {growth.target for growth in growths if any(trend.is_a_leak for trend in trends_of(growth))}


def judge_growth(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    growths = Growth.all_in(observations)
    with_habits = {growth.target: growth for growth in growths if growth.habits and leaking_workloads([growth])}
    for growth in growths:
        if not growth.habits:
            details: Details = {"place": subjects.place(growth.target), "origin": Origin.IMAGES}
            yield from _judge_workload(with_habits.get(growth.target, growth), details)


def _judge_workload(growth: Growth, details: Details) -> Iterator[Result]:
    trends = sorted((trend for trend in trends_of(growth) if trend.requests), key=lambda trend: trend.grown)
    leaks = {(trend.gauge.holding, trend.gauge.path): trend for trend in trends if trend.is_a_leak}
    for part, whole in ((Holding.CONNECTIONS, Holding.FILES), (Holding.HEAP, Holding.MEMORY)):
        if (part, "") in leaks:
            leaks.pop((whole, ""), None)
    requests = max((trend.requests for trend in trends), default=0)
    details = details | {"numbers": {"requests": requests}}
    unclear = [trend for trend in trends if trend.is_steady and trend.grown >= _NOISE[trend.gauge.holding]]
    if leaks:
        yield from (_leak(trend, details) for trend in leaks.values())
    elif not trends:
        yield GROWS.unknown(
            growth.target,
            "Its growth was not measured: too few batches worked.",
            **details | not_checked(NotChecked.NO_BASELINE),
        )
    elif unclear:
        gauge = unclear[-1].gauge
        message = (
            f"Its memory grew by {_amount(unclear[-1].grown, gauge)} in {requests} requests, which the garbage"
            f" collector of {gauge.runtime} may still free."
        )
        details["fix"] = "For a verdict, set load = {soak_s = 600} in sim.toml."
        yield GROWS.unknown(growth.target, message, **details | not_checked(NotChecked.TOO_LONG))
    else:
        yield GROWS.passed(growth.target, f"No leak showed in {requests} requests.", growth.message, **details)


def _leak(trend: Trend, details: Details) -> Result:
    gauge = trend.gauge
    what = f"{gauge.holding} {gauge.path}".strip()
    per_request = trend.grown / trend.requests
    numbers = {"requests": trend.requests, "per_request": round(per_request, 3)}
    outlook = "It has no limit of its own, so it takes what its node has."
    if gauge.limit:
        left = numbers["requests_to_limit"] = float(f"{max(0, gauge.limit - gauge.readings[0]) / per_request:.2g}")
        outlook = f"A pod meets the limit of {_amount(gauge.limit, gauge)} after about {left:,.0f} requests."
    first, last = (_amount(gauge.readings[index], gauge) for index in (0, -1))
    habits = trend.growth.habits
    each = f"client that {' or '.join(habits)}" if habits else "request"
    if habits:
        details = details | {"fix": _RELEASE_ON_EVERY_PATH}
    return GROWS.failed(
        trend.growth.target,
        f"Its {what} grew by {_amount(per_request, gauge)} with each {each}. {outlook}",
        f"container {gauge.container}: from {first} to {last} in {len(gauge.readings) - 1} batches",
        trend.growth.message,
        **details | {"aspect": what, "numbers": numbers},
    )


def _amount(value: float, gauge: Gauge) -> str:
    if not gauge.holding.is_in_bytes:
        return rounded(value)
    return f"{rounded(value / _MIB)} MiB" if value >= _MIB else f"{rounded(value / 1024)} KiB"
