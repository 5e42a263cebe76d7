"""Step 5: applications that serve without a dependency, and cannot start without it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.support.wording import listed
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, last_error_line
from sim.verify.checks.survives.clients.readiness import why_not_static
from sim.verify.checks.survives.turns import Turn, turns_in
from sim.verify.events.drills import Healing
from sim.verify.events.pairs import StartedWithout

CANNOT_START = Rule(
    "cannot-start-without",
    Step.SURVIVES,
    Severity.ERROR,
    "An application serves without a dependency, but cannot start without it",
    promise="Applications start without the dependencies that they serve without",
    finds="In the drill `outage+delete`, a request or a journey works without a dependency, and a new pod becomes "
    "Ready only once that is back. The pod gets 45 s more than it usually needs, or 15 s without a journey or "
    "a URL of yours. It is a warning if what works may be a static page.",
    reason="During the outage of a minor store, each eviction, rollout or crash costs a pod that does not return. The "
    "outage of one feature becomes an outage of the whole application.",
    fix="Connect to that dependency at its first use, or in the background. Let no init container, startup probe or "
    "readiness probe wait for it.",
)


def judge_starts_without(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each application and dependency. Of several drills, one that fails counts."""
    starts = StartedWithout.all_in(observations)
    if not starts:
        return
    subjects, turns = Subjects(inventory), turns_in(observations, inventory)
    by_pair: dict[tuple[str, tuple[str, ...]], list[StartedWithout]] = defaultdict(list)
    for start in starts:
        by_pair[start.target, start.dependencies].append(start)
    for alike in by_pair.values():
        worst = min(alike, key=lambda start: (start.outcome is not Outcome.FAILED, not start.is_ok))
        yield _judge(worst, turns, subjects)


def _judge(start: StartedWithout, turns: Sequence[Turn], subjects: Subjects) -> Result:
    subject, names = start.target, subjects.names(start.dependencies)
    details: Details = {
        "aspect": names,
        "place": subjects.place(subject),
        "facts": Facts(drills=(start.part,), faulted=start.dependencies),
    }
    if start.is_ok:
        return CANNOT_START.passed(subject, f"A new pod became Ready without {names}.", **details)
    evidence = [*filter(None, [start.message]), *last_error_line(start.log)]
    if start.outcome is Outcome.INDETERMINATE:
        message = f"Its new pod needs longer to start than sim keeps {names} away."
        return CANNOT_START.unknown(subject, message, *evidence, **details | not_checked(NotChecked.TOO_LONG))
    if not _has_recovered(start, turns):
        message = f"Its new pod was not Ready without {names}, but not with it either."
        return CANNOT_START.unknown(subject, message, *evidence, **details | not_checked(NotChecked.REPORTED_ELSEWHERE))
    working = listed(str(flow) for flow in start.flows if flow.works)
    message = f"It served {working} without {names}, but a new pod became Ready only once that was back."
    evidence.insert(0, f"not Ready {start.waited_s:.0f} s after its start")
    details["origin"] = Origin.IMAGES
    if why := _why_it_matters(start, turns, subjects):
        return CANNOT_START.failed(subject, message, *evidence, why, **details)
    doubt = "what worked may be only a static page; a journey would show whether your users need it"
    return CANNOT_START.failed(subject, message, *evidence, doubt, **details | {"severity": Severity.WARNING})


def _has_recovered(start: StartedWithout, turns: Sequence[Turn]) -> bool:
    own = (turn for turn in turns if turn.end.track == start.track and turn.fault_s <= start.t_s <= turn.end.t_s)
    return any(healing.is_ok for turn in own for healing in turn.of(Healing, start.target))


def _why_it_matters(start: StartedWithout, turns: Sequence[Turn], subjects: Subjects) -> str:
    """What shows that users get something from it without that dependency; empty if nothing does."""
    working = [flow for flow in start.flows if flow.works]
    if journeys := [flow for flow in working if flow.journey]:
        return f"it acknowledged the writes of {journeys[0]} meanwhile"
    if len(working) == len(start.flows) and any(flow.is_named for flow in working):
        return "all of your URLs that lead to it worked meanwhile"
    return why_not_static(start.target, {flow.path for flow in working}, start.dependencies, turns, subjects)
