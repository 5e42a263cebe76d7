"""Checks that one trace appears in the logs of every service that the request passed through."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.documented.checks.facts import combine
from sim.documented.checks.sales import verdict_of
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict


@dataclass(frozen=True, slots=True)
class Traced:
    """``journey`` checks the steps; the gateway and the ``services`` (keys) must all have logged the trace."""

    journey: Callable[[Evidence], Verdict]
    services: tuple[str, ...]

    def __call__(self, evidence: Evidence) -> Verdict:
        topology = evidence.topology
        deployments = (topology.gateway.name, *(topology.services[key].name for key in self.services))
        looked = {o.target: o for o in only(evidence.observations, ops.TRACE)}
        lines = {d: int(looked[d].detail["lines"]) for d in deployments if d in looked and "lines" in looked[d].detail}
        doubts = [
            f"{d}: its log was not read" for d in deployments if d not in lines or looked[d].outcome is not Outcome.OK
        ]
        faults = [f"{d}: no line of its log carries the checkout's trace" for d, found in lines.items() if not found]
        holds = f"one trace in the logs of all {len(deployments)}"
        traced = verdict_of(faults, doubts, holds, {"trace_lines": float(sum(lines.values()))})
        return combine(self.journey(evidence), traced)
