"""Sends equal batches of all flows, for as long as something may be leaking.

Each flow has one request in flight, so nothing is overloaded and no pool has a reason to grow.
"""

from __future__ import annotations

import threading
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from sim.errors import SimError
from sim.history import Outcome
from sim.verify.checks.load.growth import MIN_BATCHES, trends_of
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.application_load import BatchErrors, Growth
from sim.verify.observers.load.flows import Balancer, FailedRequestError, Flow, TurnedAwayError
from sim.verify.observers.load.gauges import Gauges

_MIN_BATCH_S = 0.5
_MAX_BATCH_READS, _MAX_BATCH_WRITES = 512, 128
_MAX_ROOM_SHARE = 0.03
"""A fast leak gets small batches, so that it is measured before it meets its limit."""
_MIN_DURATION_S, _MAX_DURATION_S = 4.0, 45.0
_MAX_READS, _MAX_WRITES = 12_000, 3_000
_MAX_SOAK_WRITES = 50_000
_MAX_FAILURES = 3
_MAX_LOST_S = 1.0
"""If other work on this machine has cost a request that much, it explains a timeout."""


@dataclass(slots=True)
class Batches:
    """A flow that keeps failing gets no further batch."""

    platform: Deployed
    balancer: Balancer
    gauges: Gauges
    max_duration_s: float = _MAX_DURATION_S
    """Of the measurement of growth, unless that is a soak test."""
    _pace_per_s: dict[Flow, float] = field(default_factory=dict)
    _sizes: dict[Flow, int] = field(default_factory=dict)
    _errors: dict[Flow, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    _stop: threading.Event = field(default_factory=threading.Event)

    def warm_up(self, flows: Sequence[Flow]) -> None:
        """Doubles each flow's batch until it is long enough. Raises SimError."""
        self.platform.say("warming the applications up")
        self._sizes = {flow: 2 * flow.requests_in_turn for flow in flows}
        self.gauges.read()
        while flows:
            for failed in self._send_batch(flows):
                del self._sizes[failed]
            self.gauges.read()
            flows = [flow for flow in flows if flow in self._sizes and self._may_double(flow)]
            self._sizes |= {flow: 2 * self._sizes[flow] for flow in flows}
        self.gauges.forget_all_but_the_last()

    def _may_double(self, flow: Flow) -> bool:
        size = self._sizes[flow]
        is_brief = size / self._pace_per_s[flow] < _MIN_BATCH_S + (flow.arrivals.usual_s if flow.arrivals else 0.0)
        is_small = 2 * size <= (_MAX_BATCH_WRITES if flow.arrivals else _MAX_BATCH_READS)
        return is_brief and is_small and self.gauges.room_taken(flow) < _MAX_ROOM_SHARE

    def measure_growth(self, soak_s: float) -> list[Growth]:
        """Raises SimError."""
        clock = self.platform.recorder.clock
        began_s = clock.now_s()
        writes = max((size for flow, size in self._sizes.items() if flow.arrivals), default=0)
        interval_s = max(1.0, soak_s * writes / _MAX_SOAK_WRITES) if soak_s else 0.0
        flows, batches = list(self._sizes), 0
        ended: dict[str, Growth] = {}
        while flows:
            self.platform.say("measuring what grows" + (f" for {soak_s:g} s" if soak_s else ""))
            for failed in self._send_batch(flows):
                flows.remove(failed)
                ended = self._growths_on(failed) | ended
            self.gauges.read()
            batches += 1
            clock.sleep_s(began_s + batches * interval_s - clock.now_s())
            growths = [growth for growth in self.gauges.growths(self._sizes) if growth.target not in ended]
            if self._is_enough(growths, batches, clock.now_s() - began_s, soak_s):
                break
        return [ended.get(growth.target, growth) for growth in self.gauges.growths(self._sizes)]

    def pace_alone_per_s(self, flow: Flow) -> float | None:
        """Returns its rate with one request at a time; None if it has had no batch, or this one fails."""
        if flow not in self._sizes or self._send_batch([flow]):
            return None
        return self._pace_per_s[flow]

    def errors_of(self, flow: Flow) -> Iterator[BatchErrors]:
        for message, _ in self._errors[flow].most_common(1):
            yield BatchErrors(
                target=str(flow.entry.id),
                outcome=Outcome.FAILED,
                flow=flow.name,
                count=self._errors[flow].total(),
                message=message,
                log=self.platform.log_with_error(flow.entry),
            )

    def _growths_on(self, flow: Flow) -> dict[str, Growth]:
        reach = set(map(str, flow.reach))
        return {growth.target: growth for growth in self.gauges.growths(self._sizes) if growth.target in reach}

    def _is_enough(self, growths: Sequence[Growth], batches: int, elapsed_s: float, soak_s: float) -> bool:
        trends = [trend for growth in growths for trend in trends_of(growth)]
        if any(trend.is_a_leak and trend.is_nearly_full for trend in trends):
            return True
        if soak_s:
            return elapsed_s >= soak_s
        sent = (batches * size / (_MAX_WRITES if flow.arrivals else _MAX_READS) for flow, size in self._sizes.items())
        spent_share = max(elapsed_s / self.max_duration_s, *sent)
        if spent_share >= 1:
            return True
        if batches % MIN_BATCHES or elapsed_s < _MIN_DURATION_S:
            return False
        return not any(trend.may_become_a_leak(1 / spent_share) for trend in trends)

    def _send_batch(self, flows: Sequence[Flow]) -> list[Flow]:
        """Returns those that have failed. All requests go to one pod, in which a leak then shows sooner."""
        self.platform.cluster.raise_if_stopped()
        self.balancer.max_pods = 1
        threads = ThreadPoolExecutor(len(flows), thread_name_prefix="batch")
        try:
            return [flow for flow, works in zip(flows, threads.map(self._send_all, flows), strict=True) if not works]
        except BaseException:
            self._stop.set()
            raise
        finally:
            threads.shutdown(wait=False)
            self.balancer.max_pods = None
            self.balancer.pool.close()

    def _send_all(self, flow: Flow) -> bool:
        clock, size = self.platform.recorder.clock, self._sizes[flow]
        began_s = clock.now_s()
        failures = 0
        for number in range(size):
            is_stopped = self._stop.wait(max(0.0, began_s + (number + 1) / flow.max_rate_per_s - clock.now_s()))
            if is_stopped or failures >= _MAX_FAILURES or clock.now_s() - began_s > _MAX_DURATION_S:
                return False
            sent_s = clock.now_s()
            try:
                flow.send(number)
            except TurnedAwayError:
                failures += 1
                flow.log_in_again()
            except FailedRequestError as error:
                failures += 1
                if self.platform.lost_s(sent_s) < _MAX_LOST_S:
                    self._errors[flow][error.what] += 1
            except SimError:
                failures += 1
            else:
                failures = 0
        if flow.arrivals:
            flow.arrivals.wait()
        self._pace_per_s[flow] = size / (clock.now_s() - began_s)
        return True
