"""Step 5: liveness probes that restart a program because one of its dependencies is away or hangs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Severity, measured
from sim.support.wording import counted
from sim.verify.checks.contention import undecided_by
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted.liveness import CASCADE
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.checks.survives.turns import Turn
from sim.verify.events.drill_names import FREEZE, HANG
from sim.verify.events.drills import Held
from sim.verify.events.pods import STOPPED_BY_KUBELET, ContainerRestart, LivenessFailure, LivenessKill

_RULE = measured(CASCADE)


@dataclass(frozen=True, slots=True)
class _Exposure:
    """The liveness probe of one container during one outage. Its program has ``wanted`` pods."""

    program: str
    container: str
    wanted: int
    turn: Turn
    outage: Held

    @property
    def acts_after_s(self) -> float:
        return self.outage.clients[self.program][self.container]

    @property
    def was_too_short(self) -> bool:
        """Whether the probe has neither had the time to act, nor been seen to succeed."""
        kept_passing = self.container in self.outage.kept_passing.get(self.program, ())
        return self.acts_after_s > self.outage.held_s and not kept_passing

    def failures(self) -> list[LivenessFailure]:
        """The probe's failures since the fault began."""
        return [failure for failure in self._all_failures() if failure.t_s >= self.turn.fault_s]

    def stopped_pods(self) -> set[str]:
        """The pods with a restart that looks like the kubelet's doing."""
        return {
            restart.pod
            for restart in self.turn.of(ContainerRestart, self.program)
            if restart.container == self.container and restart.exit_code in STOPPED_BY_KUBELET
        }

    def killed_pods(self) -> set[str]:
        """The restarted pods whose probe began to fail during the outage.

        The kubelet drops events when there are many, so a kill counts as a failure, and a restart as a kill.
        """
        fault_s = self.turn.fault_s
        kills = [kill for kill in self.turn.of(LivenessKill, self.program) if kill.container == self.container]
        failing = {event.pod for event in (*self.failures(), *kills) if fault_s <= event.t_s <= self.outage.t_s}
        failing_before = {failure.pod for failure in self._all_failures() if failure.t_s < fault_s}
        restarted = {kill.pod for kill in kills} | self.stopped_pods()
        return (failing - failing_before) & restarted

    def may_be_the_machine(self) -> bool:
        """Whether contention explains the kills: it makes probes time out, but not on all replicas in one outage."""
        is_everywhere = len(self.killed_pods()) >= max(self.wanted, 2)
        only_timeouts = all(failure.timed_out for failure in self.failures())
        return only_timeouts and not is_everywhere and bool(shortage_in(self.turn.end))

    def has_half_the_signs(self) -> bool:
        """Whether a container was restarted, or the probe failed on every pod."""
        was_killed = any(kill.container == self.container for kill in self.turn.of(LivenessKill, self.program))
        return (
            was_killed or bool(self.stopped_pods()) or len({failure.pod for failure in self.failures()}) >= self.wanted
        )

    def _all_failures(self) -> list[LivenessFailure]:
        failures = self.turn.of(LivenessFailure, self.program)
        return [failure for failure in failures if failure.container == self.container]


def judge_liveness(turns: Sequence[Turn], wanted: Mapping[str, int], subjects: Subjects) -> Iterator[Result]:
    """One result for each container with a liveness probe. ``wanted``: the number of each workload's pods."""
    by_probe: dict[tuple[str, str], list[_Exposure]] = defaultdict(list)
    for turn in turns:
        for exposure in _exposures_in(turn, wanted):
            by_probe[exposure.program, exposure.container].append(exposure)
    for (program, name), exposures in by_probe.items():
        container = container_named(subjects.workloads[program], name)
        path = container.path if container else ()
        details: Details = {"aspect": name, "place": subjects.place(program, *path, "livenessProbe")}
        yield _judge_probe(program, exposures, details, subjects)


def _exposures_in(turn: Turn, wanted: Mapping[str, int]) -> Iterator[_Exposure]:
    for outage in turn.outages():
        for program, containers in outage.clients.items():
            for container in containers:
                yield _Exposure(program, container, wanted.get(program, 1), turn, outage)


def _judge_probe(program: str, exposures: Sequence[_Exposure], details: Details, subjects: Subjects) -> Result:
    fatal = [exposure for exposure in exposures if exposure.killed_pods()]
    if certain := [exposure for exposure in fatal if not exposure.may_be_the_machine()]:
        return _restarted(certain, details, subjects)
    if fatal:
        undecided = undecided_by(fatal[0].turn.end)
        message = f"Its liveness probe timed out and restarted a pod, but {undecided['shortage']}."
        return _RULE.unknown(program, message, **details | undecided | {"origin": Origin.SIM})
    return _judge_not_restarted(program, exposures, details, subjects)


def _restarted(exposures: Sequence[_Exposure], details: Details, subjects: Subjects) -> Result:
    """The finding, which tells of the first turn and lists all."""
    first = exposures[0]
    killed = len(first.killed_pods())
    faulted = tuple(exposure.outage.target for exposure in exposures if exposure.turn is first.turn)
    state = "hanging" if first.turn.drill in {HANG, FREEZE} else "down"
    which = _which_pods(killed, first.wanted)
    evidence = [
        f"{exposure.turn.drill} of {subjects.name(exposure.outage.target)} for {exposure.outage.held_s:.0f} s:"
        f" {counted(len(exposure.killed_pods()), 'pod')} restarted"
        for exposure in exposures
    ]
    failures = first.failures()
    if failures and failures[0].message:
        evidence.append(failures[0].message)
    facts = Facts(drills=(first.turn.drill,), faulted=faulted, container=first.container)
    details = details | {"severity": Severity.ERROR, "numbers": {"restarted": killed}, "facts": facts}
    # With --against, a probe that restarts the pods for one more dependency is worse.
    details["extent"] = {exposure.outage.target: 1.0 for exposure in exposures}
    message = f"Its liveness probe restarted {which} while {subjects.names(faulted)} was {state}."
    return _RULE.failed(first.program, message, *evidence, **details)


def _which_pods(killed: int, wanted: int) -> str:
    if killed < wanted:
        return f"{killed} of its {wanted} pods"
    return f"all its {killed} pods" if killed > 1 else "its pod"


def _judge_not_restarted(program: str, exposures: Sequence[_Exposure], details: Details, subjects: Subjects) -> Result:
    if too_short := [exposure for exposure in exposures if exposure.was_too_short]:
        acts_after_s = too_short[0].acts_after_s
        message = f"Its liveness probe acts only after {acts_after_s:.0f} s, which is longer than sim holds a fault."
        return _RULE.unknown(program, message, **details | not_checked(NotChecked.TOO_LONG))
    names = subjects.names(exposure.outage.target for exposure in exposures)
    if any(exposure.has_half_the_signs() for exposure in exposures):
        message = f"Its liveness probe failed or a container was restarted without {names}, but sim did not see both."
        return _RULE.unknown(program, message, **details | not_checked(NotChecked.NO_FAULT))
    shortest_s = min(exposure.outage.held_s for exposure in exposures)
    drills = ", ".join(dict.fromkeys(exposure.turn.drill for exposure in exposures))
    message = f"Its liveness probe restarted nothing in {shortest_s:.0f} s without {names} ({drills})."
    return _RULE.passed(program, message, **details)
