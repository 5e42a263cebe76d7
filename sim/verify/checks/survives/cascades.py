"""Step 5: what fails with a dependency while it is away or hangs, and liveness probes that make it worse."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from sim.facts import Facts
from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Rule, Severity, Step, measured
from sim.support.wording import counted
from sim.verify.checks.contention import shortage_in, undecided_by
from sim.verify.checks.predicted.liveness import CASCADE
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.checks.survives.turns import Change, Turn, failed, failures_in_words, turns_in
from sim.verify.events import operations as ops

BLAST_RADIUS = Rule(
    "blast-radius",
    Step.SURVIVES,
    Severity.WARNING,
    "What fails with a dependency",
    promise="What fails with each dependency was measured",
    finds="For each dependency that the `outage` or `hang` drill takes down, it lists the clients' failed requests "
    "and their unready and restarted pods. It is a measurement, and never fails.",
    reason="It shows whether the outage of one server, such as a cache, takes down Services that could work without "
    "it.",
    mend="Where a client should survive, give its calls to that server a short timeout and a fallback.",
    can_fail=False,
)
_NOT_CHECKED: Details = {"origin": Origin.SIM, "beyond_fidelity": True}
_BY_THE_KUBELET = frozenset({0, 137, 143})


@dataclass(frozen=True, slots=True)
class Impact:
    """On one program while a dependency was gone. ``unready`` and ``restarted`` count pods."""

    program: str
    sent: Sequence[Observation]
    unready: int
    restarted: int

    @property
    def is_affected(self) -> bool:
        return bool(failed(self.sent) or self.unready or self.restarted)


def blast_radius(turn: Turn, held: Observation) -> list[Impact]:
    """Of the programs that need that dependency, themselves or through others."""

    def pods(program: str, *kinds: Change) -> int:
        return len(_pods(each for each in turn.changes(program, *kinds) if each.t_s >= turn.fault_s))

    return [
        Impact(
            program,
            [each for each in turn.requests_to(program) if each.t_s <= held.t_s],
            pods(program, Change.UNREADY),
            pods(program, Change.RESTARTED, Change.LIVENESS_KILL),
        )
        for program in held.detail["clients"]
    ]


def judge_cascades(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects, turns = Subjects(inventory), turns_in(observations, inventory)
    wanted = {each.target: each.detail["wanted"] for each in only(observations, ops.SUBJECT)}
    probes: dict[tuple[str, str], list[tuple[Turn, Observation]]] = defaultdict(list)
    for turn in turns:
        for held in (one for each in turn.hit for one in turn.of(ops.HELD, each)):
            if held.detail["clients"]:
                yield _radius(turn, held, subjects)
            for program, containers in held.detail["clients"].items():
                for container in containers:
                    probes[program, container].append((turn, held))
    for (program, name), faults in probes.items():
        container = container_named(subjects.workloads[program], name)
        place = subjects.place(program, *(container.path if container else ()), "livenessProbe")
        yield _liveness(
            _Probe(program, name, wanted.get(program, 1)), faults, subjects, {"aspect": name, "place": place}
        )


def _pods(changes: Iterable[Observation]) -> set[str]:
    return {each.detail["pod"] for each in changes}


def _radius(turn: Turn, held: Observation, subjects: Subjects) -> Result:
    impacts = blast_radius(turn, held)
    affected = [each for each in impacts if each.is_affected]
    what = f"{turn.drill.capitalize()} of {held.detail['held_s']:.0f} s"
    numbers = {"affected": len(affected), "failed_requests": sum(len(failed(each.sent)) for each in impacts)}
    details: Details = {"aspect": turn.drill, "place": subjects.place(held.target), "numbers": numbers}
    if not affected and not any(each.sent for each in impacts):
        message = f"{what}: its clients stayed Ready, but sim knows no HTTP path of theirs that answered before it."
        return BLAST_RADIUS.unknown(held.target, message, **details | _NOT_CHECKED)
    names = subjects.names(each.program for each in affected)
    evidence = [f"{subjects.name(each.program)}: {_in_words(each)}" for each in impacts]
    shared = (one for each in turn.hit if each != held.target for one in turn.of(ops.HELD, each))
    if together := [one.target for one in shared if any(each.program in one.detail["clients"] for each in affected)]:
        evidence.append(f"at the same time as {subjects.names(together)}, which some of them need too")
    message = f"{what}: {names} failed with it." if affected else f"{what}: no request to its clients failed."
    return BLAST_RADIUS.passed(held.target, message, *evidence, **details)


def _in_words(impact: Impact) -> str:
    bad = failed(impact.sent)
    parts = [f"{len(bad)} of {counted(len(impact.sent), 'request')} failed"] * bool(impact.sent)
    parts += [f"({failures_in_words(bad)})"] * bool(bad)
    pods = [f"{counted(impact.unready, 'pod')} not Ready"] * bool(impact.unready)
    pods += [f"{counted(impact.restarted, 'pod')} restarted"] * bool(impact.restarted)
    return ", ".join(filter(None, (" ".join(parts), *pods))) or "it stayed Ready"


@dataclass(frozen=True, slots=True)
class _Probe:
    program: str
    container: str
    wanted: int

    def changes(self, turn: Turn, kind: Change) -> list[Observation]:
        return [each for each in turn.changes(self.program, kind) if each.detail["container"] == self.container]

    def failures(self, turn: Turn) -> list[Observation]:
        return [each for each in self.changes(turn, Change.LIVENESS_FAILED) if each.t_s >= turn.fault_s]

    def killed(self, turn: Turn, held: Observation) -> set[str]:
        """The pods whose probe began to fail during the fault. The kubelet drops events when there are many."""
        kills = self.changes(turn, Change.LIVENESS_KILL)
        failing = _pods(each for each in (*self.failures(turn), *kills) if turn.fault_s <= each.t_s <= held.t_s)
        before = _pods(each for each in self.changes(turn, Change.LIVENESS_FAILED) if each.t_s < turn.fault_s)
        return (failing - before) & _pods([*kills, *self.stops(turn)])

    def stops(self, turn: Turn) -> list[Observation]:
        """The restarts that look like the kubelet's doing."""
        return [each for each in self.changes(turn, Change.RESTARTED) if each.detail["exit_code"] in _BY_THE_KUBELET]

    def may_be_the_machine(self, turn: Turn, held: Observation) -> bool:
        """A busy machine makes probes time out too, but not those of all replicas just while one server is gone."""
        is_everywhere = len(self.killed(turn, held)) >= max(self.wanted, 2)
        only_time_outs = all(each.detail["timed_out"] for each in self.failures(turn))
        return only_time_outs and not is_everywhere and bool(shortage_in(turn.ended.detail))


