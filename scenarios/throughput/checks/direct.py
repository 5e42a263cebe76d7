"""Verdicts on single servers at one fixed rate: the delivery of messages, and the others in reports up to 0.7."""

from __future__ import annotations

import statistics
from collections.abc import Callable, Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.statistics.histogram import Latencies
from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP, Load, loads
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .gateway import promised
from .objectives import check_load
from .stall_control import check_stall

PIPELINED = "pipelined"
MEASURED_S = 15.0
"""Two periods of the seven steady seconds that prove a rate, plus one: a single stall cannot spoil both periods.

One period alone must bring enough samples for a verdict: 299 without an error prove 99 %.
"""
OBJECT_STORE_MEASURED_S = 25.0
"""Two periods of the twelve seconds that bring 299 samples at the object store's rate, plus one."""


def judge_mysql(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    _check(evidence, (MEASURED,), findings)
    check_rows(evidence, findings)
    return findings.verdict(_pass_reason("transactions"))


def check_rows(evidence: Evidence, findings: Findings) -> None:
    """A transaction that was only partly applied leaves too few or too many rows."""
    counts = only(evidence.observations, ops.ROWS)
    if not counts or any(count.outcome is not Outcome.OK for count in counts):
        findings.inconclusive.append("the rows were not counted: nothing shows that every transaction was atomic")
    for count in counts:
        if count.detail.get("rows") != count.detail.get("wanted"):
            findings.data_fault(f"{count.detail.get('rows')} rows, expected {count.detail.get('wanted')}")


def judge_broker_delivery(evidence: Evidence) -> Verdict:
    """Latency is end to end: from when a message was due to be published until its consumer received it."""
    findings = Findings.of(evidence)
    _check(evidence, (MEASURED,), findings)
    return findings.verdict(_pass_reason("messages"))


def judge_object_store(evidence: Evidence) -> Verdict:
    """Reports warp's metrics: operations per second in the median and slowest second, and latency per operation."""
    findings = Findings.of(evidence)
    load = _check(evidence, (MEASURED,), findings, OBJECT_STORE_MEASURED_S)
    if load is not None and load.seconds:
        answered = [float(second.answered) for second in load.seconds]
        findings.numbers["median_second_per_s"] = statistics.median(answered)
        findings.numbers["slowest_second_per_s"] = min(answered)
    _note_kinds(evidence.observations, findings)
    return findings.verdict(_pass_reason("operations"))


def judge_redis(evidence: Evidence) -> Verdict:
    """Both modes, plain and pipelined, must pass; the pipelined one has its own numbers."""
    findings = Findings.of(evidence)
    _check(evidence, (MEASURED, PIPELINED), findings)
    return findings.verdict(_pass_reason("round trips"))


def _check(
    evidence: Evidence, names: Sequence[str], findings: Findings, first_attempt_s: float = MEASURED_S
) -> Load | None:
    """Checks the segments with these names; the numbers of all but the first carry their segment's name."""
    seen = loads(evidence.observations)
    if WARM_UP not in seen:
        findings.inconclusive.append("no warm-up is on record: the measurement may include start-up effects")
    for name in names:
        load = seen.get(name)
        if load is None or not load.answered:
            findings.inconclusive.insert(0, f"nothing was measured ({name})")
            continue
        part = findings if name == names[0] else Findings.of(evidence)
        check_load(load, promised(evidence), part, first_attempt_s=first_attempt_s)
        if part is not findings:
            findings.failures += [f"{name}: {line}" for line in part.failures]
            findings.inconclusive += [f"{name}: {line}" for line in part.inconclusive]
            findings.notes += [f"{name}: {line}" for line in part.notes]
            findings.numbers |= {f"{name}_{key}": number for key, number in part.numbers.items()}
            findings.measurement_invalid = findings.measurement_invalid or part.measurement_invalid
    control = seen.get(CONTROL)
    check_stall(evidence.observations, control.latencies.max_s if control is not None else 0.0, findings)
    return seen.get(names[0])


def _note_kinds(observations: Sequence[Observation], findings: Findings) -> None:
    for o in only(observations, ops.KIND):
        if o.detail.get("segment") == MEASURED:
            latencies = Latencies.decoded(str(o.detail["hdr"]))
            name = o.target.lower()
            findings.numbers[f"{name}_p50_ms"] = round(1000 * latencies.quantile_s(0.5), 3)
            findings.numbers[f"{name}_p99_ms"] = round(1000 * latencies.quantile_s(0.99), 3)


def _pass_reason(what: str) -> Callable[[Mapping[str, float]], str]:
    def said(numbers: Mapping[str, float]) -> str:
        return (
            f"{numbers['achieved_per_s']:.1f} of {numbers['offered_per_s']:.1f} {what} a second, "
            f"{numbers['errors']:.0f} errors; 99 % within {numbers['p99_ms']:.1f} ms of their scheduled time"
        )

    return said
