"""The scenarios about collected logs."""

from __future__ import annotations

from typing import Final

from sim.scenario import Capability, Scenario
from sim.topology.plan.model import ServerKind

from . import log_contents, log_faults
from .checks.delay import FOUND_WITHIN_S
from .checks.logs import (
    NumberedLines,
    judge_newest_lines,
    judge_search,
    judge_secrets,
    judge_size,
    judge_stack_trace,
)

_OUTAGE_S: Final = 30.0
_DOCUMENTED: Final[tuple[ServerKind, ...]] = (
    "log-agent",
    "redis",
    "rabbitmq",
    "mysql",
    "traefik",
    "gateway",
    "service",
)
"""The log sources of section 9: containers, services, the ingress, the broker."""

SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="observability/logs-every-server",
        claim="The logs of every server, of ingress and broker too, are collected in Redis Streams.",
        section="9",
        needs=_DOCUMENTED,
        run=log_contents.newest_lines,
        judge=judge_newest_lines,
    ),
    Scenario(
        name="observability/logs-request",
        claim=f"A request's log lines are found by its trace, in all services, within {FOUND_WITHIN_S:g} s.",
        section="9",
        needs=("log-agent", "redis", "gateway", "service"),
        run=log_contents.search,
        judge=judge_search,
        essential=False,
        source="sim's own limit: the document gives none",
    ),
    Scenario(
        name="observability/logs-redis-outage",
        claim=f"Redis can be down for {_OUTAGE_S:g} s, and no log line is lost.",
        section="9",
        needs=("log-agent", "redis", "alert-sink"),
        run=log_faults.redis_outage,
        judge=NumberedLines("although Redis was down"),
        essential=False,
        parameters={"outage_s": _OUTAGE_S},
        expected_duration_s=_OUTAGE_S + 5,
        capabilities=(Capability.FAULTS,),
    ),
    Scenario(
        name="observability/logs-agent-killed",
        claim="What is written while the log agent is down is missing until it is back, and then complete.",
        section="9",
        needs=("log-agent", "redis", "alert-sink"),
        run=log_faults.agent_killed,
        judge=NumberedLines("although the agent was dead", gap=True),
        essential=False,
        capabilities=(Capability.FAULTS,),
    ),
    Scenario(
        name="observability/logs-replaced-server",
        claim="A server's log lines outlive its container.",
        section="9",
        needs=("log-agent", "redis", "alert-sink"),
        run=log_faults.replaced_server,
        judge=NumberedLines("although their container is gone"),
        essential=False,
        capabilities=(Capability.FAULTS, Capability.POD_CHANGES),
    ),
    Scenario(
        name="observability/logs-stack-trace",
        claim="A stack trace is collected as one entry.",
        section="9",
        needs=("log-agent", "redis", "alert-sink"),
        run=log_contents.stack_trace,
        judge=judge_stack_trace,
        essential=False,
    ),
    Scenario(
        name="observability/logs-secrets",
        claim="No password, key or token of this stack is in any collected log.",
        section="10",
        needs=(*_DOCUMENTED, "alert-sink"),
        run=log_contents.secrets,
        judge=judge_secrets,
        essential=False,
    ),
    Scenario(
        name="observability/logs-size",
        claim="A server that logs too much evicts its own oldest lines, and nothing else in Redis.",
        section="8",
        needs=("log-agent", "redis", "alert-sink"),
        run=log_contents.size,
        judge=judge_size,
        essential=False,
        source="sim's own limit: a quarter of the cache's memory for all logs",
    ),
)