def _liveness(
    probe: _Probe, faults: Sequence[tuple[Turn, Observation]], subjects: Subjects, details: Details
) -> Result:
    rule, subject = measured(CASCADE), probe.program
    fatal = [(turn, held) for turn, held in faults if probe.killed(turn, held)]
    if certain := [each for each in fatal if not probe.may_be_the_machine(*each)]:
        turn, held = certain[0]
        pods, names = len(probe.killed(turn, held)), subjects.names(each.target for one, each in certain if one is turn)
        which = (
            f"{pods} of its {probe.wanted} pods"
            if pods < probe.wanted
            else f"all its {pods} pods"
            if pods > 1
            else "its pod"
        )
        evidence = [
            f"{one.drill} of {subjects.name(each.target)} for {each.detail['held_s']:.0f} s:"
            f" {counted(len(probe.killed(one, each)), 'pod')} restarted"
            for one, each in certain
        ]
        evidence += filter(None, (each.detail["message"] for each in probe.failures(turn)[:1]))
        message = (
            f"Its liveness probe restarted {which} while {names} was {'hanging' if turn.drill == 'hang' else 'down'}."
        )
        faulted = tuple(fault.target for its_turn, fault in certain if its_turn is turn)
        facts = Facts(drills=(turn.drill,), faulted=faulted, container=probe.container)
        details = details | {"severity": Severity.ERROR, "numbers": {"restarted": pods}, "facts": facts}
        return rule.failed(subject, message, *evidence, **details)
    if fatal:
        undecided = undecided_by(fatal[0][0].ended.detail)
        message = f"Its liveness probe timed out and restarted a pod, but {undecided['shortage']}."
        return rule.unknown(subject, message, **details | undecided | {"origin": Origin.SIM})
    needed = [(held.detail["clients"][subject][probe.container], held.detail["held_s"]) for _, held in faults]
    if short := [each for each in needed if each[0] > each[1]]:
        message = f"Its liveness probe acts only after {short[0][0]:.0f} s, which is longer than sim holds a fault."
        return rule.unknown(subject, message, **details | _NOT_CHECKED)
    names, drills = (
        subjects.names(held.target for _, held in faults),
        ", ".join(dict.fromkeys(t.drill for t, _ in faults)),
    )
    if any(probe.stops(turn) or len(_pods(probe.failures(turn))) >= probe.wanted for turn, _ in faults):
        message = f"Its liveness probe failed or a container was restarted without {names}, but sim did not see both."
        return rule.unknown(subject, message, **details | _NOT_CHECKED)
    message = (
        f"Its liveness probe restarted nothing in {min(each for _, each in needed):.0f} s without {names} ({drills})."
    )
    return rule.passed(subject, message, **details)
