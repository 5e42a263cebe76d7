"""Checks a load of simulated shoppers on the gateway at a fixed rate against the documented objectives."""

from __future__ import annotations

import math
from collections.abc import Mapping

from sim.checks.findings import Findings
from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP, loads
from sim.checks.statistics.load_steps import Promise
from sim.checks.statistics.warm_up import STABLE_SAMPLES
from sim.scenario import Evidence
from sim.verdict import Verdict

from .objectives import check_load
from .stall_control import check_stall


def promised(evidence: Evidence) -> Promise:
    """The gateway's objectives from the topology."""
    objectives = evidence.topology.gateway.objectives
    return Promise(objectives.p99_s, objectives.error_share)


def judge_gateway(evidence: Evidence) -> Verdict:
    """FAIL when an objective is surely missed; UNKNOWN when generator, sample size or control leave it open."""
    return check_gateway(evidence).verdict(pass_reason)


def check_gateway(evidence: Evidence, *, longest_warm_up_s: float = math.inf) -> Findings:
    """Checks the measured segment, of which at most ``longest_warm_up_s`` are left out, and the control."""
    findings = Findings.of(evidence)
    seen = loads(evidence.observations)
    if WARM_UP not in seen:
        findings.inconclusive.append("no warm-up is on record: the measurement may include start-up effects")
    measured = seen.get(MEASURED)
    if measured is None or not measured.answered:
        findings.inconclusive.insert(0, "nothing was measured")
    else:
        check_load(measured, promised(evidence), findings, first_attempt_s=longest_warm_up_s + STABLE_SAMPLES)
    control = seen.get(CONTROL)
    slowest_s = control.latencies.max_s if control is not None else 0.0
    check_stall(evidence.observations, slowest_s, findings)
    return findings


def pass_reason(numbers: Mapping[str, float]) -> str:
    return (
        f"{numbers['achieved_per_s']:.1f} of {numbers['offered_per_s']:.1f} requests a second succeeded, "
        f"{numbers['errors']:.0f} errors; 99 % within {numbers['p99_ms']:.0f} ms of their scheduled time"
    )
