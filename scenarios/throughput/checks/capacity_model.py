"""Compares the knee that the capacity model predicts from measured costs with the knee that was found under load.

Operations: the steps of :mod:`.knee` (``segment`` and ``interval``); ``level``, the costs of each step, with ``rest``,
``machine`` (see ``sim.documented.capacity.demands``) and ``limits``, one per deployment, ``{"deployment", "pods",
"threads", "limit_cores"}``; ``clock`` once, how long short sleeps took, ``{"asked_s", "took_s"}``.

Costs come from the rates up to two thirds of the one that broke, and from higher ones that were carried if a request
cost less there (see ``sim.documented.capacity.stack_model``); waits come from the lower ones alone. The predictions are
for data that the model did not use: the knee, and, from the lower rates, CPU time and latency at the rates above. The
true knee lies between the last rate that held and the first that did not; their geometric mean is used.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.statistics.load_history import Load, loads
from sim.checks.statistics.load_steps import Climb, climb
from sim.documented.capacity.demands import Level, TooLittleError
from sim.documented.capacity.network import Network
from sim.documented.capacity.stack_model import THE_MACHINE, StackModel, build_stack_model
from sim.history import Observation, only
from sim.scenario import Evidence
from sim.verdict import Verdict, unknown

from .gateway import promised
from .knee import check_machine

TOLERANCE = 0.25
COARSE = 2.0
"""If short sleeps last this many times longer than asked for, the clock is too coarse to time short responses."""
CHECKED_SHARES = (0.3, 0.6, 0.8)
"""Shares of the knee at which predicted and measured latency are compared, each at the nearest step."""


def judge_capacity_model(evidence: Evidence) -> Verdict:
    """PASS within 25 %; FAIL when the platform breaks far below the prediction, UNKNOWN when far above."""
    coarse = _coarse_clock(only(evidence.observations, ops.CLOCK))
    if coarse:
        return unknown(coarse)
    promise = promised(evidence)
    try:
        found = climb(loads(evidence.observations, evidence.contention), promise)
        broken_per_s = found.broken.rate_per_s if found.broken is not None else math.inf
        stray = {step.name for step in (*found.uncounted, *found.outvoted)}
        model = build_stack_model(
            [o for o in evidence.observations if o.op != ops.LEVEL or o.target not in stray], broken_per_s
        )
    except TooLittleError as error:
        return unknown(f"the costs were not measured: {error}")
    except (KeyError, ValueError, TypeError) as error:
        return unknown(f"the costs cannot be read: {type(error).__name__}: {error}")
    findings = Findings.of(evidence)
    _note_costs(model, findings)
    check_machine(found.broken, findings)
    network = _without_foreign_cores(model, broken_per_s, findings)
    predicted_per_s = network.knee_per_s(promise.p99_s)
    if not 0 < predicted_per_s < math.inf:
        findings.inconclusive.append("the measured costs predict no knee")
        return findings.verdict(str)
    findings.numbers["predicted_knee_per_s"] = round(predicted_per_s, 2)
    _cross_check(model, network, found, findings)
    for step in (found.knee, found.broken):
        if step is not None and step.generator_trouble:
            findings.inconclusive.append(f"at {step.rate_per_s:g}/s: {step.generator_trouble[0]}")
            findings.measurement_invalid = True
    return _verdict(predicted_per_s, found, findings)


def _without_foreign_cores(model: StackModel, broken_per_s: float, findings: Findings) -> Network:
    """The model without the cores that other processes used when it broke: kernel, container engine, other work."""
    foreign = model.foreign_cores(broken_per_s)
    if foreign is None or THE_MACHINE not in model.network.loads:
        return model.network
    findings.numbers["foreign_cores"] = round(foreign, 3)
    findings.notes.append(
        f"other processes used {foreign:.2f} of the machine's {model.cores} cores when the objectives were missed"
    )
    return model.beside(foreign)


def _coarse_clock(clocks: Sequence[Observation]) -> str:
    """Why no timing of this run is reliable; empty when timings are."""
    for o in clocks:
        asked_s, took_s = float(o.detail["asked_s"]), float(o.detail["took_s"])
        if took_s <= COARSE * asked_s:
            return ""
        said = f"sleeps of {1000 * asked_s:g} ms took {1000 * took_s:.1f} ms"
        return f"the clock is too coarse to find a knee: {said}; the machine is too busy or the clock is accelerated"
    return "the clock's accuracy is not on record"


def _verdict(predicted_per_s: float, found: Climb, findings: Findings) -> Verdict:
    if found.broken is None:
        what = "no rate was tried" if not found.steps else "every rate tried was sustained"
        troubled = next((step for step in found.steps if step.generator_trouble), None)
        what = f"at {troubled.rate_per_s:g}/s {troubled.generator_trouble[0]}" if troubled is not None else what
        findings.inconclusive.append(f"the knee was not found: {what}")
        return findings.verdict(str)
    broken_per_s = found.broken.rate_per_s
    if found.knee is None:
        said = f"not even {broken_per_s:.1f} requests/s were sustained, the costs predict {predicted_per_s:.1f}"
        if broken_per_s * (1 + TOLERANCE) < predicted_per_s:
            findings.failures.append(f"{said}: the bottleneck is something other than CPU")
        else:
            findings.inconclusive.append(f"the knee was not found: {said}")
        return findings.verdict(str)
    knee_per_s = math.sqrt(found.knee.rate_per_s * broken_per_s)
    error = predicted_per_s / knee_per_s - 1
    findings.numbers |= {
        "knee_per_s": round(knee_per_s, 2),
        "carried_per_s": round(found.knee.rate_per_s, 2),
        "broken_per_s": round(broken_per_s, 2),
        "model_error_percent": round(100 * error, 1),
    }
    said = f"the knee is at {knee_per_s:.1f} requests/s, the costs predict {predicted_per_s:.1f} ({100 * error:+.0f} %)"
    if error > TOLERANCE:
        findings.failures.append(f"{said}: the bottleneck is something other than CPU")
    elif error < -TOLERANCE:
        findings.inconclusive.append(f"{said}: the model predicts too little, do not plan by it")
    else:
        findings.notes.insert(0, said)
    return findings.verdict(lambda _: said)


def _note_costs(model: StackModel, findings: Findings) -> None:
    demands = model.demands
    costliest = sorted(demands.shares.items(), key=lambda item: -item[1])[:5]
    rates = ", ".join(f"{level.rate_per_s:g}" for level in model.costed)
    top_per_s = model.costed[-1].answered_per_s
    whole_ms = 1000 * demands.cpu_s_at(top_per_s)
    findings.notes.append(
        f"at {top_per_s:.0f}/s a request costs the machine {whole_ms:.1f} ms, of it "
        + ", ".join(f"{name} {share * whole_ms:.1f} ms" for name, share in costliest)
    )
    lone_ms = 1000 * demands.whole_cpu_s
    findings.notes.append(
        f"measured at {rates} requests/s: a single request costs {lone_ms:.1f} ms, and each costs less at higher rates"
    )
    findings.numbers["unevenness"] = round(model.network.unevenness, 2)
    first, ceiling_per_s = model.network.first_to_saturate()
    if math.isfinite(ceiling_per_s):
        findings.notes.append(
            f"first to saturate: {first}, at {ceiling_per_s:.1f} requests/s without other processes on the machine"
        )
        findings.numbers["predicted_ceiling_per_s"] = round(ceiling_per_s, 2)
    findings.numbers["request_machine_cpu_ms"] = round(whole_ms, 3)
    findings.numbers["lone_request_machine_cpu_ms"] = round(1000 * demands.whole_cpu_s, 3)


def _cross_check(model: StackModel, network: Network, found: Climb, findings: Findings) -> None:
    """Compares measurements at the higher rates with what the low ones predict: plans are made from such costs."""
    if found.knee is None:
        return
    knee_per_s = found.knee.rate_per_s
    errors = []
    for level in model.levels:
        measured = level.platform_cores + level.generator_cores
        if model.low_per_s < level.rate_per_s <= knee_per_s and measured > 0:
            predicted = model.cores_at(level.answered_per_s)
            errors.append(predicted / measured - 1)
            findings.notes.append(
                f"at {level.rate_per_s:g}/s platform and generator used {measured:.2f} cores; predicted from the rates "
                f"up to {model.low_per_s:g}: {predicted:.2f}"
                f" ({100 * errors[-1]:+.0f} %){_costliest_prediction(model, level)}"
            )
    if errors:
        findings.numbers["cpu_error_percent"] = round(100 * max(errors, key=abs), 1)
    held = [step for step in found.steps if step.rate_per_s <= knee_per_s]
    for share in CHECKED_SHARES:
        nearest = min(abs(step.rate_per_s - share * knee_per_s) for step in held)
        step = next(step for step in held if abs(step.rate_per_s - share * knee_per_s) == nearest)
        _note_latency(share, step, network, findings)


def _costliest_prediction(model: StackModel, level: Level) -> str:
    """Predicted and measured CPU of the deployment that costs most."""
    name = max(model.demands.shares, key=lambda each: model.demands.shares[each])
    measured = level.cores.get(name, 0.0)
    return f"; {name} {measured:.2f}, predicted {model.cores_at(level.answered_per_s, name):.2f}"


def _note_latency(share: float, step: Load, network: Network, findings: Findings) -> None:
    predicted, measured_s = network.latency(step.rate_per_s), step.latencies.quantile_s(0.99)
    percent = round(100 * share)
    findings.numbers[f"p99_ms_at_{percent}"] = round(1000 * measured_s, 1)
    if math.isfinite(predicted.p99_s):
        findings.numbers[f"p99_foretold_ms_at_{percent}"] = round(1000 * predicted.p99_s, 1)
    findings.notes.append(
        f"near {percent} % of the knee, {step.rate_per_s:g}/s: p99 {1000 * measured_s:.0f} ms, "
        f"predicted {1000 * predicted.p99_s:.0f} ms"
    )
