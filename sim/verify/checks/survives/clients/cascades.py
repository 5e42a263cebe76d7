"""Step 5: what fails with a dependency while it is away or hangs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.support.wording import counted, listed
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.clients.liveness import judge_liveness
from sim.verify.checks.survives.requests import failed, failures_in_words
from sim.verify.checks.survives.turns import Turn, turns_in
from sim.verify.events.clients import ServiceRequest
from sim.verify.events.drills import DrillSubject, Held
from sim.verify.events.pods import PodTransition

BLAST_RADIUS = Rule(
    "blast-radius",
    Step.SURVIVES,
    Severity.WARNING,
    "What fails with a dependency",
    promise="What fails with each dependency was measured",
    finds="For each dependency that the `outage` or `hang` drill takes down, it lists the clients' failed GET "
    "requests and their unready and restarted pods. It is a measurement, and never fails. It says nothing of other "
    "methods and paths.",
    reason="It shows whether the outage of one server, such as a cache, takes down Services that could work without "
    "it.",
    fix="Where a client should survive, give its calls to that server a short timeout and a fallback.",
    can_fail=False,
)


@dataclass(frozen=True, slots=True)
class Impact:
    """What happened to one program while a dependency was gone. ``unready`` and ``restarted`` count pods."""

    program: str
    sent: Sequence[ServiceRequest]
    unready: int
    restarted: int

    @property
    def is_affected(self) -> bool:
        return bool(failed(self.sent) or self.unready or self.restarted)


def judge_cascades(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    turns = turns_in(observations, inventory)
    for turn in turns:
        for outage in turn.outages():
            if outage.clients:
                yield _judge_outage(turn, outage, subjects)
    wanted = {workload.target: workload.wanted for workload in DrillSubject.all_in(observations)}
    yield from judge_liveness(turns, wanted, subjects)


def blast_radius(turn: Turn, outage: Held) -> list[Impact]:
    """The impact on each program that needs that dependency, itself or through others."""

    def count_pods(program: str, *kinds: PodTransition) -> int:
        return len({change.pod for change in turn.changes(program, *kinds) if change.t_s >= turn.fault_s})

    return [
        Impact(
            program,
            sent=[request for request in turn.requests_to(program) if request.t_s <= outage.t_s],
            unready=count_pods(program, PodTransition.UNREADY),
            restarted=count_pods(program, PodTransition.RESTARTED, PodTransition.LIVENESS_KILL),
        )
        for program in outage.clients
    ]


def _judge_outage(turn: Turn, outage: Held, subjects: Subjects) -> Result:
    subject = outage.target
    impacts = blast_radius(turn, outage)
    affected = [impact.program for impact in impacts if impact.is_affected]
    what = f"{turn.drill.capitalize()} of {outage.held_s:.0f} s"
    numbers = {"affected": len(affected), "failed_requests": sum(len(failed(impact.sent)) for impact in impacts)}
    details: Details = {"aspect": turn.drill, "place": subjects.place(subject), "numbers": numbers}
    if not affected and not any(impact.sent for impact in impacts):
        message = f"{what}: its clients stayed Ready, but sim knows no HTTP path of theirs that answered before it."
        return BLAST_RADIUS.unknown(subject, message, **details | not_checked(NotChecked.NO_BASELINE))
    evidence = [f"{subjects.name(impact.program)}: {_describe_impact(impact)}" for impact in impacts]
    if together := other_dependencies_down(turn, outage, affected):
        evidence.append(f"at the same time as {subjects.names(together)}, which some of them need too")
    paths = listed(request.path for impact in impacts for request in impact.sent)
    effect = f"{subjects.names(affected)} failed with it" if affected else f"its clients still answered GET {paths}"
    return BLAST_RADIUS.passed(subject, f"{what}: {effect}.", *evidence, **details)


def other_dependencies_down(turn: Turn, outage: Held, programs: Sequence[str]) -> list[str]:
    """The other dependencies that were down in that turn, and that one of these programs needs."""
    return [
        concurrent.target
        for concurrent in turn.outages()
        if concurrent.target != outage.target and any(program in concurrent.clients for program in programs)
    ]


def _describe_impact(impact: Impact) -> str:
    parts = []
    if impact.sent:
        failures = failed(impact.sent)
        requests = f"{len(failures)} of {counted(len(impact.sent), 'GET request')} failed"
        parts.append(f"{requests} ({failures_in_words(failures)})" if failures else requests)
    if impact.unready:
        parts.append(f"{counted(impact.unready, 'pod')} not Ready")
    if impact.restarted:
        parts.append(f"{counted(impact.restarted, 'pod')} restarted")
    return ", ".join(parts) or "it stayed Ready, and got no GET request"
