"""Sends one flow at one rate, in an open loop, and measures what that takes."""

from __future__ import annotations

import random
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from itertools import chain

from sim.checks.climb.rates import has_held, rounded
from sim.checks.climb.stage import Stage
from sim.load.direct import DirectLoad
from sim.load.open_loop import Segment
from sim.load.samples import LoadReport
from sim.load.stages import GRACE_S, MAX_IN_FLIGHT, NO_CONNECTION_LEFT, stage_of
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.observers.load.containers import Containers, use_meter
from sim.verify.observers.load.flows import Balancer, Flow, TurnedAwayError
from sim.verify.observers.servers.server_data import recent_log

_MAX_SEARCHED_LOGS = 8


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
        meter = use_meter(platform, self.containers.of(near))
        limits = {str(each.id): self.containers.max_connections(each) for each in reached if meter.containers}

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
        stage = replace(
            stage_of(report, meter, limits, self._medians_s[flow], sent_s=sent_s, queue_delay_s=queue_delay_s),
            turned_away=turned_away,
            contention=platform.contention(report.began_s),
            lost_s=platform.lost_s(report.began_s),
        )
        if has_held(stage):
            return stage
        lines = chain([stage.message], self._log_lines(reached, clock.now_s() - report.began_s))
        return replace(stage, log=next(filter(NO_CONNECTION_LEFT.search, lines), ""))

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
        load = DirectLoad(workers, clock, self.rng, grace_s=GRACE_S, operation_timeout_s=3 * flow.timeout_s)
        with closing(self.balancer.pool):
            return load.play(segment, until=until), len(turned_away)

    def _log_lines(self, workloads: Sequence[Workload], within_s: float) -> Iterator[str]:
        for running in self.containers.of(workloads)[:_MAX_SEARCHED_LOGS]:
            for line in recent_log(self.platform, running.pod, running.container.name, within_s):
                yield line.text
