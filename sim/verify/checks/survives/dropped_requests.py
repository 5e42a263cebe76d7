"""Step 5: the requests that fail while pods are replaced, although the workload always had one left."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from statistics import median

from sim.facts import Facts
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Rule, Severity, Step, measured
from sim.support.wording import counted
from sim.verdict import Fidelity
from sim.verify.checks.contention import shortage_in, undecided_by
from sim.verify.checks.predicted.readiness import EARLY_TRAFFIC
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.turns import Change, Turn, all_needs, failed, failures_in_words, how_it_failed, turns_in
from sim.verify.events import operations as ops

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
    mend="Add a preStop sleep of about 5 s, so that traffic moves away first, and finish open requests on SIGTERM.",
)
_ROUTED_S = 2.0
"""Every cluster may send requests to a pod for this long after it has begun to end. Longer is the machine's delay."""
_FEWEST = 10
_OF_CONNECTIONS = frozenset({"cut", "refused"})


@dataclass(frozen=True, slots=True)
class _Replacement:
    """Of one workload's pods in one turn. ``early``: the failures of new pods that were Ready.

    The failed requests are ``dropped`` by an old pod, ``unready`` at a new one, or ``doubtful``.
    """

    turn: Turn
    sent: Sequence[Observation]
    dropped: Sequence[Observation]
    unready: Sequence[Observation]
    doubtful: Sequence[Observation]
    early: Sequence[Observation]


