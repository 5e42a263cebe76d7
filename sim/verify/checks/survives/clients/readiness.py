"""Step 5: readiness probes that take a program out of its Services for a dependency that not all its paths need."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from http import HTTPStatus

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.support.wording import counted, listed
from sim.verify.checks.contention import undecided_by
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.checks.survives.requests import how_it_failed
from sim.verify.checks.survives.turns import Turn, turns_in
from sim.verify.events.clients import CutOffPath, ReadinessTried
from sim.verify.events.pods import PodTransition

READINESS_CASCADE = Rule(
    "readiness-cascades",
    Step.SURVIVES,
    Severity.ERROR,
    "A readiness probe takes down paths that still work",
    promise="Readiness probes leave working paths in service",
    finds="During the `outage` of a dependency no pod is Ready, so a path fails through the Service although every "
    "pod still answers it. It is a warning if the path may be a static page: you have not named it under `urls`, and "
    "it has failed with no other dependency.",
    reason="All pods ask the same dependency, so they all leave the Service together. The outage of one feature "
    "becomes an outage of the whole application.",
    fix="Let the readiness probe check only the pod itself, and what all of its paths need. Answer 503 on the paths "
    "whose dependency is down.",
)


@dataclass(frozen=True, slots=True)
class _Exposure:
    """One program during one outage."""

    turn: Turn
    tried: ReadinessTried

    @property
    def program(self) -> str:
        return self.tried.target

    @property
    def faulted(self) -> tuple[str, ...]:
        return tuple(outage.target for outage in self.turn.outages() if self.program in outage.clients)

    @property
    def has_restarted(self) -> bool:
        changes = self.turn.changes(self.program, PodTransition.RESTARTED, PodTransition.LIVENESS_KILL)
        return any(self.turn.fault_s <= change.t_s <= self.tried.t_s for change in changes)

    @property
    def cut_off(self) -> list[CutOffPath]:
        """The paths that worked before the outage, and that only the probe has taken down.

        A pod that has restarted is not Ready for that reason, which has a rule of its own.
        """
        if self.has_restarted:
            return []
        worked = {(request.port, request.path) for request in self.turn.requests_to(self.program)}
        return [path for path in self.tried.cut_off if (path.port, path.path) in worked]


def judge_readiness(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each program with a real path, and with a readiness probe that may ask a dependency."""
    subjects = Subjects(inventory)
    turns = turns_in(observations, inventory)
    by_program: dict[str, list[_Exposure]] = defaultdict(list)
    for turn in turns:
        for program in dict.fromkeys(client for outage in turn.outages() for client in outage.clients):
            for tried in turn.of(ReadinessTried, program):
                by_program[program].append(_Exposure(turn, tried))
    for exposures in by_program.values():
        if failures := [exposure for exposure in exposures if exposure.cut_off]:
            worst = max(failures, key=lambda exposure: bool(_why_real(exposure, turns, subjects)))
            yield _taken_down(worst, _why_real(worst, turns, subjects), subjects)
        else:
            yield _not_taken_down(exposures, subjects)


def _why_real(exposure: _Exposure, turns: Sequence[Turn], subjects: Subjects) -> str:
    """What shows that a path that was cut off does work for users; empty if it may be a static page."""
    if named := [path.path for path in exposure.cut_off if path.is_named]:
        return f"{named[0]} is one of your URLs"
    paths = {path.path for path in exposure.cut_off}
    return why_not_static(exposure.program, paths, exposure.faulted, turns, subjects)


def why_not_static(
    program: str, paths: Collection[str], faulted: Collection[str], turns: Sequence[Turn], subjects: Subjects
) -> str:
    """Names one of these paths that has failed with a dependency other than the ``faulted``; empty if none has."""
    for turn in turns:
        others = [outage.target for outage in turn.outages() if program in outage.clients]
        if not others or not set(others).isdisjoint(faulted):
            continue
        for request in turn.requests_to(program):
            if request.path in paths and request.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
                return f"{request.path} is no static page: it needs {subjects.names(others)}"
    return ""


def _taken_down(exposure: _Exposure, why_real: str, subjects: Subjects) -> Result:
    program, tried, turn = exposure.program, exposure.tried, exposure.turn
    names = subjects.names(exposure.faulted)
    paths = listed(dict.fromkeys(path.path for path in exposure.cut_off))
    message = f"GET {paths} failed while {names} was down, only because its readiness probe did."
    evidence = [
        f"GET {path.path}: {how_it_failed(path)} through the Service, answered by {counted(tried.pods, 'unready pod')}"
        for path in exposure.cut_off
    ]
    container = container_named(subjects.workloads[program], tried.container)
    details: Details = {
        "place": subjects.place(program, *(container.path if container else ()), "readinessProbe"),
        "facts": Facts(drills=(turn.drill,), faulted=exposure.faulted, container=tried.container),
        "fix": f"Remove {names} from what the readiness probe checks, and answer 503 only on the paths that need it.",
    }
    if tried.probe_status < HTTPStatus.BAD_REQUEST and (shortage := shortage_in(turn.end)):
        return READINESS_CASCADE.unknown(program, message, *evidence, shortage, **details | undecided_by(turn.end))
    if why_real:
        return READINESS_CASCADE.failed(program, message, *evidence, why_real, **details)
    doubt = "it may be only a static page; if your users need it, name it under urls in sim.toml"
    return READINESS_CASCADE.failed(program, message, *evidence, doubt, **details | {"severity": Severity.WARNING})


def _not_taken_down(exposures: Sequence[_Exposure], subjects: Subjects) -> Result:
    program = exposures[0].program
    details: Details = {"place": subjects.place(program)}
    for exposure in sorted(exposures, key=lambda exposure: not exposure.tried.cut_off):
        if exposure.tried.outcome is not Outcome.OK:
            message = (
                f"Its readiness probe failed without {subjects.names(exposure.faulted)}, and acts after"
                f" {exposure.tried.acts_after_s:.0f} s, but sim did not see it alone take a path down."
            )
            end = exposure.turn.end
            # Other work may have failed the path before the outage, and must not hide that it was cut off.
            if exposure.tried.cut_off and not exposure.has_restarted and (shortage := shortage_in(end)):
                return READINESS_CASCADE.unknown(program, message, shortage, **details | undecided_by(end))
            return READINESS_CASCADE.unknown(program, message, **details | not_checked(NotChecked.NO_FAULT))
    for exposure in exposures:
        if exposure.tried.needs_it and exposure.has_restarted:
            names = subjects.names(exposure.faulted)
            message = f"Its pods restarted without {names}, which hides what its readiness probe would do."
            return READINESS_CASCADE.unknown(program, message, **details | not_checked(NotChecked.REPORTED_ELSEWHERE))
    evidence = [
        f"without {subjects.names(exposure.faulted)}: "
        + ("none of the paths that sim knows worked" if exposure.tried.needs_it else "its probe was not seen to fail")
        for exposure in exposures
    ]
    return READINESS_CASCADE.passed(program, "Its readiness probe took down no working path.", *evidence, **details)
