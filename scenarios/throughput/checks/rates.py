"""Answers three questions for each flow: its objective, how much it carries, and whether it is worse than before.

Only the first and the last can fail. Both use the rules that ``sim verify`` and ``sim compare`` have for them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from sim.checks import operations as ops
from sim.checks.climb.bottleneck import LimitingResource, bottleneck_in
from sim.checks.climb.rates import MIN_ANSWERS, has_killed, meets, rounded
from sim.checks.climb.wording import objective_text, stage_text
from sim.checks.findings import Findings
from sim.checks.statistics.changes import Call
from sim.checks.statistics.load_history import CONTROL, WARM_UP, loads
from sim.documented.checks.flow_history import FlowHistory, FlowTerms, Purpose, SentStage, flows_in, intended_flows
from sim.documented.checks.rate_wording import capacity_text, shift_text
from sim.documented.comparison.earlier_run import (
    CPU,
    Shift,
    best_steady,
    capacity_of,
    capacity_shift,
    steady_shifts,
    typical,
)
from sim.rate_results import FigureShift, ObjectiveResult, RateResult
from sim.scenario import Evidence
from sim.verdict import Verdict

from .objectives import load_failed
from .stall_control import check_stall

_FEWEST_FOR_THE_DOCUMENT = 20


def fewest_answers(terms: FlowTerms) -> int:
    """How many answers show that the objective is met. Below 100, the slowest of them must meet it."""
    return MIN_ANSWERS if terms.objective_key else _FEWEST_FOR_THE_DOCUMENT


def judge_rates(evidence: Evidence, check_data: Callable[[Evidence, Findings], None] | None = None) -> Verdict:
    """``check_data`` adds what the scenario has counted after its load."""
    findings = Findings.of(evidence)
    flows = flows_in(evidence.observations, evidence.contention)
    names = intended_flows(evidence.observations)
    if not names:
        findings.inconclusive.append("nothing was measured")
    results, reasons = [], []
    for name in names:
        if name not in flows or not flows[name].sent_for(Purpose.OBJECTIVE):
            findings.inconclusive.append(f"the objective of {name} was not measured")
            continue
        check = _FlowCheck(flows[name], findings)
        results.append(check.result())
        reasons.append(check.pass_reason(results[-1]))
        prefix = "" if name == names[0] else f"{name}_"
        findings.numbers |= {f"{prefix}{key}": number for key, number in check.numbers(results[-1]).items()}
    for line in evidence.observations:
        if line.op == ops.UNCONSUMED:
            findings.notes.append(f"nothing consumed the queue {line.target} after the warm-up, so it sets no limit")
    segments = loads(evidence.observations)
    if results and WARM_UP not in segments:
        findings.inconclusive.append("no warm-up is on record: the measurement may include start-up effects")
    if any(flow.terms.has_control for flow in flows.values()):
        check_stall(evidence.observations, segments[CONTROL].latencies.max_s if CONTROL in segments else 0.0, findings)
    if check_data is not None:
        check_data(evidence, findings)
    return replace(findings.verdict(lambda _: "; ".join(reasons)), rates=tuple(results))


@dataclass(frozen=True, slots=True)
class _FlowCheck:
    flow: FlowHistory
    findings: Findings

    @property
    def _steady(self) -> SentStage:
        return self.flow.sent_for(Purpose.OBJECTIVE)[0]

    def result(self) -> RateResult:
        """Adds to the findings."""
        flow, terms, stage = self.flow, self.flow.terms, self._steady.stage
        objective = ObjectiveResult(
            key=terms.objective_key,
            p99_ms=terms.objective.p99_ms,
            error_share=terms.objective.error_share,
            rate_per_s=stage.rate_per_s,
            measured_p99_ms=round(1000 * stage.p99_s, 3),
            measured_error_share=round(stage.failed / max(1, stage.acknowledged + stage.failed), 6),
            is_met=self._check_objective(),
        )
        capacity = capacity_of(flow) if flow.sent_for(Purpose.CLIMB) or stage.failed else None
        if capacity is not None:
            self.findings.notes.append(f"{terms.label} {capacity_text(capacity)}")
        elif objective.is_met:
            self.findings.inconclusive.append(f"the rate of {terms.label} was not raised")
        changes = self._check_changes(is_met=bool(objective.is_met)) if terms.against else ()
        self.findings.notes.extend(f"{terms.name}, {stage_text(stage)}" for stage in flow.stages)
        best = best_steady(flow, stage.rate_per_s)
        return RateResult(
            name=terms.name,
            stands_for=terms.stands_for,
            objective=objective,
            capacity=capacity,
            against=terms.against,
            changes=changes,
            steady=best[1] if best else None,
        )

    def _check_objective(self) -> bool | None:
        terms, findings, stage, load = self.flow.terms, self.findings, self._steady.stage, self._steady.load
        source = f"objectives.{terms.objective_key}" if terms.objective_key else "the topology"
        findings.notes.append(f"objective of {terms.label}, from {source}: {objective_text(terms.objective)}")
        if meets(stage, terms.objective) and not has_killed(stage):
            if stage.acknowledged >= fewest_answers(terms):
                return True
            findings.inconclusive.append(f"{terms.label}: {stage.acknowledged} answers are too few for its objective")
            return None

        line = f"{terms.label} missed its objective of {terms.objective.p99_ms:g} ms at {stage_text(stage)}"
        if stage.message:
            line += f" ({stage.message})"
        cause = bottleneck_in(stage, self.flow)
        if cause is not None:
            line += f"; {cause.what}"
            findings.notes.extend(filter(None, [cause.fix]))
        failures = len(findings.failures)
        if cause is not None and (cause.is_of_the_rig or cause.limit is LimitingResource.REFUSALS):
            findings.inconclusive.append(f"{line}, so it may not be the platform's limit")
        elif cause is None and load.generator_trouble:
            findings.inconclusive.append(f"{line}, but {load.generator_trouble[0]}")
        elif not stage.acknowledged or has_killed(stage):
            findings.failures.append(line)
        else:
            load_failed(line, load, findings)
        return False if len(findings.failures) > failures else None

    def _check_changes(self, *, is_met: bool) -> tuple[FigureShift, ...]:
        terms, findings = self.flow.terms, self.findings
        if terms.was_undecided:
            findings.inconclusive.append(f"{terms.label} was not compared: it was UNKNOWN in {terms.against}")
            findings.notes.append("name a run that has measured it, or make one without --against")
            return ()
        if terms.earlier is None or terms.earlier.steady is None:
            findings.notes.append(f"{terms.label} was not compared: {terms.against} has no figures of it")
            return ()
        shifts = steady_shifts(self.flow)
        if not shifts and is_met:
            rate = rounded(terms.earlier.steady.rate_per_s)
            findings.inconclusive.append(f"{terms.label} was not compared: too many requests failed at {rate} a second")
        if of_capacity := capacity_shift(self.flow):
            shifts.append(of_capacity)
        return tuple(map(self._check_shift, shifts))

    def _check_shift(self, shift: Shift) -> FigureShift:
        """Returns the figure, which is inconclusive if something other than the platform may explain a regression."""
        terms, findings, figure = self.flow.terms, self.findings, shift.figure
        if not shift.is_in_doubt:
            findings.notes.append(f"{terms.label} against {terms.against}, {figure.call}: {shift_text(figure)}")
            return figure
        line = f"{terms.label} is worse than in {terms.against}: {shift_text(figure)}{self._cause_of(shift)}"
        if figure.call == Call.INCONCLUSIVE:
            findings.inconclusive.append(f"{terms.label} varies too much for a comparison: {shift_text(figure)}")
        elif terms.other_machine:
            findings.inconclusive.append(f"{line}, but {terms.other_machine}")
        elif shift.sent.purpose is not Purpose.CLIMB and shift.sent.load.generator_trouble:
            findings.inconclusive.append(f"{line}, but {shift.sent.load.generator_trouble[0]}")
        elif not findings.excuse(line, *shift.sent.load.span_s):
            findings.failures.append(line)
            return figure
        return replace(figure, call=Call.INCONCLUSIVE.value)

    def _cause_of(self, shift: Shift) -> str:
        """What gave out, or which of several workloads has added the most CPU time."""
        earlier = self.flow.terms.earlier
        if shift.figure.figure != CPU:
            cause = bottleneck_in(shift.sent.stage, self.flow)
            return f"; {cause.what}" if cause and not cause.is_of_the_rig else ""
        best = best_steady(self.flow, shift.sent.stage.rate_per_s)
        if earlier is None or earlier.steady is None or best is None or len(best[1].cpu_ms_by_workload) <= 1:
            return ""
        before, now = earlier.steady.cpu_ms_by_workload, best[1].cpu_ms_by_workload
        return f", most of the increase in {max(now, key=lambda name: now[name] - before.get(name, 0.0))}"

    def numbers(self, result: RateResult) -> dict[str, float]:
        stage, load = self._steady.stage, self._steady.load
        numbers = {
            "offered_per_s": stage.rate_per_s,
            "achieved_per_s": round(self._achieved_per_s, 2),
            "errors": float(stage.failed),
            "samples": float(stage.acknowledged),
            "generator_cpu_percent": round(100 * load.cpu_share, 1),
            "generator_late_p99_ms": round(1000 * load.late_p99_s, 3),
        }
        for name, share in (("p50_ms", 0.5), ("p95_ms", 0.95), ("p99_ms", 0.99), ("max_ms", 1.0)):
            if stage.acknowledged:
                numbers[name] = round(1000 * load.latencies.quantile_s(share), 3)
        if result.steady is not None:
            numbers["cpu_ms_per_request"] = round(typical(result.steady.cpu_ms), 3)
        if result.capacity is not None:
            numbers["held_per_s"] = result.capacity.held_per_s
        return numbers

    @property
    def _achieved_per_s(self) -> float:
        return self._steady.load.good_per_s / self.flow.terms.requests_per_operation

    def pass_reason(self, result: RateResult) -> str:
        terms, objective = self.flow.terms, result.objective
        rate = f"{self._achieved_per_s:.1f} of {objective.rate_per_s:.1f} {terms.unit} a second"
        p99 = f"a p99 of {objective.measured_p99_ms:.1f} ms"
        parts = [f"{terms.label} met its objective of {objective.p99_ms:g} ms with {p99}, at {rate}"]
        if result.capacity is not None:
            parts.append(f"it {capacity_text(result.capacity)}")
        if terms.against:
            parts.append(f"{'no worse than in' if result.changes else 'not compared with'} {terms.against}")
        return "; ".join(parts)
