"""What the other copies may have caused or hidden, and sim therefore measures again once they are gone."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sim.history import ATTEMPT_MARK, Observation
from sim.result import Result, Step
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.starts.running import Running
from sim.verify.checks.survives.attempts import belongs_to, last_finished, without_attempts
from sim.verify.checks.survives.journeys.rules import NOT_TESTED
from sim.verify.checks.symptoms.account import judge_symptoms
from sim.verify.checks.symptoms.rules import PROBE_FAILS, REQUESTS_FAIL
from sim.verify.events import operations as ops
from sim.verify.events.drills import AttemptEnd
from sim.verify.events.event import drill_group_of


@dataclass(frozen=True, slots=True)
class Unconfirmed:
    """A turn's latest attempt, and a result that it has left open."""

    attempt: AttemptEnd
    result: Result


def unconfirmed_turns(evidence: VerifyEvidence, drill_group: int) -> Iterator[Unconfirmed]:
    """Yields the group's turns that have left a result open which no other turn has decided."""

    def open_results(observations: Sequence[Observation]) -> dict[tuple[str, str, str], Result]:
        results = judge_step(
            Step.SURVIVES, [Step.SURVIVES], replace(evidence, observations=observations), finished=False
        )
        return {result.key: result for result in results if _is_open(result)}

    own = [seen for seen in evidence.observations if drill_group_of(seen) in {0, drill_group}]
    still_open = open_results(own)
    if not still_open:
        return
    before_drills = [seen for seen in without_attempts(own, AttemptEnd.all_in(own)) if seen.op != ATTEMPT_MARK]
    open_anyway = open_results(before_drills)
    doubts = [result for key, result in still_open.items() if key not in open_anyway]
    for attempt in sorted(last_finished(own).values(), key=lambda attempt: attempt.turn) if doubts else ():
        of_turn = [replace(seen, scenario=attempt.drill) for seen in own if belongs_to(seen, attempt)]
        open_in_turn = open_results([*before_drills, *of_turn])
        hit = {seen.target for seen in of_turn if seen.op == ops.SAMPLE}
        for result in doubts:
            if result.key in open_in_turn or (attempt.drill in result.facts.drills and result.subject in hit):
                yield Unconfirmed(attempt, result)


def _is_open(result: Result) -> bool:
    """Also one that names no shortage: a baseline, a count or a worker's backlog may have run out of time."""
    lacked_a_backlog = result.rule is NOT_TESTED and bool(result.facts.drills)
    return bool(result.shortage) or lacked_a_backlog or (result.is_undecided)


def excused_workloads(history: Sequence[Observation], running: Running, results: Sequence[Result]) -> set[str]:
    """Returns the workloads whose probes or requests would be a finding, had contention not explained them."""

    def failing(observations: Sequence[Observation]) -> set[str]:
        judged = judge_symptoms(observations, running, results)
        return {result.subject for result in judged if result.rule in {PROBE_FAILS, REQUESTS_FAIL}}

    def on_a_quiet_machine(seen: Observation) -> Observation:
        return replace(seen, detail={**seen.detail, "contention": []}) if seen.op == ops.WATCH_ENDED else seen

    return failing(list(map(on_a_quiet_machine, history))) - failing(history)
