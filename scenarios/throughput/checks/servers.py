"""Verdicts on single servers: their rates, and what they hold afterwards. An older history has one fixed rate."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.flow_history import intended_flows
from sim.history import only
from sim.scenario import Evidence
from sim.verdict import Verdict

from . import broker, direct
from .rates import judge_rates


def judge_broker(evidence: Evidence) -> Verdict:
    if not intended_flows(evidence.observations):
        return broker.judge_throughput(evidence)
    return judge_rates(evidence, _check_stored)


def _check_stored(evidence: Evidence, findings: Findings) -> None:
    confirmed = sum(count.detail.get("confirmed", 0) for count in only(evidence.observations, ops.STORED))
    broker.check_stored(evidence.observations, confirmed, findings)


def judge_mysql(evidence: Evidence) -> Verdict:
    if not intended_flows(evidence.observations):
        return direct.judge_mysql(evidence)
    return judge_rates(evidence, direct.check_rows)


def judge_object_store(evidence: Evidence) -> Verdict:
    if not intended_flows(evidence.observations):
        return direct.judge_object_store(evidence)
    return judge_rates(evidence)


def judge_redis(evidence: Evidence) -> Verdict:
    if not intended_flows(evidence.observations):
        return direct.judge_redis(evidence)
    return judge_rates(evidence)
