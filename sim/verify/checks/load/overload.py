"""Step 6: the rate that each flow has held, its objective, and what more than that has done to it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sim.checks.climb.bottleneck import Bottleneck, LimitingResource, bottleneck_in, bottleneck_of
from sim.checks.climb.rates import MIN_ANSWERS, highest_held, meets, overloads, rounded
from sim.checks.climb.stage import Stage
from sim.checks.climb.wording import objective_text, stage_text
from sim.checks.recovery import lasted
from sim.checks.timed import shortage_in
from sim.facts import NO_FACTS, Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.support.settings.objectives import Objective
from sim.support.wording import counted
from sim.verdict import Status
from sim.verify.checks import rule_names
from sim.verify.checks.contention import undecided_by
from sim.verify.checks.fast import SLOW_SERVICE
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, container_named, last_error_line
from sim.verify.events.application_load import AfterLoad, BatchErrors, Climb, ContainerRestart, WriteCount
from sim.verify.events.symptoms import OOM_KILLED

NOT_SURVIVED = Rule(
    rule_names.NOT_SURVIVED,
    Step.FAST,
    Severity.ERROR,
    "An application does not survive a burst of requests",
    promise="Applications survive more load than they carry",
    finds="After step 6's load, an acknowledged write is lost or stuck, or the application still fails 60 s later. "
    "After all flows at once, it may not hang for longer than their requests would take in turn. "
    "Slow answers and refusals under the load are fine; a failure with one request at a time is a warning.",
    reason="A peak of a few seconds loses work, or becomes an outage that lasts until somebody restarts the pods.",
    fix="Release connections and locks on every path, also after an error, and refuse what it cannot take.",
)
RESTARTS = Rule(
    "restarts-under-load",
    Step.FAST,
    Severity.WARNING,
    "A container is killed under load",
    promise="Containers keep running under load",
    finds="Under step 6's load a container or one of its processes is OOMKilled, fails its liveness probe, or exits. "
    "It is an error at or below the rate of the objective, and no finding if this machine gave out first.",
    reason="Each pod that restarts leaves more load to the others, which then restart too.",
    fix="Limit the requests that it works on at once, and free what each one takes.",
)
BATCHES = "batches"
"""In place of a flow's name: all flows, with one request of each at a time."""
UNRULY_CLIENTS = "unruly clients"
"""The same, after clients that give up, send slowly or ask for a WebSocket."""
_WHEN_IN_BATCHES = {
    BATCHES: "under one request at a time",
    UNRULY_CLIENTS: "when clients gave up half-way, sent slowly or asked for a WebSocket",
}
_LONGEST_RECOVERY_S = 45.0
_KEEP_WRITES = "Acknowledge a write only once it is stored. When a queue or a pool is full, answer 503."
_HOW_IT_ENDED = {OOM_KILLED: "was OOMKilled", "livenessProbe": "was restarted by its liveness probe"}
_FIXES = {
    OOM_KILLED: "Limit the requests that it works on at once, or raise resources.limits.memory.",
    "livenessProbe": "Use a liveness probe that does not wait behind the requests, such as tcpSocket.",
}


