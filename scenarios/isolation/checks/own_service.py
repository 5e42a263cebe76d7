"""Judges the connections that a service of the user's has tried."""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.support.wording import counted
from sim.topology import programs
from sim.topology.model import Service, Topology
from sim.verdict import Verdict

ATTEMPT, REQUESTS = "service-connection", "service-requests"


def judge_own_service(key: str, evidence: Evidence) -> Verdict:
    topology, seen = evidence.topology, evidence.observations
    program = programs.programs(topology)[key]
    findings = Findings.of(evidence)
    _check_start(findings, program.name, only(seen, ops.FAULT))
    attempts = only(seen, ATTEMPT)
    wrong = [line for attempt in attempts if (line := _objection(topology, key, attempt))]
    findings.failures += (f"{program.name} {line}" for line in wrong)
    findings.numbers = {"destinations": float(len(attempts)), "forbidden": float(len(wrong))}
    findings.notes += (
        f"it connects to {attempt.target}:{attempt.detail['port']}" for attempt in attempts if attempt.detail["allowed"]
    )

    journeys = only(seen, REQUESTS)
    for journey in journeys:
        if not journey.detail["acknowledged"]:
            findings.inconclusive.append(f"{program.name} acknowledged no write of the journey {journey.target}")
    has_servers = program.keeps_contract or program.queues or (isinstance(program, Service) and program.database)
    # Its own servers are the control: a watch that has not seen those may have missed any other.
    if has_servers and not attempts:
        findings.inconclusive.append(f"no connection of {program.name} was seen, not even to its own servers")
    during = "its start and its journeys" if journeys else "its start; it has no journey"
    return findings.verdict(
        lambda _: f"{program.name} tried {counted(len(attempts), 'destination')}, all allowed, during {during}"
    )


def _check_start(findings: Findings, name: str, faults: Sequence[Observation]) -> None:
    phases = {fault.detail["phase"]: fault for fault in faults}
    if "heal" in phases and "container" in (healed := phases["heal"]).detail:
        line = f"{name} did not start again: {healed.detail.get('evidence', '')}"
        findings.persists(line, healed.t_s, healed.t_s + healed.detail["effect_after_s"])
    elif len(phases) < 2 or any(fault.outcome is not Outcome.OK for fault in faults):
        findings.inconclusive.append(f"{name} was not stopped and started again, so its start was not seen")


def _objection(topology: Topology, key: str, attempt: Observation) -> str:
    """Empty if nothing is wrong with it. Another's database is wrong under any policies."""
    where = f"{attempt.target}:{attempt.detail['port']}"
    for other_key, other in topology.services.items():
        if other_key != key and other.database and topology.databases[other.database].deployment == attempt.target:
            return f"tried to connect to {where}, the database of {other.name}: ask that service instead"
    if not attempt.detail["allowed"]:
        return f"tried to connect to {where}, which the policies deny ({attempt.detail['why']})"
    return ""
