"""Raises one flow's rate until something gives out, overloads that, and measures the flow's objective."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from sim.checks.climb.bottleneck import bottleneck_of
from sim.checks.climb.rates import (
    MIN_ANSWERS,
    MIN_RATE_PER_S,
    has_errors,
    has_held,
    has_killed,
    held_rate_per_s,
    highest_held,
    is_slowing,
    meets,
    next_rate_per_s,
    overloads,
)
from sim.checks.climb.stage import Stage
from sim.checks.timed import shortage_in
from sim.history import Outcome
from sim.support.contention import MOST_ATTEMPTS
from sim.support.settings.objectives import Objective
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.application_load import AfterLoad, Climb, ContainerRestart
from sim.verify.events.symptoms import SymptomKind
from sim.verify.observers.load.aftermath import await_recovery, restarts_since
from sim.verify.observers.load.flows import Flow
from sim.verify.observers.load.stages import StageRunner

_MAX_STAGES = 12
_STAGE_RANGE_S = (2, 15)
_MIN_STAGE_REQUESTS = 6
_OVERLOAD_FACTOR = 2.0
_OVERLOAD_RANGE_S = (3, 60)
_MAX_OVERLOAD_REQUESTS = 20_000
_MAX_PROBE_INTERVAL_S = 20.0
_OBJECTIVE_RANGE_S = (10, 120)
_DEFAULT_OBJECTIVE_PER_S = 40.0


def climb_of(flow: Flow, stages: Sequence[Stage] = ()) -> Climb:
    return Climb(
        target=str(flow.entry.id),
        outcome=Outcome.OK,
        flow=flow.name,
        message=flow.label,
        stages=tuple(stages),
        workers=tuple(sorted(map(str, flow.workers))),
        objective=None if flow.has_own_test else flow.objective,
        is_serial=flow.is_serial,
    )


@dataclass(slots=True)
class Climber:
    platform: Deployed
    runner: StageRunner
    flow: Flow
    _stages: list[Stage] = field(default_factory=list)
    _began_s: float = 0.0
    _failure: AfterLoad | None = None

    def run(self, recorder: Recorder, first_rate_per_s: float) -> None:
        """Records the stages and what they have left behind. Raises SimError."""
        flow = self.flow
        self._began_s = recorder.clock.now_s()
        try:
            self._climb(min(flow.max_rate_per_s, max(MIN_RATE_PER_S, first_rate_per_s)))
            if flow.objective and not flow.has_own_test:
                self._measure_objective(flow.objective)
        finally:
            recorder.record(climb_of(flow, self._stages))
        after = self._failure or await_recovery(self.platform, flow)
        if after.is_ok and flow.arrivals:
            self.platform.say(f"counting the writes of {flow.name}")
            after = replace(after, writes=flow.arrivals.count(recorder))
        recorder.record(replace(after, restarts=self._restarts()))

    def _climb(self, rate_per_s: float | None) -> None:
        """If the overload holds after all, a pause had ended the climb, and it goes on."""
        while rate_per_s and len(self._stages) < _MAX_STAGES:
            self._add(self.runner.run(self.flow, rate_per_s, self._duration_s(rate_per_s)))
            kills = sum(map(has_killed, self._stages))
            if self._failure or kills > (0 if highest_held(self._stages) else 1):  # the kubelet backs off
                return
            rate_per_s = next_rate_per_s(self._stages, self.flow.max_rate_per_s)
            if rate_per_s is None and self._holds_an_overload():
                rate_per_s = next_rate_per_s(self._stages, self.flow.max_rate_per_s)

    def _duration_s(self, rate_per_s: float) -> int:
        arrival_s = self.flow.arrivals.usual_s if self.flow.arrivals else 0.0
        return _within(_STAGE_RANGE_S, max(_MIN_STAGE_REQUESTS / rate_per_s, 3 * arrival_s))

    def _add(self, stage: Stage) -> None:
        """The next stage needs an application that works."""
        self._stages.append(stage)
        if has_errors(stage) or has_killed(stage):
            self._restarts()
            after = await_recovery(self.platform, self.flow)
            self._failure = None if after.is_ok else after

    def _restarts(self) -> tuple[ContainerRestart, ...]:
        uses = [use for stage in self._stages for use in stage.containers]
        return restarts_since(self.platform, self._began_s, self.flow.reach, uses)

    def _holds_an_overload(self) -> bool:
        """Sends twice what has held, until the liveness probes have shown what they do."""
        bottleneck = bottleneck_of(climb_of(self.flow, self._stages))
        rate_per_s = min(self.flow.max_rate_per_s, _OVERLOAD_FACTOR * held_rate_per_s(self._stages))
        if bottleneck.is_of_the_rig or not rate_per_s:
            return False
        clock = self.platform.recorder.clock
        began_s, interval_s = clock.now_s(), self._probe_interval_s()
        duration_s = _within(_OVERLOAD_RANGE_S, self._duration_s(rate_per_s))

        def have_probes_answered() -> bool:
            probes = [seen for seen in list(self.platform.symptoms.sightings) if seen.probe == "livenessProbe"]
            if any(seen.kind is SymptomKind.PROBE_KILL and seen.ended_s > began_s for seen in probes):
                return True
            return clock.now_s() > max([began_s + duration_s, *(seen.ended_s for seen in probes)]) + interval_s

        if interval_s and any(map(is_slowing, overloads(self._stages))):
            longest_s = _within(_OVERLOAD_RANGE_S, _MAX_OVERLOAD_REQUESTS / rate_per_s)
            self._add(self.runner.run(self.flow, rate_per_s, longest_s, have_probes_answered))
        else:
            self._add(self.runner.run(self.flow, rate_per_s, duration_s))
        return has_held(self._stages[-1])

    def _probe_interval_s(self) -> float:
        """Returns the longest time between two failures of a liveness probe that may wait behind the requests."""
        intervals_s = [0.0]
        for program in self.platform.programs():
            for pod in self.platform.view.pods(program)[:1] if program.id in self.flow.reach else ():
                probes = filter(None, (container.get("livenessProbe") for container in pod["spec"]["containers"]))
                intervals_s += [
                    probe["periodSeconds"] + probe["timeoutSeconds"] + 1 for probe in probes if "tcpSocket" not in probe
                ]
        return min(_MAX_PROBE_INTERVAL_S, max(intervals_s))

    def _measure_objective(self, objective: Objective) -> None:
        """What misses it at twice the rate that held is spared the full rate, and the backlog of that."""
        held_per_s = held_rate_per_s(self._stages) or self._stages[-1].rate_per_s
        wanted_per_s = objective.rate_per_s or min(_DEFAULT_OBJECTIVE_PER_S, held_per_s / 2)
        wanted_per_s = min(wanted_per_s, self.flow.max_rate_per_s)
        rate_per_s = min(wanted_per_s, _OVERLOAD_FACTOR * held_per_s)
        for _ in range(MOST_ATTEMPTS):
            if self._failure:
                return
            answers = (MIN_ANSWERS + 1) / (1 - objective.error_share) if rate_per_s == wanted_per_s else 0
            stage = self.runner.run(self.flow, rate_per_s, _within(_OBJECTIVE_RANGE_S, answers / rate_per_s))
            self._add(replace(stage, is_for_objective=True))
            if meets(stage, objective) and rate_per_s < wanted_per_s:
                rate_per_s = wanted_per_s
            elif meets(stage, objective) or not shortage_in(stage):
                return


def _within(range_s: tuple[int, int], duration_s: float) -> int:
    return min(range_s[1], max(range_s[0], math.ceil(duration_s)))
