"""Step 6: what the flows do to each other when they get their load at the same time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.checks.climb.wording import stage_text
from sim.checks.timed import shortage_in
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Origin, Result
from sim.support.wording import listed
from sim.verdict import Status
from sim.verify.checks.contention import undecided_by
from sim.verify.checks.load.overload import NOT_SURVIVED, LoadedFlow
from sim.verify.checks.subjects import Subjects
from sim.verify.events.application_load import AfterLoad, Together

_MIN_HANG_S = 20.0
_MARGIN_S = 10.0
_KEEP_FLOWS_APART = (
    "One kind of request holds what another waits for. Never wait for a connection or a lock on an event loop or "
    "while holding another, and give slow reads a pool of their own."
)


def judge_together(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """A workload that fails gets one finding for each rule, however many flows have noticed it."""
    subjects = Subjects(inventory)
    ends = {after.flow: after for after in AfterLoad.all_in(observations)}
    reported: set[tuple[str, str, Status]] = set()
    for load in Together.all_in(observations):
        flow = LoadedFlow(load, ends.get(load.flow), subjects)
        for result in _results_of(load, flow):
            key = result.rule.name, result.subject, result.status
            if result.status is Status.PASS or result.is_undecided or key not in reported:
                reported.add(key)
                yield replace(result, evidence=(f"at the same time: {listed(load.others)}", *result.evidence))


def _results_of(load: Together, flow: LoadedFlow) -> Iterator[Result]:
    survival = _judge_survival(load, flow)
    if survival.status is not Status.PASS or not load.objective:
        yield survival
    yield from flow.judge_restarts()
    if load.objective:
        result = flow.judge_objective(load.objective)
        # It was met alone, which is all that a machine too small for all flows can show.
        yield replace(result, not_checked=NotChecked.MACHINE) if result.origin is Origin.SIM else result


def _judge_survival(load: Together, flow: LoadedFlow) -> Result:
    after, details = flow.after, flow.details | {"numbers": {}}
    if after is None:
        return NOT_SURVIVED.unknown(load.target, f"The load of {load.message} was not finished.", **details)
    (stage,) = load.stages
    sent = f"Beside the other flows, {load.message} at {stage_text(stage)}."
    if not after.is_ok:
        result = flow.not_recovered(after, sent)
        return replace(result, fix=_KEEP_FLOWS_APART) if result.status is Status.FAIL else result
    # Each has held its rate alone, so a queue that they share is empty after this time.
    allowed_s = max(_MIN_HANG_S, len(load.others) * stage.duration_s + _MARGIN_S)
    if after.has_hung and load.recovery_s > allowed_s and not after.restarts:
        message = f"After {stage.duration_s:.0f} s of all flows at once, it hung for another {load.recovery_s:.0f} s."
        delay_s = load.recovery_s - allowed_s
        if shortage := shortage_in(stage, delay_s) or shortage_in(after, delay_s):
            return NOT_SURVIVED.unknown(load.target, message, sent, shortage, **details | undecided_by(after))
        return NOT_SURVIVED.failed(load.target, message, sent, **details | {"fix": _KEEP_FLOWS_APART})
    if after.writes and not after.writes.not_checked and (missing := flow.missing_writes(after.writes, sent)):
        return missing
    return NOT_SURVIVED.passed(load.target, sent, **details)
