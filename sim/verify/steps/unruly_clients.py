"""Step 6: what grows or breaks when clients give up, send slowly or ask for a WebSocket."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

from sim.history import Outcome
from sim.verify.checks.load.growth import leaking_workloads
from sim.verify.checks.load.overload import UNRULY_CLIENTS
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.application_load import AfterLoad, Growth
from sim.verify.observers.load.aftermath import await_recovery, restarts_since
from sim.verify.observers.load.batches import Batches
from sim.verify.observers.load.climb import climb_of
from sim.verify.observers.load.containers import Containers, use_meter
from sim.verify.observers.load.flows import Balancer, Flow, PathFlow
from sim.verify.observers.load.gauges import Gauges
from sim.verify.observers.load.unruly import HABITS, UnrulyFlow

_MAX_DURATION_S = 15.0


@dataclass(frozen=True, slots=True)
class UnrulyClients:
    platform: Deployed
    recorder: Recorder
    balancer: Balancer
    containers: Containers

    def send_to(self, flows: Sequence[Flow]) -> list[Flow]:
        """Returns the flows that still work. What has failed under plain requests gets none. Raises SimError."""
        platform, recorder = self.platform, self.recorder
        observations = recorder.observations(recorder.part)
        known = leaking_workloads(Growth.all_in(observations))
        known |= {restart.workload for after in AfterLoad.all_in(observations) for restart in after.restarts}
        paths = [flow for flow in flows if isinstance(flow, PathFlow) and known.isdisjoint(map(str, flow.reach))]
        if not paths:
            return list(flows)
        began_s = recorder.clock.now_s()
        reach = {workload_id for flow in paths for workload_id in flow.reach}
        meter = use_meter(platform, self.containers.of(each for each in platform.workloads if each.id in reach))
        meter.read()
        unruly = [UnrulyFlow(flow, self.balancer.pool, list(HABITS)) for flow in paths]
        batches = self._batches_of(unruly)
        for growth in self._by_habit(paths, _measure(batches, unruly)):
            recorder.record(growth)
        broken = []
        for flow in unruly:
            if (after := await_recovery(platform, flow.plain)).is_ok:
                for errors in batches.errors_of(flow):
                    recorder.record(errors)
            else:
                recorder.record(climb_of(flow))
                recorder.record(replace(after, flow=flow.name))
                broken.append(flow.plain)
        meter.read()
        restarts = restarts_since(platform, began_s, reach, list(meter.uses(math.inf, {})))
        recorder.record(AfterLoad(target="", outcome=Outcome.OK, flow=UNRULY_CLIENTS, restarts=restarts))
        return [flow for flow in flows if flow not in broken]

    def _batches_of(self, flows: Sequence[UnrulyFlow]) -> Batches:
        return Batches(self.platform, self.balancer, Gauges(self.platform, self.containers, flows), _MAX_DURATION_S)

    def _by_habit(self, paths: Sequence[PathFlow], growths: Sequence[Growth]) -> list[Growth]:
        """Where something leaks, tries one habit after the other until it is known which is the cause."""
        by_workload = {growth.target: growth for growth in growths}
        unexplained = leaking_workloads(growths)
        for habit in HABITS:
            suspects = [flow for flow in paths if not unexplained.isdisjoint(map(str, flow.reach))]
            if not suspects:
                break
            flows = [UnrulyFlow(flow, self.balancer.pool, [habit]) for flow in suspects]
            alone = _measure(self._batches_of(flows), flows)
            explained = unexplained & leaking_workloads(alone)
            by_workload |= {growth.target: growth for growth in alone if growth.target in explained}
            unexplained -= explained
        return list(by_workload.values())


def _measure(batches: Batches, flows: Sequence[UnrulyFlow]) -> list[Growth]:
    batches.warm_up(flows)
    return [replace(growth, habits=flows[0].habits) for growth in batches.measure_growth(soak_s=0.0)]
