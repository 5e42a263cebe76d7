"""Checks drains, the spread over zones, and the replacement of a lost node's pods (section 12).

``node-drain``, one for each way (``how``): the budget's ``min_available``, the ``fewest_ready`` pods at any moment,
whether the nodes were ``emptied``, and the budget's ``refusals``. ``pod-spread``: ready ``pods`` by zone.
``node-loss``: ``survivors`` of the ``replicas``; ``noticed_s`` after the loss; ``replaced_s`` after that (none: not
within ``allowed_s``).
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Outcome, only
from sim.scenario import Evidence

from .controls import with_controls

IN_TURN, AT_ONCE = "node by node", "all nodes at once"
NO_BUDGET = "no budget"
CREATED, UPDATED = "when created", "after a rolling update"
ONE_ZONE = "created while the other zones are cordoned"
DEFAULT_TOLERATION_S = 300
DEFAULT_TOLERATION = f"Kubernetes' default toleration of {DEFAULT_TOLERATION_S} s"


def _check_drains(evidence: Evidence, findings: Findings) -> None:
    drains = {o.detail["how"]: o for o in only(evidence.observations, ops.NODE_DRAIN) if o.outcome is Outcome.OK}
    findings.inconclusive += [f"no drain was seen {how}" for how in (IN_TURN, AT_ONCE) if how not in drains]
    for how, o in drains.items():
        least, fewest = o.detail["min_available"], o.detail["fewest_ready"]
        seen = f"drained {how}, {o.target} went from {o.detail['ready_before']} ready pods down to {fewest}"
        if o.detail["ready_before"] <= least or (fewest == o.detail["ready_before"] and how == AT_ONCE):
            findings.inconclusive.append(f"{seen}: no pod was evicted under a PDB of {least}")
        elif fewest < least:
            findings.failures.append(f"{seen}, below {least}")
        elif how == IN_TURN and not o.detail["emptied"]:
            findings.failures.append(f"a node could not be drained: {o.detail['message']}")
        elif how == AT_ONCE and not o.detail["refusals"]:
            findings.inconclusive.append(f"{seen}, but it was not the PDB that blocked it: {o.detail['message']}")
        findings.notes.append(f"{seen}; the PDB blocked {o.detail['refusals']} evictions")
        findings.numbers["fewest_ready"] = min(fewest, findings.numbers.get("fewest_ready", fewest))


judge_drains = with_controls(
    _check_drains,
    (NO_BUDGET,),
    lambda numbers: (
        f"never fewer than {numbers['fewest_ready']:.0f} ready pods: drains {IN_TURN} finish, "
        f"and the PDB blocks a drain of {AT_ONCE}"
    ),
)


def _check_spread(evidence: Evidence, findings: Findings) -> None:
    looks = only(evidence.observations, ops.POD_SPREAD)
    phases = {o.detail["phase"] for o in looks}
    findings.inconclusive += [f"the pods were not seen {phase}" for phase in (CREATED, UPDATED) if phase not in phases]
    for o in looks:
        pods = o.detail["pods"]
        seen = f"{o.target} {o.detail['phase']}: " + ", ".join(f"{count} in {zone}" for zone, count in pods.items())
        if min(len(pods), sum(pods.values())) < 2:
            findings.inconclusive.append(f"{seen}: nothing to spread")
        (findings.failures if max(pods.values()) - min(pods.values()) > 1 else findings.notes).append(seen)
        findings.numbers |= {"pods": sum(pods.values()), "zones": len(pods)}


judge_spread = with_controls(
    _check_spread,
    (ONE_ZONE,),
    lambda numbers: f"{numbers['pods']:.0f} pods evenly in {numbers['zones']:.0f} zones, {CREATED} and {UPDATED}",
)


def _check_loss(evidence: Evidence, findings: Findings) -> None:
    losses = only(evidence.observations, ops.NODE_LOSS)
    if not losses:
        findings.inconclusive.append("no loss was seen")
    for o in losses:
        detail, lost = o.detail, ", ".join(o.detail["nodes"])
        if detail["survivors"] >= detail["replicas"]:
            findings.inconclusive.append(f"{o.target} had no pod on {lost}")
        elif detail["replicas"] > 1 and not detail["survivors"]:
            findings.failures.append(f"{o.target} lost all its pods with {lost}")
        elif detail["replaced_s"] is None:
            findings.late(
                f"{o.target} still lacked a pod {detail['allowed_s']:.0f} s after the loss of {lost} was noticed"
            )
        else:
            findings.numbers |= {key: detail[key] for key in ("noticed_s", "replaced_s", "toleration_s", "survivors")}
            findings.notes.append(
                f"{lost} lost. This cluster is faster than Kubernetes' defaults, by which a loss is noticed after 50 s "
                f"and tolerated for {DEFAULT_TOLERATION_S} s more: a pod is then missing for about six minutes"
            )


judge_loss = with_controls(
    _check_loss,
    (DEFAULT_TOLERATION,),
    lambda numbers: (
        f"{numbers['survivors']:.0f} pods kept running; the loss was detected after {numbers['noticed_s']:.0f} s and "
        f"all were ready {numbers['replaced_s']:.0f} s later, with this cluster's toleration of "
        f"{numbers['toleration_s']:.0f} s"
    ),
)
