"""Judges a live step from its history alone: after it has run, and again for ``sim judge``."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial

from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import LIVE_STEPS, Result, Step
from sim.topology.model import Topology
from sim.verdict import Status
from sim.verify.checks.coverage import coverage_of, no_evidence_result
from sim.verify.checks.doubts.on_own_cluster import failed_on_guesses
from sim.verify.checks.fast import judge_fast
from sim.verify.checks.isolated.buckets import judge_buckets
from sim.verify.checks.isolated.connections import judge_isolated
from sim.verify.checks.isolated.host_names import judge_needs
from sim.verify.checks.left_out import left_out
from sim.verify.checks.load.drills_at_rate import judge_drills_at_rate
from sim.verify.checks.load.growth import judge_growth
from sim.verify.checks.load.overload import judge_overload
from sim.verify.checks.load.together import judge_together
from sim.verify.checks.operated import with_operators_advice
from sim.verify.checks.outcome import counted_status, is_measurement
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.checks.starts.running import Running
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.checks.supplied import about_applications
from sim.verify.checks.survives.attempts import all_attempt_observations, finished_attempts, judge_all_attempts
from sim.verify.checks.survives.clients.cascades import judge_cascades
from sim.verify.checks.survives.clients.collateral import judge_collateral
from sim.verify.checks.survives.clients.cut_connections import judge_cuts
from sim.verify.checks.survives.clients.logins import judge_logins
from sim.verify.checks.survives.clients.readiness import judge_readiness
from sim.verify.checks.survives.clients.reconnects import judge_reconnects
from sim.verify.checks.survives.clients.retries import judge_retries
from sim.verify.checks.survives.clients.starts_without import judge_starts_without
from sim.verify.checks.survives.cold_start import judge_cold_start
from sim.verify.checks.survives.copies import join_copies
from sim.verify.checks.survives.cron_jobs import judge_cron_jobs
from sim.verify.checks.survives.data.contents import ranked_by_contents
from sim.verify.checks.survives.data.failover import judge_failover
from sim.verify.checks.survives.data.files import judge_files
from sim.verify.checks.survives.data.memory import judge_memory
from sim.verify.checks.survives.data.open_servers import judge_open_servers
from sim.verify.checks.survives.data.partition import judge_partition
from sim.verify.checks.survives.data.power_loss import judge_power_loss
from sim.verify.checks.survives.data.queues import judge_queues
from sim.verify.checks.survives.data.replica_writes import judge_replica_writes
from sim.verify.checks.survives.dropped_requests import judge_dropped
from sim.verify.checks.survives.full_stop import judge_full_stop
from sim.verify.checks.survives.hangs import judge_hangs
from sim.verify.checks.survives.journeys.half_done import judge_half_done
from sim.verify.checks.survives.journeys.judge import has_only_tried_journeys, judge_journeys, judge_trials
from sim.verify.checks.survives.journeys.sole_stores import with_sole_stores
from sim.verify.checks.survives.left_turns import judge_left_turns
from sim.verify.checks.survives.same_shape import judge_with_same_shapes
from sim.verify.checks.survives.sigterm import judge_stopping
from sim.verify.checks.survives.upgrade.judge import judge_upgrade
from sim.verify.checks.survives.upgrade.rollback import as_rollback, judge_rollback
from sim.verify.checks.survives.upgrade.side_effects import judge_costs
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.checks.symptoms.account import judge_symptoms
from sim.verify.checks.symptoms.after_upgrade import judge_after_upgrade
from sim.verify.checks.symptoms.refused_clients import judge_refused_clients
from sim.verify.checks.symptoms.routes import judge_routes
from sim.verify.events import operations as ops
from sim.verify.events.drills import DrillsPlanned
from sim.verify.events.isolation import Parts
from sim.verify.events.start import LeftOut, Start
from sim.verify.events.symptoms import WatchEnded

DRILL_CHECKS: Sequence[Callable[[Sequence[Observation], Inventory], Iterable[Result]]] = (
    judge_survives,
    judge_files,
    judge_dropped,
    judge_stopping,
    judge_reconnects,
    judge_cuts,
    judge_cascades,
    judge_readiness,
    judge_collateral,
    judge_hangs,
    judge_starts_without,
    judge_retries,
    judge_cold_start,
    judge_failover,
    judge_full_stop,
    judge_partition,
    judge_queues,
    judge_replica_writes,
    judge_power_loss,
    judge_memory,
)
"""The checks of step 5. Each gets what all drills have recorded, and how the workloads started."""


@dataclass(frozen=True, slots=True)
class VerifyEvidence:
    """All that the checks read: the history of the live steps, and what was deployed."""

    observations: Sequence[Observation]
    inventory: Inventory
    topology: Topology | None
    aside: Sequence[Observation] = ()
    """What further copies have recorded apart from their drills. Only the account of symptoms reads it."""

    @classmethod
    def from_history(
        cls, history: Iterable[Observation], inventory: Inventory, topology: Topology | None
    ) -> VerifyEvidence:
        joined, aside = join_copies(tuple(history))
        return cls(joined, inventory, topology, aside)

    @property
    def history(self) -> Sequence[Observation]:
        """All that any copy has recorded."""
        return (*self.observations, *self.aside)

    def of(self, step: Step) -> list[Observation]:
        return self.of_part(step.value)

    def of_part(self, part: str) -> list[Observation]:
        return [observation for observation in self.observations if observation.scenario == part]


def judge_step(step: Step, steps: Sequence[Step], evidence: VerifyEvidence, *, finished: bool) -> list[Result]:
    """Returns the results of one of the run's ``steps``: of its checks, and of the routes and symptoms that it reports.

    A step that has not ``finished`` already has an UNKNOWN that says so, and gets no second one without a subject.
    """
    results = _results_of_checks(step, steps, evidence, finished=finished)
    general = _routes_and_symptoms(step, steps, evidence, results)
    if not general:
        return results
    # That nothing went wrong is no evidence for a step whose checks have none.
    has_verdict = any(result.status is not Status.UNKNOWN or is_measurement(result) for result in results)
    for result in about_applications(general, evidence.observations, evidence.inventory):
        in_this_step = replace(result, rule=replace(result.rule, step=step))
        if has_verdict or counted_status(in_this_step, strict=False) is not Status.PASS:
            results.append(in_this_step)
        elif in_this_step.status is Status.FAIL:  # as a warning, it would let the step pass
            results.append(replace(in_this_step, status=Status.UNKNOWN, not_checked=NotChecked.REPORTED_ELSEWHERE))
    return results


def _routes_and_symptoms(
    step: Step, steps: Sequence[Step], evidence: VerifyEvidence, step_results: Sequence[Result]
) -> list[Result]:
    """The results of the routes and the symptoms, if this step reports them. No step of an earlier release does."""
    routes = only(evidence.of(step), ops.ROUTE_CHECKED)
    reporting_step = {end.part: end.step for end in WatchEnded.all_in(evidence.observations)}
    if not routes and step.number not in reporting_step.values():
        return []
    observations = [
        observation for observation in evidence.observations if observation.scenario not in ops.OF_OLD_CLUSTER
    ]
    running = Running(observations, evidence.inventory)
    results = list(judge_routes(routes, running))
    if not reporting_step:
        return results
    # A symptom needs no result of its own if a finding of any step explains it.
    explanations = [*step_results, *results]
    for other_step in set(steps) - {step}:
        explanations += _results_of_checks(other_step, steps, evidence, finished=False)
    symptoms = list(judge_symptoms([*observations, *evidence.aside], running, explanations))
    if reporting_step.get(ops.SYMPTOMS) == step.number:
        results += symptoms
        results += judge_refused_clients(observations, running.subjects, [*explanations, *symptoms])
    if reporting_step.get(ops.UPGRADE) == step.number:
        results += judge_after_upgrade(evidence.of_part(ops.UPGRADE), running, [*explanations, *symptoms])
    if reporting_step.get(ops.ROLLBACK) == step.number:
        known = [*explanations, *symptoms, *results]
        results += as_rollback(judge_after_upgrade(evidence.of_part(ops.ROLLBACK), running, known))
    return results


def _results_of_checks(step: Step, steps: Sequence[Step], evidence: VerifyEvidence, *, finished: bool) -> list[Result]:
    """The results of the step's checks, of what it has skipped, and an UNKNOWN if it has shown nothing."""
    if step not in LIVE_STEPS:
        return []
    if not finished and not _has_begun(step, evidence):
        return []
    omissions = LeftOut.all_in(evidence.of(step))
    skipped = [left_out(step, omission.what, omission.why, on_purpose=omission.is_ok) for omission in omissions]
    judged = about_applications(_JUDGES[step](evidence), evidence.observations, evidence.inventory)
    judged = with_operators_advice(judged, evidence.inventory)
    if not finished:
        specific = [result for result in judged if result.subject or result.status is not Status.UNKNOWN]
        return [*skipped, *specific]
    results = [*skipped, *judged]
    why = _why_no_evidence(step, steps, evidence, results)
    if why:
        results.append(no_evidence_result(step, why))
    if step is step_of_costs(steps):  # they are no evidence for that step's own question
        costs = judge_costs(evidence.of_part(ops.COSTS), Subjects(evidence.inventory))
        results += (replace(cost, rule=replace(cost.rule, step=step)) for cost in costs)
    return results


