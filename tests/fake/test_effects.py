"""What scenarios declare of their effect, and that they keep to it on a platform in memory."""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from sim.scenarios.isolation.mutants_mysql import is_held
from sim.scenarios.isolation.mutations import MUTATIONS

from sim.checks.operations import MUTANT
from sim.cluster.shared.limits import RunLimits
from sim.documented.backends.interface import FoundStack
from sim.documented.backends.preparing import StackOptions
from sim.documented.kubernetes.shared.backend import NamedContext
from sim.documented.kubernetes.shared.capabilities import LACKS
from sim.documented.run.placement import assign, places_for
from sim.scenario import Scenario
from sim.scenarios import SCENARIOS
from sim.servers.object_store.policies import allowing
from sim.servers.rabbitmq.permission_probes import Patterns
from sim.stacks.effects import Effect, Safeguard, Stopped
from sim.topology.load import read_topology_file
from sim.verdict import Status
from tests.fake.drill_rehearsal import run
from tests.fake.isolation.isolation_data_helpers import state_of
from tests.memory.platform import FakePlatform

_PINNED = Path(__file__).with_name("effects.txt")
_UNDECLARED = Scenario("mine/undeclared", "", "", ("rabbitmq", "redis"), MUTATIONS.run, MUTATIONS.judge)


def test_the_effect_of_each_scenario_that_can_run_on_a_context_is_pinned() -> None:
    """Before you add a line, read what the scenario does where permissions are too wide, and when it is stopped."""
    possible = [each for each in SCENARIOS.values() if not set(each.all_capabilities) & LACKS.keys()]
    assert [f"{each.effect.name} {each.name}" for each in possible] == _PINNED.read_text().splitlines()
    assert {each.effect for each in SCENARIOS.values() if each not in possible} == {Effect.CHANGES_USER_DATA}


@pytest.mark.parametrize("named", [0, 1, 2])
def test_an_undeclared_scenario_runs_only_where_every_namespace_that_it_uses_is_disposable(named: int) -> None:
    file = read_topology_file(None)
    plan = NamedContext("staging", RunLimits(), print).documented(file)
    namespaces = [plan.of_kind(kind)[0].namespace for kind in _UNDECLARED.needs]
    backend = NamedContext("staging", RunLimits(), print, tuple(namespaces[:named]))
    places = places_for(backend, file, StackOptions(), FoundStack("staging", file, plan))
    _, left_out = assign([SCENARIOS["conformance/cache-state"], _UNDECLARED], places)
    flags = " ".join(f"--disposable {each}" for each in namespaces[named:])
    assert [(each.name, each.reason.partition("only with ")[2]) for each in left_out] == [
        (_UNDECLARED.name, flags)
    ] * bool(flags)


def _as_a_user_has_it(platform: FakePlatform) -> None:
    servers, vhost = platform.servers, platform.plan.of_kind("rabbitmq")[0].facts["vhost"]
    database, broker, wide = platform.plan.of_kind("mysql")[0], servers.broker_access(), Patterns(".*", ".*", ".*")
    servers.sql_access(database.name).make_account("root", "%", "opens-nothing")
    servers.sql_access(database.name).grant(database.facts["user"], "%", "PROCESS", "*.*")
    broker.make_vhost("/")
    broker.make_user("guest", "opens-nothing", ("administrator",))
    broker.permit("orders-service", "/", Patterns("^a", "^b", "^c"))
    broker.permit("orders-service", vhost, wide)
    broker.tag("orders-service", ("monitoring",))
    servers.store_access().set_policy("sav", allowing(["*"], ["s3:ListBucket"], "sav"))


def _found(platform: FakePlatform) -> Any:
    broker = platform.servers.broker()
    return copy.deepcopy(
        (state_of(platform), broker.users(), {each: broker.permissions(each) for each in broker.vhosts()})
    )


def test_mutants_restore_the_state_that_they_found() -> None:
    before: list[Any] = []

    def prepare(platform: FakePlatform) -> None:
        _as_a_user_has_it(platform)
        before.append(_found(platform))

    drill = run(MUTATIONS, prepare)
    assert _found(drill.platform) == before[0]
    skipped = [each.detail["name"] for each in drill.of(MUTANT) if each.detail["message"].startswith("not applied")]
    assert [name.partition(": ")[2].partition(" to ")[0] for name in skipped] == [
        "grant PROCESS on *.*",
        "make the account 'root'@'%'",
        "a user guest",
    ]


@pytest.mark.parametrize(
    ("privilege", "on", "held"),
    [
        ("PROCESS", "*.*", True),
        ("FILE", "*.*", False),
        ("SELECT", "my_shop.*", True),
        ("GRANT OPTION", "my_shop.*", False),
        ("GRANT OPTION", "books.*", True),
        ("ALL PRIVILEGES", "books.*", True),
        ("ALL PRIVILEGES", "other.*", False),
    ],
)
def test_a_privilege_that_is_held_already_is_recognised(privilege: str, on: str, held: bool) -> None:
    grants = (
        "GRANT RELOAD, PROCESS ON *.* TO `a`@`%`",
        r"GRANT ALL PRIVILEGES ON `my\_shop`.* TO `a`@`%`",
        "GRANT SELECT ON `books`.* TO `a`@`%` WITH GRANT OPTION",
    )
    assert is_held(privilege, on, grants) is held


class _StopsInAChange(Safeguard):
    """From the middle of the scenario's n-th change on."""

    def __init__(self, changes: int) -> None:
        self.left = changes

    def raise_if_stopped(self) -> None:
        if self.left <= 0:
            raise Stopped("Stopped: the time limit is over.")

    @contextmanager
    def undoing(self, what: str, undo: Callable[[], object]) -> Iterator[None]:
        self.raise_if_stopped()
        with super().undoing(what, undo):
            self.left -= 1
            yield


@pytest.mark.parametrize(
    ("name", "changes"),
    [
        ("isolation/mutations", 0),
        ("isolation/mutations", 110),
        ("isolation/broker-vhosts", 2),
        ("isolation/mysql-foreign-schemas", 2),
        ("isolation/buckets-keys", 5),
        ("isolation/cache-users", 1),
    ],
)
def test_a_stop_ends_the_scenario_after_its_undo_and_is_no_failure(
    name: str, changes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    before: list[Any] = []
    safeguard = _StopsInAChange(changes)
    monkeypatch.setattr(FakePlatform, "safeguard", safeguard, raising=False)
    drill = run(replace(SCENARIOS[name], needs=MUTATIONS.needs), lambda platform: before.append(_found(platform)))
    assert (drill.result.verdict, "time limit" in drill.result.reason) == (Status.UNKNOWN, True), drill.result.reason
    assert (safeguard.left, _found(drill.platform)) == (0, before[0])