def judge_overload(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    ends = {after.flow: after for after in AfterLoad.all_in(observations)}
    climbs = Climb.all_in(observations)
    for batches, when in _WHEN_IN_BATCHES.items():
        for restart in ends[batches].restarts if batches in ends else ():
            yield _restarted(restart, when, batches, subjects)
    for errors in BatchErrors.all_in(observations):
        yield NOT_SURVIVED.failed(
            errors.target,
            f"{counted(errors.count, 'request')} failed, although they were sent one at a time: {errors.message}.",
            *last_error_line(errors.log),
            aspect=f"{errors.flow}, {BATCHES}",
            place=subjects.place(errors.target),
            origin=Origin.IMAGES,
            severity=Severity.WARNING,
        )
    for climb in climbs:
        flow = LoadedFlow(climb, ends.get(climb.flow), subjects)
        yield flow.judge_survival()
        yield from flow.judge_restarts()
        if climb.objective:
            yield flow.judge_objective(climb.objective)


def capacity_text(climb: Climb, bottleneck: Bottleneck) -> str:
    held = highest_held(climb.stages)
    name = climb.message[:1].upper() + climb.message[1:]
    if held is None:
        return f"{name} did not hold {rounded(overloads(climb.stages)[0].rate_per_s)} a second: {bottleneck.what}."
    rate = f"{'at least ' if bottleneck.is_of_the_rig else ''}{rounded(held.rate_per_s)} a second"
    return f"{name} held {rate}, 99 % within {lasted(held.p99_s * 1000)}. Then {bottleneck.what}."


def how_it_ended(restart: ContainerRestart) -> str:
    return _HOW_IT_ENDED.get(restart.reason, f"ended ({restart.reason})")


def _restarted(restart: ContainerRestart, when: str, aspect: str, subjects: Subjects) -> Result:
    container = container_named(subjects.workloads[restart.workload], restart.container)
    return RESTARTS.failed(
        restart.workload,
        f"Its container {restart.container} {how_it_ended(restart)} {when}.",
        *last_error_line(restart.log),
        aspect=f"{aspect}, {restart.container}",
        place=subjects.place(restart.workload, *(container.path if container else ())),
        fix=_FIXES.get(restart.reason, RESTARTS.fix),
    )


@dataclass(frozen=True, slots=True)
class LoadedFlow:
    climb: Climb
    after: AfterLoad | None
    subjects: Subjects

    @property
    def _restarts(self) -> Sequence[ContainerRestart]:
        return self.after.restarts if self.after else ()

    @property
    def _bottleneck(self) -> Bottleneck:
        return bottleneck_of(self.climb, self._restarts)

    @property
    def details(self) -> Details:
        climb = self.climb
        details: Details = {"aspect": climb.flow, "place": self.subjects.place(climb.target), "origin": Origin.IMAGES}
        if held := highest_held(climb.stages):
            details["numbers"] = {"rate_per_s": round(held.rate_per_s, 1), "p99_ms": round(held.p99_s * 1000, 1)}
        return details | {"facts": Facts(values=(self._bottleneck.limit.value,))} if climb.stages else details

    def judge_survival(self) -> Result:
        climb, after, details = self.climb, self.after, self.details
        if not climb.is_ok:
            return self._without_load()
        if after is None or (after.is_ok and not climb.stages):
            return NOT_SURVIVED.unknown(climb.target, f"The load of {climb.message} was not finished.", **details)
        capacity = capacity_text(climb, self._bottleneck) if climb.stages else "It got one request at a time."
        if not after.is_ok:
            return self.not_recovered(after, capacity)
        too_high = overloads(climb.stages)
        evidence = [line for stage in too_high[-1:] for line in (stage_text(stage), stage.message, stage.log) if line]
        if after.writes and (missing := self.missing_writes(after.writes, capacity)):
            return missing
        if after.writes:
            evidence.append(f"all {after.writes.examined} acknowledged writes that were counted have arrived")
        if highest_held(climb.stages) is None:
            return NOT_SURVIVED.unknown(climb.target, capacity, *evidence, **details | self._why_no_rate_held())
        evidence.append(f"it worked {lasted(after.waited_s * 1000)} after the load")
        return NOT_SURVIVED.passed(climb.target, capacity, *evidence, **details)

    def _why_no_rate_held(self) -> Details:
        """Without a known limit that was reached, the UNKNOWN counts."""
        limit = self._bottleneck.limit
        if limit is LimitingResource.APPLICATION and not self._restarts:
            return {}
        reasons = {LimitingResource.MACHINE: NotChecked.MACHINE, LimitingResource.REFUSALS: NotChecked.ONE_USER}
        return {"not_checked": reasons.get(limit, NotChecked.NO_OBJECTIVE)}

    def _without_load(self) -> Result:
        climb, details = self.climb, self.details
        if climb.is_unexplained:
            message = f"It worked at first, and failed before any load: {climb.message}."
            return NOT_SURVIVED.unknown(climb.target, message, **details)
        reason = NotChecked.ONE_USER if climb.was_turned_away else NotChecked.REPORTED_ELSEWHERE
        return NOT_SURVIVED.unknown(
            climb.target, f"No load was sent: {climb.message}.", **details | not_checked(reason)
        )

    def not_recovered(self, after: AfterLoad, capacity: str) -> Result:
        details = self.details | {"place": self.subjects.place(after.target)}
        message = f"It still failed {after.waited_s:.0f} s after the load had ended: {after.message}."
        evidence = [capacity, *last_error_line(after.log)]
        if after.may_be_broken:
            details["fix"] = "If that answer means a quota, raise it for this test. Otherwise read the quoted log."
            return NOT_SURVIVED.unknown(after.target, message, *evidence, **details)
        if after.was_turned_away:
            return NOT_SURVIVED.unknown(after.target, message, *evidence, **details | not_checked(NotChecked.ONE_USER))
        if shortage := shortage_in(after, after.waited_s - _LONGEST_RECOVERY_S):
            return NOT_SURVIVED.unknown(after.target, message, *evidence, shortage, **details | undecided_by(after))
        return NOT_SURVIVED.failed(after.target, message, *evidence, **details)

    def missing_writes(self, writes: WriteCount, capacity: str) -> Result | None:
        climb, details = self.climb, self.details
        why_unknown = writes.message or ("" if writes.examined else "none was acknowledged")
        if writes.vanished and not self._restarts:
            why_unknown = "older writes are gone as well, so it may keep only the latest"
        if why_unknown:
            message = f"{capacity} Its writes were not counted: {why_unknown}."
            if writes.not_checked:
                details |= not_checked(writes.not_checked)
            return NOT_SURVIVED.unknown(climb.target, message, **details)
        if not writes.lost and not writes.stuck:
            return None
        count, fate = (writes.lost, "lost") if writes.lost else (writes.stuck, "left stuck")
        peak = rounded(max(stage.rate_per_s for stage in climb.stages))
        message = (
            f"{count} of {writes.examined} acknowledged writes of {climb.flow} were {fate} at up to {peak} a second."
        )
        details["numbers"] = {**details.get("numbers", {}), "acknowledged": writes.examined, "lost": writes.lost}
        details["fix"] = _KEEP_WRITES if writes.lost else NOT_SURVIVED.fix
        return NOT_SURVIVED.failed(climb.target, message, *writes.evidence.splitlines(), capacity, **details)

    def judge_restarts(self) -> Iterator[Result]:
        climb = self.climb
        for restart in self._restarts if climb.stages else ():
            stage = self._stage_of(restart)
            when = f"at {rounded(stage.rate_per_s)} a second of {climb.message}"
            result = _restarted(restart, when, climb.flow, self.subjects)
            result = replace(result, numbers={"rate_per_s": round(stage.rate_per_s, 1)})
            objective = climb.objective
            is_within_objective = objective and (
                stage.is_for_objective or stage.rate_per_s <= (objective.rate_per_s or 0)
            )
            if self._bottleneck.limit is LimitingResource.MACHINE:
                evidence = (*result.evidence, self._bottleneck.what)
                reason = None if is_within_objective else NotChecked.MACHINE
                yield replace(result, status=Status.UNKNOWN, not_checked=reason, origin=Origin.SIM, evidence=evidence)
            elif is_within_objective:
                yield replace(
                    result, severity=Severity.ERROR, message=f"{result.message} That is within its objective."
                )
            else:
                yield result

    def _stage_of(self, restart: ContainerRestart) -> Stage:
        """The lowest in which it was seen to end. A probe's kill may come after the highest."""
        by_rate = sorted(self.climb.stages, key=lambda stage: stage.rate_per_s)
        for stage in by_rate:
            if any(use.workload == restart.workload and (use.has_ended or use.oom_kills) for use in stage.containers):
                return stage
        return by_rate[-1]

    def judge_objective(self, objective: Objective) -> Result:
        climb, details = self.climb, self.details
        details["facts"] = replace(details.get("facts", NO_FACTS), measured=(climb.flow,))
        stage = next((stage for stage in reversed(climb.stages) if stage.is_for_objective), None)
        if stage is None:
            return SLOW_SERVICE.unknown(climb.target, f"The objective of {climb.flow} was not measured.", **details)
        details["numbers"] = {"rate_per_s": round(stage.rate_per_s, 1), "p99_ms": round(stage.p99_s * 1000, 1)}
        wanted_per_s = objective.rate_per_s or stage.rate_per_s
        message = f"For the objective of {climb.flow}, {stage_text(stage)}."
        asked = f"objective: {rounded(wanted_per_s)} a second, {objective_text(objective)}"
        if meets(stage, objective):
            if stage.rate_per_s < wanted_per_s or stage.acknowledged < MIN_ANSWERS:
                details["fix"] = "Raise load.max_rate_per_s in sim.toml, or set the objective's rate_per_s."
                return SLOW_SERVICE.unknown(climb.target, f"{message} That is too little load.", asked, **details)
            return SLOW_SERVICE.passed(climb.target, message, asked, **details)
        cause = bottleneck_in(stage, climb, self._restarts)
        evidence = list(filter(None, (asked, cause.what if cause else "", stage.message)))
        details["fix"] = cause.fix if cause else SLOW_SERVICE.fix
        if cause and (cause.is_of_the_rig or cause.limit is LimitingResource.REFUSALS):
            details |= {"origin": Origin.SIM, "shortage": shortage_in(stage)}
            return SLOW_SERVICE.unknown(climb.target, message, *evidence, **details)
        return SLOW_SERVICE.failed(climb.target, message, *evidence, **details)
