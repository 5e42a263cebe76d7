"""How much of the platform the live steps really saw."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.result import Origin, Result, Step
from sim.verify.checks.basis import applications_in
from sim.verify.checks.doubts.on_own_cluster import failed_on_guesses
from sim.verify.checks.outcome import Coverage, Covered, no_evidence, summed
from sim.verify.checks.survives.attempts import drill_observations
from sim.verify.checks.survives.drill_runs import DrillRun, by_workload, drills_in
from sim.verify.checks.survives.journeys.sole_stores import drilled_through_journeys
from sim.verify.checks.survives.same_shape import stood_for
from sim.verify.checks.survives.written import writes_by_entry
from sim.verify.events import operations as ops
from sim.verify.events.clients import Depends
from sim.verify.events.start import ImageUnavailable, Start
from sim.verify.events.upgrade import DataRead, Upgraded

_AFTER_IT_RAN = frozenset({"CrashLoopBackOff", "OOMKilled", "Unhealthy", "NotListening", "BackoffLimitExceeded"})


def coverage_of(observations: Sequence[Observation], inventory: Inventory) -> Coverage | None:
    """The coverage of a run; None unless a live step had a cluster."""
    return summed(covered_in(observations, inventory)) if only(observations, ops.CLUSTER) else None


def covered_in(observations: Sequence[Observation], inventory: Inventory) -> dict[str, Covered]:
    """Each workload's part of the coverage. A server counts as drilled once its writes were read after a drill."""
    programs = _programs_that_ran(observations) - failed_on_guesses(Start.all_in(observations), inventory)
    drills = _drills_that_took_place(observations)
    disrupted = programs & _disrupted(observations, drills)
    servers = {str(server.workload.id) for server in inventory.stateful if server.workload.replicas}
    through_journeys = drilled_through_journeys(drill_observations(observations), inventory)
    servers |= through_journeys
    drilled = servers & _read_after_a_drill(observations, drills) | through_journeys
    represented = {twin.target for twin in stood_for(observations) if twin.same_as in drilled} - drilled
    # A CronJob has no pod unless its schedule happens to fire, so nobody expects it to have run.
    workloads = {str(workload.id) for workload in inventory.workloads if workload.id.kind != "CronJob"} | programs
    options = _options_for_images(observations)
    applications = applications_in(observations, inventory)
    starts = Start.all_in(observations)
    not_started = {start.target for start in starts if start.cause}
    stand_ins = {start.target: start.stand_ins for start in starts}
    started = stand_ins.keys() - not_started
    resources = {
        str(workload.id): str(workload.created_for) for workload in inventory.workloads if workload.created_for
    }
    writes = writes_by_entry(observations, inventory)
    return {
        subject: Covered(
            is_workload=subject in workloads,
            own_program=subject in programs,
            disrupted=subject in disrupted,
            is_stateful=subject in servers,
            drilled=subject in drilled,
            stood_for=subject in represented,
            options=() if subject in programs else options.get(subject, ()),
            application=applications.get(subject),
            start_failed=subject in not_started,
            writes=tuple(writes.get(subject, ())),
            through_journey=subject in through_journeys,
            has_started=subject in started,
            stand_ins=stand_ins.get(subject, ()),
            created_for=resources.get(subject, ""),
        )
        for subject in sorted(workloads | servers | options.keys() | writes.keys())
        if not is_supplied(subject)
    }


def _programs_that_ran(observations: Sequence[Observation]) -> set[str]:
    """The workloads in which the user's own program ran, even if it did not become Ready."""
    return {
        start.target
        for start in Start.all_in(observations)
        if start.own_program and (start.cause is None or start.cause.reason in _AFTER_IT_RAN)
    }


def _drills_that_took_place(observations: Sequence[Observation]) -> list[DrillRun]:
    histories = by_workload(drill_observations(observations)).values()
    return [drill for history in histories for drill in drills_in(history) if drill.took_place]


def _disrupted(observations: Sequence[Observation], drills: Sequence[DrillRun]) -> set[str]:
    upgraded = {rollout.target for rollout in Upgraded.all_in(observations) if rollout.replaced}
    hit = {drill.subject for drill in drills}
    without_their_server = {
        each.target for each in Depends.all_in(observations) if any(map(is_supplied, hit & {*each.on}))
    }
    return upgraded | hit | without_their_server


def _read_after_a_drill(observations: Sequence[Observation], drills: Sequence[DrillRun]) -> set[str]:
    after_upgrade = {read.target for read in DataRead.all_in(observations) if read.is_ok}
    return after_upgrade | {drill.subject for drill in drills if drill.was_read}


def _options_for_images(observations: Sequence[Observation]) -> dict[str, tuple[str, ...]]:
    """For each workload that lacks an image, the options that would supply it."""
    options: dict[str, set[str]] = defaultdict(set)
    for image in ImageUnavailable.all_in(observations):
        options[image.target].add(image.option)
    return {subject: tuple(sorted(names - {""})) for subject, names in options.items()}


def no_evidence_result(step: Step, why: str) -> Result:
    fix = "--all lists what was not checked. To replace a stand-in: --pull, --build or --image."
    return no_evidence(step).unknown("", f"Nothing was verified: {why}.", origin=Origin.SIM, fix=fix)
