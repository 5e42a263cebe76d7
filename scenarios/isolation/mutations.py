"""Mutation testing of the isolation checks: each permission is weakened once, and at least one check must fail."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import closing

from sim.scenario import Scenario, ScenarioContext

from . import broker, cache, mutants_broker, mutants_cache, mutants_mysql, mutants_store, mysql
from . import object_store as store
from .checks.mutations import Mutations
from .databases import DATABASES
from .mutant import Mutant, play

CHECKS = (DATABASES, *mysql.SCENARIOS, *broker.SCENARIOS, *store.SCENARIOS, *cache.SCENARIOS)
MAKERS = (mutants_mysql.mutants, mutants_broker.mutants, mutants_store.mutants, mutants_cache.mutants)


def run(context: ScenarioContext) -> None:
    control = {check.name: check.run for check in CHECKS}
    with closing(_mutants(context)) as mutants:  # a maker may have something to undo
        play(context, control, mutants)


def _mutants(context: ScenarioContext) -> Generator[Mutant, None, None]:
    for make in MAKERS:
        yield from make(context)


MUTATIONS = Scenario(
    name="isolation/mutations",
    claim="Loosening any single grant or policy makes at least one check of this group FAIL.",
    section="10",
    needs=("mysql", "rabbitmq", "object-store", "redis"),
    run=run,
    judge=Mutations(
        {check.name: check.judge for check in CHECKS}, added=frozenset({"isolation/cache-commands-without-keys"})
    ),
    essential=False,
    source="mutation testing: the score is the share of mutants that some test detects",
)