def step_of_costs(steps: Sequence[Step]) -> Step | None:
    """The step that reports what the new version of ``--against`` costs."""
    return next((step for step in (Step.SURVIVES, Step.FAST) if step in steps), None)


def _has_begun(step: Step, evidence: VerifyEvidence) -> bool:
    if step is Step.SURVIVES and only(evidence.observations, ops.UPGRADE_BEGAN):
        return True
    return bool(evidence.of(step))


def _step_and_cluster_observations(step: Step, evidence: VerifyEvidence) -> list[Observation]:
    """The step's observations, and the one that says whose cluster it is."""
    return [*only(evidence.of(Step.STARTS), ops.CLUSTER), *evidence.of(step)]


def _judge_starts(evidence: VerifyEvidence) -> Iterator[Result]:
    return judge_starts(evidence.of(Step.STARTS), evidence.inventory)


def _judge_isolation(evidence: VerifyEvidence) -> Iterator[Result]:
    inventory, topology = evidence.inventory, evidence.topology
    observations = _step_and_cluster_observations(Step.ISOLATED, evidence)
    yield from judge_buckets([*evidence.of(Step.STARTS), *observations], inventory, topology)
    for probed in Parts.all_in(observations):
        yield from judge_isolated(observations, inventory, topology, probed.parts)
        yield from judge_needs(observations, inventory)


