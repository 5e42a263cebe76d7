"""How much of the platform the live steps really saw."""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks.verify.live import operations as ops
from sim.checks.verify.live.drills import by_workload, drills_in
from sim.checks.verify.live.survives import of_drills
from sim.checks.verify.outcome import Coverage, no_evidence
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Origin, Result, Step

_AFTER_IT_RAN = frozenset({"CrashLoopBackOff", "OOMKilled", "Unhealthy", "NotListening", "BackoffLimitExceeded"})


def coverage_of(observations: Sequence[Observation], inventory: Inventory) -> Coverage | None:
    """None unless a live step had a cluster. A server counts as drilled once its ledger was read after a drill."""
    if not only(observations, ops.CLUSTER):
        return None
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
    return Coverage(
        workloads=len(inventory.workloads),
        own_programs=len(own),
        disrupted=sum(bool(done.get(subject)) or subject in upgraded for subject in own),
        stateful_servers=len(stores),
        drilled_servers=sum(name in read or any(each.was_read for each in done.get(name, ())) for name in stores),
        options=tuple(
            sorted({each.detail["option"] for each in only(observations, ops.IMAGE) if each.target not in own} - {""})
        ),
    )


def without_evidence(step: Step, why: str) -> Result:
    fix = "See what was not checked, and why. For a stand-in: --pull, --build or --image."
    return no_evidence(step).unknown("", f"Nothing was shown: {why}.", origin=Origin.SIM, mend=fix)
