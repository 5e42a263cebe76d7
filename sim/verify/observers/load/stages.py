"""Sends one flow at one rate, in an open loop, and measures what that takes."""

from __future__ import annotations

import random
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from itertools import chain

from sim.checks.statistics.histogram import Latencies
from sim.load.direct import DirectLoad
from sim.load.open_loop import Segment
from sim.load.samples import Interval, LoadReport
from sim.manifests.discover.model import Workload
from sim.verify.checks.load.stages import has_held, rounded
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.application_load import Stage
from sim.verify.observers.load.containers import Containers, UseMeter
from sim.verify.observers.load.flows import Balancer, Flow, TurnedAwayError
from sim.verify.observers.servers.server_data import recent_log

MAX_IN_FLIGHT = 192
"""More than MySQL and PostgreSQL accept by default."""
_GRACE_S = 1.0
_NO_CONNECTION_LEFT = re.compile(
    r"too many (?:connections|clients)|max number of clients|connection slots are reserved|max_user_connections",
    re.IGNORECASE,
)
_MAX_SEARCHED_LOGS = 8
_CATCHING_UP_S = 2
"""After a second without a free core, the requests that have piled up still delay others."""


@dataclass(frozen=True, slots=True)
class StageRunner:
    platform: Deployed
    balancer: Balancer
    containers: Containers
    rng: random.Random
    _medians_s: dict[Flow, list[float]] = field(default_factory=lambda: defaultdict(list))

    def run(
        self,
        flow: Flow,
        rate_per_s: float,
        duration_s: float,
        until: Callable[[], bool] = lambda: False,
        *,
        expects_ends: bool = False,
    ) -> Stage:
        """Ends early once a container has ended, unless it ``expects_ends``. Raises SimError."""
        platform, clock = self.platform, self.platform.recorder.clock
        platform.say(f"sending {flow.name} at {rounded(rate_per_s)} a second")
        reached = [workload for workload in platform.workloads if workload.id in flow.reach]
        # An image may name a neighbour that no manifest does.
        near = [each for each in platform.workloads if each.id in flow.reach or each.namespace == flow.entry.namespace]
        meter = UseMeter(platform, self.containers.of(near))
        limits = {workload.id: self.containers.max_connections(workload) for workload in reached if meter.containers}

        def should_stop() -> bool:
            platform.cluster.raise_if_stopped()
            self.balancer.pool.close_unneeded()
            meter.read()
            return (meter.has_seen_a_kill() and not expects_ends) or until()

        meter.read()
        report, turned_away = self._play(flow, Segment(flow.name, rate_per_s, duration_s), should_stop)
        sent_s = clock.now_s() - report.began_s
        queue_delay_s = max(0.0, flow.arrivals.wait() - flow.arrivals.usual_s) if flow.arrivals else 0.0
        meter.read()
        medians_s = [second.latencies.quantile_s(0.5) for second in report.intervals if second.latencies.count]
        self._medians_s[flow] += medians_s
        message = max(report.errors, key=report.errors.__getitem__, default="").removeprefix("failed: ")
        saturated = meter.saturated_seconds(report.began_s)
        stage = Stage(
            rate_per_s=rate_per_s,
            duration_s=round(report.duration_s, 2),
            acknowledged=report.good,
            failed=report.due - report.good,
            turned_away=turned_away,
            carried_per_s=round(report.good / (sent_s + queue_delay_s), 2),
            usual_median_s=min(self._medians_s[flow], default=0.0),
            last_median_s=medians_s[-1] if medians_s else 0.0,
            p99_s=report.latencies.quantile_s(0.99),
            queue_delay_s=round(queue_delay_s, 2),
            message=message,
            machine_share=meter.machine_share(report.duration_s),
            generator_cores=round(report.cpu_share, 2),
            containers=tuple(meter.uses(report.duration_s, limits)),
            contention=platform.contention(report.began_s),
            lost_s=platform.lost_s(report.began_s),
            calm_p99_s=_latencies_in(_calm_seconds(report, saturated)).quantile_s(0.99),
            calm_failed=sum(second.errors for second in _calm_seconds(report, saturated)),
            saturated_s=_longest_run(saturated),
        )
        if has_held(stage):
            return stage
        lines = chain([message], self._log_lines(reached, clock.now_s() - report.began_s))
        return replace(stage, log=next(filter(_NO_CONNECTION_LEFT.search, lines), ""))

    def _play(self, flow: Flow, segment: Segment, until: Callable[[], bool]) -> tuple[LoadReport, int]:
        """Also returns how many requests were turned away."""
        turned_away = []

        def send(number: int) -> str:
            try:
                return flow.send(number)
            except TurnedAwayError:
                turned_away.append(number)
                raise

        workers = [send] * (1 if flow.is_serial else min(MAX_IN_FLIGHT, segment.count))
        clock = self.platform.recorder.clock
        load = DirectLoad(workers, clock, self.rng, grace_s=_GRACE_S, operation_timeout_s=3 * flow.timeout_s)
        with closing(self.balancer.pool):
            return load.play(segment, until=until), len(turned_away)

    def _log_lines(self, workloads: Sequence[Workload], within_s: float) -> Iterator[str]:
        for running in self.containers.of(workloads)[:_MAX_SEARCHED_LOGS]:
            for line in recent_log(self.platform, running.pod, running.container.name, within_s):
                yield line.text


def _calm_seconds(report: LoadReport, saturated: Collection[int]) -> Iterator[Interval]:
    for second in report.intervals:
        if not any(-1 <= second.at_s - busy <= _CATCHING_UP_S for busy in saturated):
            yield second


def _latencies_in(seconds: Iterable[Interval]) -> Latencies:
    latencies = Latencies()
    for second in seconds:
        latencies.merge(second.latencies)
    return latencies


def _longest_run(seconds: Sequence[int]) -> int:
    longest = length = 0
    for second in sorted(seconds):
        length = length + 1 if second - 1 in seconds else 1
        longest = max(longest, length)
    return longest
