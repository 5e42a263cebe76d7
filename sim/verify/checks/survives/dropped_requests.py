"""Step 5: the requests that fail while pods are replaced, although the workload always had one left."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step, measured
from sim.support.wording import counted
from sim.verdict import Status
from sim.verify.checks.contention import undecided_by
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted.readiness import EARLY_TRAFFIC
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.replacements import PodReplacement, replacement_in
from sim.verify.checks.survives.requests import failed, failures_in_words, how_it_failed
from sim.verify.checks.survives.turns import Turn, all_needs, turns_in
from sim.verify.events.clients import FirstAnswer, RouteTried, ServiceRequest
from sim.verify.events.drills import DrillSubject

DROPPED = Rule(
    "requests-dropped",
    Step.SURVIVES,
    Severity.ERROR,
    "Requests fail when a pod is replaced",
    promise="No request fails when a pod is replaced",
    finds="HTTP requests failed during a rollout, drain or pod deletion, although another pod was running and the "
    "dependencies were up. It is a warning with one replica, on a port named for metrics, or if requests only "
    "timed out.",
    reason="Kubernetes sends SIGTERM while the pod is still being removed from the Service's endpoints. Users see "
    "errors on every deployment and node upgrade.",
    fix="Add a preStop sleep of about 5 s, so that traffic moves away first, and finish open requests on SIGTERM.",
)
_EARLY_TRAFFIC = measured(EARLY_TRAFFIC)
_MIN_REQUESTS = 10
_NAME_A_PATH = (
    "Have it become Ready only once that path answers, or name one that works: under urls in sim.toml, or with --url"
    " if you use --context."
)


@dataclass(frozen=True, slots=True)
class _Failures:
    """The requests that failed in one way, over all replacements of a workload."""

    requests: Sequence[ServiceRequest]
    by_drill: str
    """``rollout: 3 of 120; node drained: 1 of 80``."""
    facts: Facts


def _failures(
    replacements: Sequence[PodReplacement], select: Callable[[PodReplacement], Sequence[ServiceRequest]]
) -> _Failures | None:
    affected = [replacement for replacement in replacements if select(replacement)]
    if not affected:
        return None
    counts = (
        f"{replacement.turn.drill}: {len(select(replacement))} of {len(replacement.sent)}" for replacement in affected
    )
    return _Failures(
        requests=[request for replacement in affected for request in select(replacement)],
        by_drill="; ".join(counts),
        facts=Facts(drills=_drills(affected)),
    )


def _drills(replacements: Sequence[PodReplacement]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(replacement.turn.drill for replacement in replacements))


def judge_dropped(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    routine_turns = [turn for turn in turns_in(observations, inventory) if turn.facts.is_routine]
    needs = all_needs(observations)
    by_program = _replacements_by_program(routine_turns, needs, subjects)
    tried = RouteTried.all_in(observations)
    for workload in DrillSubject.all_in(observations):
        subject = workload.target
        replacements = by_program.get(subject, [])
        details: Details = {"place": subjects.place(subject), "fidelity": workload.fidelity}
        # Nobody is promised that a single pod always answers, and Prometheus scrapes pods past their Service.
        if workload.wanted == 1 or _only_metrics_failed(replacements, inventory):
            details["severity"] = Severity.WARNING
        if replacements:
            yield from _judge_program(subject, replacements, tried, details)
        elif subject in needs:
            yield from _without_baseline(subject, [turn for turn in routine_turns if subject in turn.hit], details)


def _without_baseline(subject: str, turns: Sequence[Turn], details: Details) -> Iterator[Result]:
    """UNKNOWN if all its paths failed just before each of these turns. On a busy machine the drill is then repeated."""
    if not turns or any(turn.requests_to(subject) for turn in turns):
        return
    last = turns[-1]
    if early := [request for request in failed(last.all_requests_to(subject)) if request.t_s < last.fault_s]:
        message = f"Not tested ({last.drill}): all its paths failed before the fault."
        yield DROPPED.unknown(subject, message, failures_in_words(early), **details | _lost_baseline(last))


def _lost_baseline(turn: Turn) -> Details:
    """For paths that answered before the drills. If contention may be why they failed, the run cannot pass."""
    return undecided_by(turn.end) if shortage_in(turn.end) else not_checked(NotChecked.NO_BASELINE)


def _judge_program(
    subject: str, replacements: Sequence[PodReplacement], tried: Sequence[RouteTried], details: Details
) -> Iterator[Result]:
    missed = _missed_beside_probes(replacements, tried)
    had_answered = any(route.is_ok for route in missed)
    for result in (*_judge_old_pods(subject, replacements, details), *_judge_new_pods(subject, replacements, details)):
        if result.status is not Status.PASS or not missed:
            yield result
        elif result.rule is DROPPED:
            message = "Only its probes' paths were tested: the others failed before the fault."
            why = _lost_baseline(replacements[-1].turn) if had_answered else not_checked(NotChecked.NO_BASELINE)
            yield DROPPED.unknown(subject, message, *map(_first_try, missed), **details | why | {"fix": _NAME_A_PATH})


def _first_try(route: RouteTried) -> str:
    return f"GET {route.path}: {'it had answered before the drills' if route.is_ok else how_it_failed(route)}"


def _missed_beside_probes(replacements: Sequence[PodReplacement], tried: Sequence[RouteTried]) -> list[RouteTried]:
    """If only probes' paths were tested: the other paths of their ports, except those that answer with a 4xx status."""
    sent = [request for replacement in replacements for request in replacement.sent]
    if not all(request.probe for request in sent):
        return []
    ports = {(request.target, request.port) for request in sent}
    others = (route for route in tried if not route.probe and (route.target, route.port) in ports)
    return [route for route in others if not HTTPStatus.BAD_REQUEST <= route.status < HTTPStatus.INTERNAL_SERVER_ERROR]


