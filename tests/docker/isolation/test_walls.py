"""The data walls and their mutants on real servers: what a model believes of them is what they do."""

from __future__ import annotations

import random
from collections.abc import Iterator, Mapping
from contextlib import closing

import pytest
from sim.scenarios.isolation import broker, cache, mutants_broker, mutants_cache, mutants_mysql, mutants_store, mysql
from sim.scenarios.isolation import object_store as store
from sim.scenarios.isolation.checks import mysql as mysql_checks
from sim.scenarios.isolation.checks.access import SQL, Access, observed_table
from sim.scenarios.isolation.checks.mutations import Mutations, by_mutant
from sim.scenarios.isolation.databases import DATABASES
from sim.scenarios.isolation.mutant import Mutant, play

from sim.checks.operations import ATTEMPT, MUTANT
from sim.clock import SystemClock
from sim.documented.backends.preparing import StackOptions, prepare
from sim.documented.checks.judging import judge
from sim.documented.containers.lifecycle import start_stack
from sim.documented.containers.stack import DocumentedStack
from sim.documented.containers.startup import Phase
from sim.engine.connection import connect
from sim.history import History, Observation, Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.rabbitmq.permission_probes import BrokerAttempt, Patterns
from sim.topology.load import load_topology, read_topology_file
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Status

_SHARED = (*broker.SCENARIOS, *store.SCENARIOS, *cache.SCENARIOS)
_TOPOLOGY = load_topology()
_DATABASE = "auth-service-mysql"
_DATABASES = (_DATABASE, "orders-service-mysql")