def _judge_drills(evidence: VerifyEvidence) -> Iterator[Result]:
    """Judges step 5: the drills or the journeys' trials, then the CronJobs, then the upgrade."""
    inventory = evidence.inventory
    started = [observation for observation in evidence.of(Step.STARTS) if observation.op in {ops.CLUSTER, ops.START}]
    drilled = all_attempt_observations(evidence.observations)
    upgraded = evidence.of_part(ops.UPGRADE)
    without_a_drill = {ops.ROUTE, ops.ROUTE_CHECKED, ops.CLIENT_REFUSED}
    has_drills = any(observation.op not in without_a_drill for observation in drilled)
    if has_only_tried_journeys(drilled):
        yield from judge_trials([*started, *drilled], inventory)
    elif has_drills or not upgraded:  # otherwise the upgrade was the only drill
        judge = partial(_judge_drills_and_same_shapes, inventory, finished_attempts(drilled))
        yield from judge_all_attempts(judge, [*started, *drilled])
    yield from judge_cron_jobs([*started, *evidence.of_part(ops.CRON_JOBS)], inventory)
    of_upgrade = [*judge_upgrade(upgraded, inventory), *judge_journeys(upgraded, inventory)]
    yield from of_upgrade
    yield from judge_rollback([*upgraded, *evidence.of_part(ops.ROLLBACK)], inventory, of_upgrade)


