"""Compares the real HorizontalPodAutoscaler with the rig's model of it (:mod:`sim.documented.autoscaling`).

``scaling-step``: the controller's first, from ``current`` to ``desired`` replicas at the ``percents`` that it measured.
``scaling-plateau``, one per ``phase``: samples of each pod's ``usage_milli`` while their number stayed the same. Both
have the autoscaler's bounds and ``targets``.
"""

from __future__ import annotations

import statistics
from collections.abc import Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.autoscaling.controller import Controller, Decision
from sim.documented.autoscaling.model import CPU, ScaledPod, Spec, Timing, Usage, UtilizationTarget
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence

from .controls import with_controls

LOADED, IDLE = "under load", "idle again"
NO_AUTOSCALER = "the same load without the autoscaler"
_LONG_AFTER_THE_START_S = 3600.0


def _model(seen: Observation, requests_milli: Mapping[str, int], usage_milli: Mapping[str, Sequence[int]]) -> Decision:
    """What the model wants for these ready pods, without regard to its earlier recommendations."""
    targets = tuple(UtilizationTarget(resource, percent) for resource, percent in seen.detail["targets"].items())
    spec, now_s = Spec(seen.detail["min_replicas"], seen.detail["max_replicas"], targets), _LONG_AFTER_THE_START_S
    pods = [ScaledPod(str(number), requests_milli) for number in range(len(usage_milli[CPU]))]
    usage = {
        resource: {pod.name: Usage(milli, now_s) for pod, milli in zip(pods, used, strict=True)}
        for resource, used in usage_milli.items()
    }
    return Controller(spec, Timing(downscale_stabilisation_s=0)).sync(now_s, len(pods), pods, usage)


def _check_step(step: Observation, findings: Findings) -> None:
    current, desired, percents = step.detail["current"], step.detail["desired"], step.detail["percents"]
    if percents.keys() != step.detail["targets"].keys():
        findings.inconclusive.append(f"the HPA lacked a metric: {step.detail['message']}")
        return
    usage = {resource: [percent] * int(current) for resource, percent in percents.items()}
    wanted = _model(step, dict.fromkeys(percents, 100), usage).desired
    seen = f"at {percents[CPU]} % CPU the HPA went from {current} to {desired} pods, and the model to {wanted}"
    if desired != wanted:
        findings.failures.append(seen)
    elif desired <= current:
        findings.inconclusive.append(f"{seen}: the load was too low")
    else:
        findings.notes.append(seen)


def _check_plateau(plateau: Observation, findings: Findings) -> None:
    """Too few if most samples want more; too many only if none wants as many, since any one holds a scale-down back."""
    samples, phase = plateau.detail["usage_milli"], plateau.detail["phase"]
    decisions = [_model(plateau, plateau.detail["requests_milli"], sample) for sample in samples]
    wanted, replicas = [each.desired for each in decisions], decisions[0].current
    percent = statistics.median_low(each.percents.get(CPU, 0) for each in decisions)
    usually = statistics.median_low(wanted)
    seen = (
        f"{phase}, {replicas} pods stayed at {percent} % CPU, where the model wants {usually} (at most {max(wanted)})"
    )
    (findings.notes if usually <= replicas <= max(wanted) else findings.failures).append(seen)
    key = "loaded" if phase == LOADED else "idle"
    findings.numbers |= {f"{key}_pods": replicas, f"{key}_cpu_percent": percent}


def _check(evidence: Evidence, findings: Findings) -> None:
    steps = only(evidence.observations, ops.SCALING_STEP)
    plateaus = [o for o in only(evidence.observations, ops.SCALING_PLATEAU) if o.outcome is Outcome.OK]
    phases = {o.detail["phase"] for o in plateaus}
    if not steps:
        findings.inconclusive.append("no scaling step was seen")
    findings.inconclusive += [f"no steady state was seen {phase}" for phase in (LOADED, IDLE) if phase not in phases]
    for step in steps:
        _check_step(step, findings)
    for plateau in plateaus:
        _check_plateau(plateau, findings)


judge_autoscaler = with_controls(
    _check,
    (NO_AUTOSCALER,),
    lambda numbers: (
        f"{numbers['loaded_pods']:.0f} pods at {numbers['loaded_cpu_percent']:.0f} % CPU {LOADED}, "
        f"{numbers['idle_pods']:.0f} when {IDLE}, as in the model"
    ),
)