class _Silent:
    def server(self, name: str, phase: Phase, elapsed_s: float) -> None:
        """A test has no use for progress."""


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """The shared servers and two databases: no service is needed to try what it may do."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        client = connect()
        wanted = StackOptions(only=("rabbitmq", "redis", "minio", *_DATABASES))
        order = prepare(client, read_topology_file(None), wanted, print)
        with start_stack(client, order, _Silent()) as found:
            yield found


def _context(stack: DocumentedStack) -> ScenarioContext:
    clock = SystemClock()
    rng = random.Random(1)  # noqa: S311 - repeatable, not secret
    return ScenarioContext(
        "t", _TOPOLOGY, stack.plan, stack.servers, stack.control, clock, rng, History(), clock.now_s()
    )


def _evidence(stack: DocumentedStack, observations: tuple[Observation, ...]) -> Evidence:
    images: Mapping[str, ResolvedImage] = {server.image.component: server.image for server in stack.plan.servers}
    return Evidence(observations, _TOPOLOGY, "development", images)


@pytest.mark.parametrize("scenario", _SHARED, ids=lambda scenario: scenario.name)
def test_a_wall_stands(stack: DocumentedStack, scenario: Scenario) -> None:
    """Every user and key does its work on the shared servers and nothing beside it; the control was seen both ways."""
    context = _context(stack)
    scenario.run(context)
    result = judge(scenario, _evidence(stack, context.history.of("t")))
    assert result.verdict is Status.PASS, (result.reason, result.evidence[:5])


def test_too_wide_permissions_on_the_broker_are_found_and_nothing_is_lost(stack: DocumentedStack) -> None:
    """An idle classic queue stays, a waiting message is not delivered, and a missing exchange is not created."""
    cluster, access, vhost = stack.servers.broker(), stack.servers.broker_access(), _TOPOLOGY.broker.vhost
    tried = [BrokerAttempt("delete-queue", "idle"), BrokerAttempt("consume", "waiting")]
    tried += [BrokerAttempt("redeclare-exchange", "missing"), BrokerAttempt("delete-queue", "missing")]
    cluster.declare_queue("idle", {"x-queue-type": "classic"})
    cluster.declare_queue("waiting", {"x-queue-type": "quorum", "x-delivery-limit": 0})
    access.make_user("wide", "opens-nothing")
    try:
        with closing(cluster.publisher(1)) as publisher:
            assert publisher.publish("", "waiting", b"invoice").outcome is Outcome.OK
        for pattern, code in (("^$", "403"), (".*", "406")):
            access.permit("wide", vhost, Patterns(pattern, pattern, pattern))
            assert [each.code for each in access.attempts("wide", "opens-nothing", vhost, tried)] == [code] * 4
        assert (cluster.waiting("idle"), cluster.get("waiting")) == (0, b"invoice")
        assert (cluster.queue("missing"), "missing" in cluster.exchanges(vhost)) == (None, False)
    finally:
        access.delete_user("wide")
        cluster.delete_queue("idle")
        cluster.delete_queue("waiting")


def test_a_databases_accounts_do_as_they_are_granted(stack: DocumentedStack) -> None:
    """Each statement is allowed or refused by the real server as its grants say, and leaves nothing behind."""
    context = _context(stack)
    before = stack.servers.sql(_DATABASE).accounts(), stack.servers.sql(_DATABASE).schemas()
    for name in ("root", "statements", "foreign-schemas"):
        mysql.OBSERVERS[name](context, stack.plan.server(_DATABASE))
    evidence = _evidence(stack, ())
    expected: dict[object, Access] = {
        question: access
        for table in (mysql_checks.expected_root, mysql_checks.expected_statements, mysql_checks.expected_views)
        for question, access in table(evidence).items()
        if question.server == _DATABASE
    }
    assert observed_table(context.history.of("t"), SQL) == expected
    assert len([o for o in context.history.of("t") if o.op == ATTEMPT]) >= len(expected)
    assert (stack.servers.sql(_DATABASE).accounts(), stack.servers.sql(_DATABASE).schemas()) == before


def test_no_mutant_of_the_shared_servers_survives(stack: DocumentedStack) -> None:
    """Rules, permissions and policies loosened one at a time: each is noticed, and closed again."""
    context = _context(stack)
    makers = (mutants_broker.mutants, mutants_store.mutants, mutants_cache.mutants)
    # Of fourteen alike on the broker some are enough here; the scenario itself tries them all.
    some = (mutant for make in makers for mutant in make(context) if not _left_out(mutant))
    play(context, {scenario.name: scenario.run for scenario in _SHARED}, some)
    verdict = Mutations({s.name: s.judge for s in _SHARED})(_evidence(stack, context.history.of("t")))
    assert verdict.status is Status.PASS, (verdict.reason, verdict.evidence[:10])
    assert verdict.numbers["mutants"] >= 100


def _left_out(mutant: Mutant) -> bool:
    owner = mutant.name.removeprefix("broker: ").partition(" ")[0]
    return mutant.name.startswith("broker: ") and owner not in {"orders-service", "messages-broker-service", "a"}


def test_no_mutant_of_a_database_survives(stack: DocumentedStack) -> None:
    """Grants and accounts added one at a time to one of two servers: each makes its check FAIL, and goes again."""
    context, control = _context(stack), _context(stack)
    mysql.canary(control)
    before = {name: stack.servers.sql(name).accounts() for name in _DATABASES}
    play(context, {}, mutants_mysql.mutants(context))
    lives = [o for o in context.history.of("t") if o.op == MUTANT]
    assert len(lives) >= 40
    assert {o.outcome for o in lives} == {Outcome.OK}, [o.detail for o in lives if o.outcome is not Outcome.OK]
    judges = {scenario.name: scenario.judge for scenario in (DATABASES, *mysql.SCENARIOS)}
    seen = by_mutant(context.history.of("t"))
    for life in lives:
        for check, observations in seen[life.detail["name"]].items():
            verdict = judges[check](_evidence(stack, (*control.history.of("t"), *observations)))
            assert verdict.status is Status.FAIL, (life.detail["name"], check, verdict.reason)
    assert {name: stack.servers.sql(name).accounts() for name in _DATABASES} == before