def _replacements_by_program(
    routine_turns: Sequence[Turn], needs: Mapping[str, set[str]], subjects: Subjects
) -> dict[str, list[PodReplacement]]:
    by_program: dict[str, list[PodReplacement]] = defaultdict(list)
    for turn in routine_turns:
        for subject in turn.hit:
            if subject in needs and (replacement := replacement_in(turn, subject, needs[subject], subjects)):
                by_program[subject].append(replacement)
    return by_program


def _only_metrics_failed(replacements: Sequence[PodReplacement], inventory: Inventory) -> bool:
    metrics_ports = {
        (str(service.id), port.number)
        for service in inventory.services
        for port in service.ports
        if "metrics" in port.name
    }
    failed_ports = {
        (request.target, request.port)
        for replacement in replacements
        for request in (*replacement.dropped, *replacement.unready)
    }
    return bool(failed_ports) and failed_ports <= metrics_ports


def _judge_old_pods(subject: str, replacements: Sequence[PodReplacement], details: Details) -> Iterator[Result]:
    sent = [request for replacement in replacements for request in replacement.sent]
    if dropped := _failures(replacements, lambda replacement: replacement.dropped):
        count = len(dropped.requests)
        message = f"It dropped {counted(count, 'request')} while its pods were replaced ({dropped.by_drill})."
        details = details | {"numbers": {"dropped": count, "requests": len(sent)}, "facts": dropped.facts}
        yield DROPPED.failed(subject, message, failures_in_words(dropped.requests), **details)
    elif doubtful := _failures(replacements, lambda replacement: replacement.doubtful):
        yield _doubtful(subject, doubtful, replacements, details)
    elif len(sent) >= _MIN_REQUESTS and not any(replacement.unready for replacement in replacements):
        message = f"None of {len(sent)} requests was dropped ({', '.join(_drills(replacements))})."
        paths = ", ".join(sorted({request.path for request in sent}))
        details = details | {"numbers": {"dropped": 0, "requests": len(sent)}}
        yield DROPPED.passed(subject, message, f"GET {paths}", **details)


def _doubtful(subject: str, failures: _Failures, replacements: Sequence[PodReplacement], details: Details) -> Result:
    """UNKNOWN if the machine was busy, and otherwise a warning."""
    what = f"{counted(len(failures.requests), 'request')} failed while its pods were replaced ({failures.by_drill})"
    evidence = failures_in_words(failures.requests)
    details = details | {"facts": failures.facts}
    for replacement in replacements:
        end = replacement.turn.end
        if replacement.doubtful and (shortage := shortage_in(end)):
            return DROPPED.unknown(subject, f"{what}, but {shortage}.", evidence, **details | undecided_by(end))
    return DROPPED.failed(subject, f"{what}.", evidence, **details | {"severity": Severity.WARNING})


def _judge_new_pods(subject: str, replacements: Sequence[PodReplacement], details: Details) -> Iterator[Result]:
    if unready := _failures(replacements, lambda replacement: replacement.unready):
        first = next(answer for replacement in replacements for answer in replacement.failed_first_answers)
        count = len(unready.requests)
        details = details | {"numbers": {"dropped": count}, "facts": unready.facts}
        details.setdefault("severity", Severity.ERROR)
        yield _EARLY_TRAFFIC.failed(
            subject,
            f"Its new pods are Ready before they can answer: {counted(count, 'request')} failed ({unready.by_drill}).",
            f"{first.pod} was Ready, and GET {first.path} to it failed: {how_it_failed(first)}",
            failures_in_words(unready.requests),
            **details,
        )
        return
    answers = [answer for replacement in replacements for answer in replacement.turn.of(FirstAnswer, subject)]
    if answers and all(answer.is_ok for answer in answers):
        pods = counted(len({answer.pod for answer in answers}), "pod")
        yield _EARLY_TRAFFIC.passed(subject, f"Each new pod answered as soon as it was Ready ({pods}).", **details)