def judge_dropped(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects, needs = Subjects(inventory), all_needs(observations)
    found: dict[str, list[_Replacement]] = defaultdict(list)
    for turn in (each for each in turns_in(observations, inventory) if each.facts.is_routine):
        for subject in (each for each in turn.hit if each in needs and turn.requests_to(each)):
            if not _is_its_own_doing(turn, subject, needs[subject], subjects):
                continue
            if not turn.changes(subject, Change.UNREADY):
                found[subject].append(_replacement(turn, subject, has_policies=any(inventory.of("NetworkPolicy"))))
            elif cut := _cut_by_ending_pods(turn, subject):
                found[subject].append(_Replacement(turn, turn.requests_to(subject), cut, (), (), ()))
    scraped = {(str(each.id), one.number) for each in inventory.services for one in each.ports if "metrics" in one.name}
    for before in (each for each in only(observations, ops.SUBJECT) if each.target in found):
        details: Details = {"place": subjects.place(before.target), "fidelity": Fidelity(before.detail["fidelity"])}
        lost = (one for each in found[before.target] for one in (*each.dropped, *each.unready))
        ports = {(each.target, each.detail["port"]) for each in lost}
        # Nobody is promised that a single pod always answers, and Prometheus scrapes pods past their Service.
        if before.detail["wanted"] == 1 or (ports and ports <= scraped):
            details["severity"] = Severity.WARNING
        yield from _dropped(before.target, found[before.target], details)
        yield from _early_traffic(before.target, found[before.target], details)


def _had_a_pod_left(turn: Turn, subject: str) -> bool:
    samples = turn.of(ops.SAMPLE, subject)
    return bool(samples) and all(each.detail["left"] for each in samples)


def _is_its_own_doing(turn: Turn, subject: str, needs: Collection[str], subjects: Subjects) -> bool:
    """Downtime, its own or that of something that it needs, has other rules."""
    others = (each for each in turn.hit if each != subject and each in needs)
    by_pod = {str(one.id) for each in subjects.inventory.services if each.selects_one_pod for one in each.workloads}
    if any(each in subjects.servers or each in by_pod or not _had_a_pod_left(turn, each) for each in others):
        return False
    return _had_a_pod_left(turn, subject) and not turn.changes(subject, Change.RESTARTED)


def _replacement(turn: Turn, subject: str, *, has_policies: bool) -> _Replacement:
    sent, is_contended = turn.requests_to(subject), bool(shortage_in(turn.ended.detail))
    asked = {(each.detail["port"], each.detail["path"]) for each in sent}
    ends_s = _ends_s(turn, subject)
    # An error status may be passed on from another program, which need not be named in the manifests.
    is_alone = not any(_loses_connections(turn, each) for each in turn.hit if each != subject)
    may_be_blocked = is_contended and has_policies  # the policies of its servers admit a new pod only after a while
    early = [
        each
        for each in failed(turn.of(ops.FIRST_ANSWER, subject))
        if (each.detail["port"], each.detail["path"]) in asked
        if each.detail["failure"] == "refused" or (is_alone and not each.detail["failure"] and not may_be_blocked)
    ]
    as_new_pods = {how_it_failed(each.detail) for each in early}
    dropped, unready, doubtful = [], [], []
    for request in failed(sent):
        failure = request.detail["failure"]
        in_time = _fell_on_an_end(request, ends_s, sent)
        if how_it_failed(request.detail) in as_new_pods:
            unready.append(request)
        elif not failure and (request.detail["probe"] or not is_alone):
            continue  # a pod that stops may fail its readiness probe on purpose
        elif (failure in _OF_CONNECTIONS and in_time) or (not is_contended and failure != "timeout" and ends_s):
            dropped.append(request)
        else:
            doubtful.append(request)
    return _Replacement(turn, sent, dropped, unready, doubtful, early)


def _cut_by_ending_pods(turn: Turn, subject: str) -> list[Observation]:
    """All that counts in a turn in which a pod was unready: that explains a refusal or a timeout, but no cut."""
    sent, ends_s = turn.requests_to(subject), _ends_s(turn, subject)
    return [each for each in failed(sent) if each.detail["failure"] == "cut" and _fell_on_an_end(each, ends_s, sent)]


def _ends_s(turn: Turn, subject: str) -> list[float]:
    """After a preStop pause, what fails as the second pod ends may have been routed to the first, and much too late."""
    ends = turn.changes(subject, Change.ENDING)
    return [each.t_s for each in ends if each is ends[0] or not each.detail["pre_stop"]]


def _fell_on_an_end(request: Observation, ends_s: Sequence[float], sent: Sequence[Observation]) -> bool:
    """The watch may report a pod's end a moment after its requests have failed."""
    first_s, last_s = request.t_s - _ROUTED_S, request.t_s + request.detail["latency_s"] + _ROUTED_S
    return any(first_s <= end_s <= last_s for end_s in ends_s) and not _was_stalled(request, sent)


def _was_stalled(request: Observation, sent: Sequence[Observation]) -> bool:
    """A pod without CPU may not get to a request before its preStop pause is over."""
    alike = (each for each in sent if each.outcome is Outcome.OK and each.detail["path"] == request.detail["path"])
    usual_s: float = median([each.detail["latency_s"] for each in alike] or [0.0])
    return bool(request.detail["latency_s"] > usual_s + _ROUTED_S)


def _loses_connections(turn: Turn, subject: str) -> bool:
    return any(each.detail["failure"] for each in turn.requests_to(subject)) or not _had_a_pod_left(turn, subject)


def _facts_of(replacements: Iterable[_Replacement]) -> Facts:
    return Facts(drills=tuple(dict.fromkeys(replacement.turn.drill for replacement in replacements)))


def _in_numbers(found: Sequence[tuple[_Replacement, Sequence[Observation]]]) -> str:
    return "; ".join(f"{each.turn.drill}: {len(some)} of {len(each.sent)}" for each, some in found if some)


def _dropped(subject: str, replacements: Sequence[_Replacement], details: Details) -> Iterator[Result]:
    sent = sum(len(each.sent) for each in replacements)
    dropped = [one for each in replacements for one in each.dropped]
    doubtful = [one for each in replacements for one in each.doubtful]
    if dropped:
        numbers = _in_numbers([(each, each.dropped) for each in replacements])
        message = f"It dropped {counted(len(dropped), 'request')} while its pods were replaced ({numbers})."
        counts: Details = {"numbers": {"dropped": len(dropped), "requests": sent}}
        counts["facts"] = _facts_of(replacement for replacement in replacements if replacement.dropped)
        yield DROPPED.failed(subject, message, failures_in_words(dropped), **details | counts)
    elif doubtful:
        message = f"{counted(len(doubtful), 'request')} failed while its pods were replaced"
        message += f" ({_in_numbers([(each, each.doubtful) for each in replacements])})"
        details = details | {"facts": _facts_of(replacement for replacement in replacements if replacement.doubtful)}
        ends = (replacement.turn.ended.detail for replacement in replacements if replacement.doubtful)
        if contended := next(filter(shortage_in, ends), None):
            message = f"{message}, but {shortage_in(contended)}."
            yield DROPPED.unknown(subject, message, failures_in_words(doubtful), **details | undecided_by(contended))
        else:
            yield DROPPED.failed(
                subject, f"{message}.", failures_in_words(doubtful), **details | {"severity": Severity.WARNING}
            )
    elif sent >= _FEWEST and not any(each.unready for each in replacements):
        drills = ", ".join(dict.fromkeys(each.turn.drill for each in replacements))
        paths = ", ".join(sorted({one.detail["path"] for each in replacements for one in each.sent}))
        counts = {"numbers": {"dropped": 0, "requests": sent}}
        yield DROPPED.passed(
            subject, f"None of {sent} requests was dropped ({drills}).", f"GET {paths}", **details | counts
        )


def _early_traffic(subject: str, replacements: Sequence[_Replacement], details: Details) -> Iterator[Result]:
    rule, unready = measured(EARLY_TRAFFIC), [one for each in replacements for one in each.unready]
    greeted = [one for each in replacements for one in each.turn.of(ops.FIRST_ANSWER, subject)]
    if unready:
        first = next(one for each in replacements for one in each.early).detail
        numbers = _in_numbers([(each, each.unready) for each in replacements])
        details = details | {"facts": _facts_of(replacement for replacement in replacements if replacement.unready)}
        yield rule.failed(
            subject,
            f"Its new pods are Ready before they can answer: {counted(len(unready), 'request')} failed ({numbers}).",
            f"{first['pod']} was Ready, and GET {first['path']} to it failed: {how_it_failed(first)}",
            failures_in_words(unready),
            **{"severity": Severity.ERROR, "numbers": {"dropped": len(unready)}} | details,
        )
    elif greeted and all(each.outcome is Outcome.OK for each in greeted):
        pods = counted(len({each.detail["pod"] for each in greeted}), "pod")
        yield rule.passed(subject, f"Each new pod answered as soon as it was Ready ({pods}).", **details)
