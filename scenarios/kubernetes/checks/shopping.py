"""Checks rollouts and a drain by what customers saw, and by the orders that exist afterwards.

Beside the observations of a sale (:mod:`sim.documented.checks.sales`), one ``shopping-phase`` at the end of each phase:
when it ``began_s``, whether the shop ``sells_after`` it, the ``gap`` to a complete rollout (empty: none), and what was
done.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from http import HTTPStatus

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.known_contradiction import as_known_contradiction
from sim.documented.checks.sales import BEFORE, check_sales
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .controls import note_control, of_control

CALM, UPDATE, FAILED_ROLLOUT, DRAIN = "calm", "rolling update", "failed rollout", "drain"
RECREATE = "the same update by the strategy Recreate"
ALL_AT_ONCE = "the same rollout with maxUnavailable 100 %"
EMPTY_DIR = "the database's pod replaced with an emptyDir for its claim"
_EMPTY_BASKET = 409
"""The last order's event may empty a basket that was just filled again."""


def _phase(evidence: Evidence, name: str, control: str = "") -> Observation | None:
    phases = only(of_control(evidence.observations, control), ops.SHOPPING_PHASE)
    return next((o for o in phases if o.target == name), None)


def _checkouts(evidence: Evidence, phase: Observation) -> list[Observation]:
    return [o for o in only(evidence.observations, ops.CHECKOUT) if phase.detail["began_s"] <= o.t_s <= phase.t_s]


def _has_failed(checkout: Observation) -> bool:
    return checkout.outcome is not Outcome.OK and checkout.detail["status"] != _EMPTY_BASKET


def _failed_checkouts(evidence: Evidence, phase: Observation | None) -> list[str]:
    """One sentence, or none."""
    tried = _checkouts(evidence, phase) if phase else []
    failed = [o for o in tried if _has_failed(o)]
    answers = ", ".join(sorted({str(o.detail["status"] or "no answer") for o in failed}))
    return [f"{len(failed)} of {len(tried)} checkouts failed ({answers})"] if failed else []


def _check_ledger(observations: Sequence[Observation], findings: Findings) -> None:
    if found := check_sales(observations, findings):
        findings.numbers |= found.numbers()


def _check_phase(evidence: Evidence, name: str, findings: Findings) -> Observation | None:
    """What every scenario here asks: the orders add up, the phase ends with all pods ready, and the shop sells."""
    _check_ledger(of_control(evidence.observations, ""), findings)
    calm, phase = _phase(evidence, CALM), _phase(evidence, name)
    if calm is None or phase is None or not calm.detail["sells_after"]:
        findings.inconclusive.append(f"no {name} was observed while checkouts were succeeding")
        return None
    if phase.detail["gap"]:
        findings.late(f"after the {name}: {phase.detail['gap']}", phase.detail["began_s"], phase.t_s)
    if not phase.detail["sells_after"]:
        findings.persists(f"no checkout succeeded after the {name}", phase.detail["began_s"], phase.t_s)
    findings.numbers["checkouts_in_phase"] = len(_checkouts(evidence, phase))
    findings.numbers["phase_s"] = round(phase.t_s - phase.detail["began_s"], 1)
    return phase


def _check_undisturbed(evidence: Evidence, phase: Observation, control: str, findings: Findings) -> None:
    calm = _phase(evidence, CALM)
    before, during = _checkouts(evidence, calm) if calm else [], _checkouts(evidence, phase)
    failed = [o for o in during if _has_failed(o)]
    for line in (f"during the {phase.target}, {line}" for line in _failed_checkouts(evidence, phase)):
        findings.failed_during(line, failed, len(during), before=(sum(map(_has_failed, before)), len(before)))
    if not failed:
        findings.inconclusive += [f"already before the {phase.target}, {x}" for x in _failed_checkouts(evidence, calm)]
    note_control(findings, control, _failed_checkouts(evidence, _phase(evidence, phase.target, control)))


def judge_update(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    if phase := _check_phase(evidence, UPDATE, findings):
        _check_undisturbed(evidence, phase, RECREATE, findings)
        findings.numbers["pods_replaced"] = phase.detail["old_pods"] - phase.detail["old_pods_left"]
        if phase.detail["old_pods_left"]:
            findings.inconclusive.append(f"{phase.detail['old_pods_left']} pods were not replaced")
    return findings.verdict(
        lambda numbers: (
            f"{numbers['pods_replaced']:.0f} pods replaced in {numbers['phase_s']:.0f} s; none of "
            f"{numbers['checkouts_in_phase']:.0f} checkouts failed, and no order is lost"
        )
    )


def _check_failed_rollout(evidence: Evidence) -> Findings:
    findings = Findings.of(evidence)
    if phase := _check_phase(evidence, FAILED_ROLLOUT, findings):
        _check_undisturbed(evidence, phase, ALL_AT_ONCE, findings)
        if not phase.detail["stalled"]:
            findings.failures.append("the rollout of a broken version was not stopped")
        if not phase.detail["undone"]:
            findings.failures.append("kubectl rollout undo did not bring the earlier version back")
    return findings


def _undone(numbers: Mapping[str, float]) -> str:
    checkouts = numbers["checkouts_in_phase"]
    return f"the rollout stalled and was rolled back; none of {checkouts:.0f} checkouts failed, and no order is lost"


def judge_failed_rollout(evidence: Evidence) -> Verdict:
    return _check_failed_rollout(evidence).verdict(_undone)


def judge_unready_rollout(evidence: Evidence) -> Verdict:
    """The document's contradiction if nothing is wrong but that checkouts were answered with 503."""
    findings, phase = _check_failed_rollout(evidence), _phase(evidence, FAILED_ROLLOUT)
    verdict = findings.verdict(_undone)
    statuses = {o.detail["status"] for o in _checkouts(evidence, phase) if _has_failed(o)} if phase else set()
    if statuses == {HTTPStatus.SERVICE_UNAVAILABLE} and len(findings.failures) == 1 and not findings.inconclusive:
        return as_known_contradiction(verdict, evidence.topology, "C35")
    return verdict


def judge_drain(evidence: Evidence) -> Verdict:
    """Checkouts may fail: each database has one pod."""
    findings, control = Findings.of(evidence), Findings.of(evidence)
    if phase := _check_phase(evidence, DRAIN, findings):
        node, evicted = phase.detail["node"], phase.detail["evicted"]
        if not phase.detail["emptied"]:
            findings.failures.append(f"{node} could not be drained: {phase.detail['message']}")
        if not evicted:
            findings.inconclusive.append(f"no pod left {node}")
        findings.numbers["pods_evicted"] = len(evicted)
        findings.notes.append(f"evicted from {node}: {', '.join(evicted)}")
        findings.notes += [f"{line}: each database has one pod" for line in _failed_checkouts(evidence, phase)]
    sale = [o for o in evidence.observations if o.op == ops.CHECKOUT or o.detail.get("phase") == BEFORE]
    _check_ledger((*sale, *of_control(evidence.observations, EMPTY_DIR)), control)
    note_control(findings, EMPTY_DIR, control.failures)
    return findings.verdict(
        lambda numbers: (
            f"{numbers['pods_evicted']:.0f} pods evicted, the orders' database among them; each of "
            f"{numbers['accepted']:.0f} accepted checkouts has one order, one delivery and one stock movement"
        )
    )