def _judge_drills_and_same_shapes(
    inventory: Inventory, all_attempts: Sequence[Observation], drilled: Sequence[Observation]
) -> list[Result]:
    results = judge_with_same_shapes(partial(_run_drill_checks, drilled), drilled, inventory)
    # These say nothing of another workload of the same shape, which has other accounts and other writes.
    results += judge_logins(drilled, inventory)
    results += judge_journeys(drilled, inventory, all_attempts)
    results += judge_half_done(drilled, inventory)
    results += judge_left_turns(drilled, inventory)
    results += judge_open_servers(drilled, inventory)
    results = with_sole_stores(results, drilled, inventory)
    return ranked_by_contents(results, drilled, inventory)


def _run_drill_checks(drilled: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    for check in DRILL_CHECKS:
        yield from check(drilled, inventory)


def _judge_load(evidence: VerifyEvidence) -> Iterator[Result]:
    observations = _step_and_cluster_observations(Step.FAST, evidence)
    rates_were_left_out = is_shared(observations) or only(observations, ops.LEFT_OUT)
    if only(observations, ops.HTTP_LOAD) or not rates_were_left_out:
        yield from judge_fast(observations, evidence.inventory)
    yield from judge_overload(observations, evidence.inventory)
    yield from judge_together(observations, evidence.inventory)
    yield from judge_drills_at_rate(observations, evidence.inventory)
    yield from judge_growth(observations, evidence.inventory)


_JUDGES = {
    Step.STARTS: _judge_starts,
    Step.ISOLATED: _judge_isolation,
    Step.SURVIVES: _judge_drills,
    Step.FAST: _judge_load,
}


def _why_no_evidence(step: Step, steps: Sequence[Step], evidence: VerifyEvidence, results: Sequence[Result]) -> str:
    """Says why the step has shown nothing; empty if it has, or had nothing to try."""
    coverage = coverage_of(evidence.observations, evidence.inventory)
    if coverage and step in _steps_that_need_programs(steps):
        if not coverage.own_programs:
            return "none of your applications ran"
        if _have_all_failed_on_guesses(evidence):
            return "none of your applications started with what sim has guessed"
    if coverage and step is Step.SURVIVES and not coverage.disrupted and not _needs_no_drill(evidence):
        return "none of your applications was disrupted"
    needs_evidence = any(omission.owed for omission in LeftOut.all_in(evidence.of(step)))
    if needs_evidence and all(result.status is Status.UNKNOWN for result in results):
        return "all of its checks were skipped"
    return ""


def _needs_no_drill(evidence: VerifyEvidence) -> bool:
    """Whether the user has asked for no drill, or other shards run some of them."""
    plans = DrillsPlanned.all_in(evidence.observations)
    return any(plan.only_journeys or plan.drills != plan.of_this_shard for plan in plans)


def _have_all_failed_on_guesses(evidence: VerifyEvidence) -> bool:
    starts = Start.all_in(evidence.observations)
    has_one_started = any(start.is_application and start.is_ok for start in starts)
    return not has_one_started and bool(failed_on_guesses(starts, evidence.inventory))


def _steps_that_need_programs(steps: Sequence[Step]) -> Sequence[Step]:
    """The steps that prove nothing unless a real application ran: 3 and 5, or else the run's last.

    Step 4 is not among them: policies are tested as well on a stand-in as on a program.
    """
    needing = [step for step in steps if step in {Step.STARTS, Step.SURVIVES}]
    return needing or steps[-1:]
