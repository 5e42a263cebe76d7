"""Scenarios of a user's own, for runs that are cut short at a known point."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from sim.scenarios.isolation import mutations
from sim.scenarios.isolation.mutant import play

from sim.history import Outcome
from sim.scenario import Effect, Scenario, ScenarioContext
from sim.support.waiting import poll
from sim.verdict import passed

_ACCOUNT, _KEY = "sim-canary-0123456789", "sim:probe:0123456789"
_LONGER_THAN_ANY_TEST_S = 1800


def _wait_for_the_stop(context: ScenarioContext) -> None:
    """The Lease tells the test that it waits."""
    cache = context.servers.cache()
    with context.undoing("the object of the wait is gone", partial(cache.delete, _KEY)):
        cache.set(_KEY, "waiting")
        poll(lambda: cache.get(_KEY) is None, context.clock, deadline_s=_LONGER_THAN_ANY_TEST_S, poll_s=0.5)
    context.record("waited", "", Outcome.OK)


def _with_an_account(context: ScenarioContext) -> None:
    access = context.servers.broker_access()
    with context.undoing(f"the user {_ACCOUNT} is deleted", partial(access.delete_user, _ACCOUNT)):
        access.make_user(_ACCOUNT, "opens-nothing")
        _wait_for_the_stop(context)


def _with_mutants(context: ScenarioContext) -> None:
    """Two of each kind and those of one broker user are applied and undone. Redis without a password is held."""
    counted: dict[str, int] = {}
    users = context.servers.cache_access().users
    for make in mutations.MAKERS:
        for mutant in make(context):
            counted[mutant.operator] = counted.get(mutant.operator, 0) + 1
            if mutant.name == "cache: default nopass":
                with context.undoing(f"this no longer holds: {mutant.name}", mutant.undo):
                    mutant.loosen()
                    with context.undoing("the object of the wait is gone", lambda: None):
                        poll(lambda: not users(), context.clock, deadline_s=_LONGER_THAN_ANY_TEST_S, poll_s=0.5)
            elif counted[mutant.operator] <= 2 or mutant.name.startswith("broker: orders-service"):
                play(context, {}, [replace(mutant, probes={})])


_ACCOUNT_HELD = Scenario(
    "held/account", "It waits.", "1", ("redis", "rabbitmq"), _with_an_account, lambda _: passed("x")
)
SCENARIOS = [
    replace(_ACCOUNT_HELD, effect=Effect.ADDS_TEST_DATA),
    replace(_ACCOUNT_HELD, name="held/mutant", needs=mutations.MUTATIONS.needs, run=_with_mutants),
]
