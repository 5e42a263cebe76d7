"""Step 5: programs that go on failing although everything that they need is back."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.verify.checks.contention import shortage_in, undecided_by
from sim.verify.checks.subjects import Subjects, log_lines
from sim.verify.checks.survives.turns import Turn, all_needs, failed, how_it_failed, turns_in
from sim.verify.events import operations as ops

NO_RECONNECT = Rule(
    "does-not-reconnect",
    Step.SURVIVES,
    Severity.ERROR,
    "An application keeps failing after its server is back",
    promise="Applications recover when their servers are back",
    finds="A pod still fails 60 s after a drill on its server has ended. sim then restarts the pod, except with "
    "`--context`; if that does not help, it is a warning.",
    reason="A database restart of a few seconds becomes an outage that lasts until somebody restarts the "
    "application by hand.",
    mend="After a connection error, resolve the host again and reconnect. Or exit, so that the kubelet restarts the "
    "container.",
)
_NO_HELP = "A restart does not help, so check whether the server has lost data or accounts that it needs."


def judge_reconnects(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each program, however many drills show it."""
    subjects, turns = Subjects(inventory), turns_in(observations, inventory)
    dropped_out = {each.target for each in only(observations, ops.DROPPED_OUT)}
    for subject, needs in all_needs(observations).items():
        stuck = [(turn, each) for turn in turns for each in turn.of(ops.STUCK, subject)]
        if subject in subjects.workloads and subjects.workloads[subject].runs_to_completion:
            continue
        if not stuck:
            yield from _works_again(subject, needs, turns, subjects)
        elif subject not in dropped_out or stuck[0][1].outcome is Outcome.OK:  # else ``does-not-recover`` says it
            yield _stuck(*stuck[0], needs, [turn.drill for turn, _ in stuck[1:]], subjects)


def _stuck(turn: Turn, stuck: Observation, needs: Collection[str], again: Sequence[str], subjects: Subjects) -> Result:
    subject, seen = stuck.target, stuck.detail
    others = [each for each in turn.hit if each != subject]
    faulted = [each for each in others if each in needs] or others or turn.hit
    named = subjects.names(faulted)
    how = f"GET {seen['answer']['path']}: {how_it_failed(seen['answer'])}" if seen["answer"] else "not Ready"
    message = f"It worked before {named} was disrupted ({turn.drill}), and still failed {seen['after_s']:.0f} s"
    message += f" after {named} was back."
    evidence = [f"{how}, on {seen['pods']} of {seen['wanted']} pods{', which stayed Ready' * seen['ready']}"]
    details: Details = {"place": subjects.place(subject), "origin": Origin.IMAGES}
    details["facts"] = Facts(drills=(turn.drill,), faulted=tuple(faulted))
    if subject in turn.hit and turn.facts.stops_all_pods and turn.facts.replaces_pod and others:
        message = (
            f"It started before {named} ({turn.drill}), and still failed {seen['after_s']:.0f} s after that was up."
        )
        details["mend"] = "Have it retry its startup until its servers answer, or exit if that fails."
    if stuck.outcome is Outcome.OK:
        evidence.append("it worked again once sim had restarted those pods")
    elif stuck.outcome is Outcome.FAILED:
        evidence.append("a restart of those pods did not help")
        details |= {"severity": Severity.WARNING, "mend": _NO_HELP}
    else:
        evidence.append("sim has not restarted those pods, so they may still be failing")
        details["severity"] = Severity.ERROR if seen["answer"] and seen["answer"]["status"] else Severity.WARNING
    evidence += [f"the same after: {', '.join(dict.fromkeys(again))}"] * bool(again) + log_lines(seen)
    may_be_late = not seen["answer"] or seen["answer"]["failure"] == "timeout"
    if may_be_late and (shortage := shortage_in(turn.ended.detail)):
        undecided = undecided_by(turn.ended.detail) | {"place": details["place"]}
        return NO_RECONNECT.unknown(subject, message, *evidence, shortage, **undecided)
    return NO_RECONNECT.failed(subject, message, *evidence, **details)


def _works_again(subject: str, needs: Collection[str], turns: Sequence[Turn], subjects: Subjects) -> Iterator[Result]:
    """Only requests that failed meanwhile show that a path uses the server at all."""
    tried = [turn for turn in turns if subject not in turn.hit and any(each in needs for each in turn.hit)]
    shown = [turn for turn in tried if turn.of(ops.WORKS, subject) and failed(turn.requests_to(subject))]
    details: Details = {"place": subjects.place(subject)}
    if shown:
        named = subjects.names(each for turn in shown for each in turn.hit if each in needs)
        drills = ", ".join(dict.fromkeys(turn.drill for turn in shown))
        yield NO_RECONNECT.passed(
            subject, f"Each of its pods answered again when {named} was back ({drills}).", **details
        )
    elif away := [each for turn in tried if turn.facts.stops_all_pods for each in turn.hit if each in needs]:
        details["mend"] = "Give a path that uses its servers with --url, or under urls in sim.toml."
        message = (
            f"It is not known whether it reconnects: sim saw no request fail without {subjects.names(away)} and"
            " succeed afterwards."
        )
        yield NO_RECONNECT.unknown(subject, message, **details | {"origin": Origin.SIM, "beyond_fidelity": True})
