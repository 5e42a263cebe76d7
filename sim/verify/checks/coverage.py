"""How much of the platform the live steps really saw."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Origin, Result, Step
from sim.verify.checks.outcome import Coverage, no_evidence
from sim.verify.checks.survives.availability import of_drills
from sim.verify.checks.survives.drill_runs import by_workload, drills_in
from sim.verify.checks.survives.same_shape import stood_for
from sim.verify.events import operations as ops

_AFTER_IT_RAN = frozenset({"CrashLoopBackOff", "OOMKilled", "Unhealthy", "NotListening", "BackoffLimitExceeded"})


@dataclass(frozen=True, slots=True)
class Covered:
    """One workload's part of a ``Coverage``."""

    is_workload: bool
    own_program: bool
    disrupted: bool
    is_stateful: bool
    drilled: bool
    options: tuple[str, ...] = ()
    stood_for: bool = False


def coverage_of(observations: Sequence[Observation], inventory: Inventory) -> Coverage | None:
    """None unless a live step had a cluster."""
    return summed(covered_in(observations, inventory)) if only(observations, ops.CLUSTER) else None


def summed(covered: Mapping[str, Covered]) -> Coverage:
    return Coverage(
        workloads=sum(each.is_workload for each in covered.values()),
        own_programs=sum(each.own_program for each in covered.values()),
        disrupted=sum(each.disrupted for each in covered.values()),
        stateful_servers=sum(each.is_stateful for each in covered.values()),
        drilled_servers=sum(each.drilled for each in covered.values()),
        options=tuple(sorted({option for each in covered.values() for option in each.options})),
        same_servers=sum(each.stood_for for each in covered.values()),
    )


def covered_in(observations: Sequence[Observation], inventory: Inventory) -> dict[str, Covered]:
    """A server counts as drilled once its ledger was read after a drill."""
    own = {
        each.target
        for each in only(observations, ops.START)
        if each.detail["own_program"] and (each.outcome is Outcome.OK or each.detail["reason"] in _AFTER_IT_RAN)
    }
    done = {
        subject: [each for each in drills_in(seen) if each.took_place]
        for subject, seen in by_workload(of_drills(observations)).items()
    }
    upgraded = {each.target for each in only(observations, ops.UPGRADED) if each.detail.get("replaced")}
    read = {each.target for each in only(observations, ops.DATA_READ) if each.outcome is Outcome.OK}
    stores = {str(each.workload.id) for each in inventory.stateful if each.workload.replicas}
    drilled = {name for name in stores if name in read or any(each.was_read for each in done.get(name, ()))}
    same = {each.target for each in stood_for(observations) if each.detail["same_as"] in drilled}
    # A CronJob has no pod unless its schedule happens to fire, so nobody expects it to have run.
    workloads = {str(workload.id) for workload in inventory.workloads if workload.id.kind != "CronJob"} | own
    images = only(observations, ops.IMAGE)
    return {
        name: Covered(
            is_workload=name in workloads,
            own_program=name in own,
            disrupted=name in own and (bool(done.get(name)) or name in upgraded),
            is_stateful=name in stores,
            drilled=name in drilled,
            stood_for=name in same - drilled,
            options=tuple(sorted({e.detail["option"] for e in images if e.target == name and name not in own} - {""})),
        )
        for name in sorted(workloads | stores | own | {each.target for each in images})
    }


def without_evidence(step: Step, why: str) -> Result:
    fix = "--all lists what was not checked. To replace a stand-in: --pull, --build or --image."
    return no_evidence(step).unknown("", f"Nothing was verified: {why}.", origin=Origin.SIM, mend=fix)
