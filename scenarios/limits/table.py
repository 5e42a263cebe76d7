"""Applies each environment's documented limits: which servers work with them, and which are killed or throttled."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.scenario import Capability, Scenario, ScenarioContext
from sim.servers.mysql.startup import RIG_FLAGS
from sim.topology.plan.model import ServerKind, ServerSpec

from ..declaring import needing
from .checks.trials import Known, judge_limits
from .trials import LimitTrial, try_all, try_alone


def _scenario(name: str, claim: str, section: str, *kinds: ServerKind, needs: Sequence[ServerKind] = ()) -> Scenario:
    def run(context: ScenarioContext) -> None:
        trials: list[LimitTrial] = []
        for kind in kinds:
            trials += _trials(context, [server for server in context.plan.of_kind(kind) if server.keeps_contract])
        try_all(context, trials)

    return Scenario(
        name=f"limits/{name}",
        claim=claim,
        section=section,
        needs=(*kinds, *needs),
        run=run,
        judge=judge_limits(kinds),
        product_claim=True,
        essential=False,
        exclusive=True,
        source="document, section 4 (environments); Kubernetes, resource management for pods and containers",
    )


def _trials(context: ScenarioContext, servers: Sequence[ServerSpec]) -> tuple[LimitTrial, ...]:
    """One trial per environment; in parallel on different servers if there are enough of this kind."""
    trials = []
    environments = context.topology.environments
    for number, (environment, documented) in enumerate(environments.items()):
        limits = documented.limits
        # Use the last servers: the first one belongs to the busiest service, or is one that most others depend on.
        server = servers[-1 - number] if len(servers) > 2 * len(environments) else servers[-1]
        trials.append(LimitTrial(environment, server, limits.memory_bytes or 0, limits.cpu_cores or 0.0))
    return tuple(trials)


def _try_stock_mysql(context: ScenarioContext) -> None:
    """Test MySQL with the documented arguments only, without the flags that reduce its memory here."""
    server = context.plan.of_kind("mysql")[-1]
    command = tuple(
        word for word in server.command if word not in _MEMORY_SAVING_FLAGS and not word.startswith(_INIT_FILE)
    )
    trials = tuple(replace(trial, server=server) for trial in _trials(context, (server,)))
    try_alone(context, trials, command, _PING)


_MEMORY_SAVING_FLAGS = frozenset(
    flag for flag in RIG_FLAGS if flag.startswith(("--innodb-buffer", "--performance", "--mysqlx"))
)
_INIT_FILE = "--init-file"
_PING = ("mysqladmin", "ping", "-h", "localhost")
"""The documented probe (section 5)."""

_CLAIMS = (
    _scenario("redis", "Redis starts and serves under every environment's limits.", "4", "redis"),
    _scenario("mysql", "A database starts and serves under every environment's limits.", "4", "mysql"),
    Scenario(
        name="limits/mysql-stock",
        claim="A database with only the documented arguments starts under every environment's limits.",
        section="4",
        needs=("mysql",),
        run=_try_stock_mysql,
        judge=judge_limits(("mysql",), Known("C5", "development")),
        product_claim=True,
        essential=False,
        exclusive=True,
        source="document, sections 4 and 5; contradiction C5",
    ),
    _scenario(
        "object-store", "The object store starts and serves under every environment's limits.", "4", "object-store"
    ),
    _scenario(
        "services",
        "The gateway and a service start and serve under every environment's limits.",
        "4",
        "service",
        "gateway",
        needs=("rabbitmq",),
    ),
    _scenario("rabbitmq", "A broker node starts and rejoins under every environment's limits.", "4", "rabbitmq"),
)
SCENARIOS: tuple[Scenario, ...] = needing(
    _CLAIMS, Capability.PLANNED_SERVERS, Capability.FAULTS, Capability.SPARE_CONTAINERS
)
