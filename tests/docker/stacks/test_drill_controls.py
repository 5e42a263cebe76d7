"""What a drill must catch on real servers: things lost by settings, and ledgers that forget or are told twice."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

import pytest
from sim.scenarios.failover import cache_and_store_crash, durability, mysql_crash
from sim.scenarios.failover.broker import broker_drills
from sim.scenarios.failover.broker.broker_drills import OUTAGE_S, Drill, broker_drill
from sim.scenarios.failover.checks.broker_drills import Promise

from sim.checks.operations import PUBLISH, WRITE
from sim.clock import SystemClock
from sim.documented.checks.judging import judge
from sim.documented.containers.stack import DocumentedStack
from sim.documented.load.consuming import ConsumerSpec
from sim.documented.record import ScenarioResult
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.faults.kill import Kill
from sim.history import History, Observation, Outcome, only
from sim.scenario import Evidence, Scenario
from sim.scenarios import SCENARIOS
from sim.support.waiting import poll
from sim.topology.load import parse_topology
from sim.verdict import Status
from tests.docker.deadlines import DEADLINE_S
from tests.docker.frozen import freeze_before_it_writes
from tests.docker.kept import kept_stack

STACK = "drill-controls"
_SERVERS = "rabbitmq-cluster,redis,questions-service-mysql,contacts-service-mysql"
_LOG_WRITER = "innodb_log_writer_threads"
_FORGOTTEN = {f"m-{number:06d}" for number in range(20, 25)}
_LAST_DOUBLED = 34
_DOUBLED = tuple(f"m-{number:06d}" for number in range(30, _LAST_DOUBLED + 1))


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """The broker's three nodes, the cache and two databases, up for this module, in a state folder of its own."""
    with kept_stack(tmp_path_factory.mktemp("state"), STACK, "--only", _SERVERS) as found:
        yield found


@pytest.fixture
def nothing_comes_late(monkeypatch: pytest.MonkeyPatch) -> None:
    """What these drills lose is lost: there is no use in waiting for it."""
    monkeypatch.setattr(broker_drills, "LATE_S", 3.0)


class ForgetfulHistory(History):
    """Some messages that were published it never writes down."""

    def append(self, observation: Observation) -> None:
        if observation.op != PUBLISH or observation.detail["id"] not in _FORGOTTEN:
            super().append(observation)


def _played(stack: DocumentedStack, drill: Scenario, history: History | None = None) -> ScenarioResult:
    topology = parse_topology(stack.saved.topology, "the stack's topology")
    clock, found = SystemClock(), history or History()
    ScenarioRunner(topology, stack, clock, 7, found, clock.now_s()).run([drill], lambda *_: None)
    images = {server.image.component: server.image for server in stack.plan.servers}
    return judge(drill, Evidence(found.of(drill.name), topology, "development", images))


@pytest.mark.usefixtures("nothing_comes_late")
def test_a_queue_turned_classic_fails_the_leaders_drill_and_names_the_lost(
    stack: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Same messages, same death, no copies: what was acknowledged and not yet consumed is gone, by its ids."""
    classic = {**broker_drills.MAIN_QUEUE_ARGUMENTS, "x-queue-type": "classic"}
    monkeypatch.setattr(broker_drills, "MAIN_QUEUE_ARGUMENTS", classic)
    # Only what the consumer has not fetched can be lost. With its usual 100 that is nothing if the load starts late.
    monkeypatch.setattr(broker_drills, "ConsumerSpec", partial(ConsumerSpec, prefetch=10))
    monkeypatch.setattr(broker_drills, "STEADY_S", 5.0)
    # Nobody else can lead such a queue: there is no use in waiting a minute for it.
    monkeypatch.setattr(broker_drills, "RECOVERY_DEADLINE_S", 4.0)
    result = _played(stack, SCENARIOS["failover/broker-leader"])
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.numbers["lost"] > 0
    assert any("acknowledged messages lost: m-0" in line for line in result.evidence), result.evidence


@pytest.mark.usefixtures("nothing_comes_late")
def test_consumers_that_acknowledge_first_fail_their_drill(
    stack: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """What they had in hand when they died was acknowledged and never worked off."""
    monkeypatch.setattr(broker_drills, "ConsumerSpec", partial(ConsumerSpec, acknowledges_first=True))
    result = _played(stack, SCENARIOS["failover/consumer-dies"])
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.numbers["lost"] > 0


def test_a_cache_without_its_append_only_file_fails_its_drill(
    stack: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Entries acknowledged long before the death are gone with it, beyond the second that it may cost."""
    # Some must be older than the bound, also when the first are written seconds late.
    monkeypatch.setattr(cache_and_store_crash, "_CACHE", replace(cache_and_store_crash._CACHE, steady_s=6.0))
    stack.servers.cache().configure("appendonly", "no")
    result = _played(stack, SCENARIOS["failover/cache-entries"])
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.numbers["rpo_ms"] > 1000


def test_databases_that_write_their_log_once_a_second_fail_their_drill(
    stack: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Transactions that were committed in the last second before the death are gone with the process."""
    history = History()

    def commits() -> int:
        return sum(o.outcome is Outcome.OK for o in only(history, WRITE))

    def wait_for_a_new_commit() -> None:
        wanted = commits() + mysql_crash._LOAD.writers + 1  # each writer may have one under way
        assert poll(lambda: commits() >= wanted, stack.clock, deadline_s=DEADLINE_S, poll_s=0.01)

    def kill_with_a_commit_in_memory(server: str, ready: Callable[[], bool]) -> Kill:
        """A kill right after the log was written would lose nothing."""
        freeze_before_it_writes(stack, server, wait_for_a_new_commit)
        return Kill(server, ready)

    monkeypatch.setattr(durability, "Kill", kill_with_a_commit_in_memory)
    for server in stack.plan.of_kind("mysql"):
        sql = stack.servers.sql(server.name)
        sql.set_global("innodb_flush_log_at_trx_commit", "0")
        # Where MySQL runs these threads, they write each commit within milliseconds. MariaDB has none.
        if sql.variables(_LOG_WRITER):
            sql.set_global(_LOG_WRITER, "0")
    result = _played(stack, SCENARIOS["failover/mysql-commits"], history)
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.numbers["rpo_ms"] > 0
    assert result.numbers["lost"] > 0


def test_a_ledger_that_forgets_and_a_message_sent_twice_are_caught(stack: DocumentedStack) -> None:
    """No pass for a publisher whose count does not add up; what nobody sent and what came twice is counted."""

    def send_again(drill: Drill) -> None:
        # A copy that came before its original would have overtaken other messages.
        assert drill.wait(lambda: len(drill.load.confirmed_sent_s) >= _LAST_DOUBLED, DEADLINE_S)
        publisher = drill.broker.publisher(1)
        for message in _DOUBLED:
            publisher.publish("", drill.queue, message.encode(), persistent=False)
        publisher.close()
        drill.wait_under_load(OUTAGE_S)

    claim = "Nothing breaks, and the rig is at fault."
    told_twice = broker_drill("told-twice", claim, send_again, Promise(faults=0), source="the rig's own control")
    result = _played(stack, told_twice, ForgetfulHistory())
    assert result.verdict is Status.UNKNOWN, (result.reason, result.evidence)
    assert "the publisher did not finish cleanly" in result.reason
    assert (result.numbers["unexpected"], result.numbers["duplicated"]) == (len(_FORGOTTEN), len(_DOUBLED))
    assert any("delivered more than once" in line and _DOUBLED[0] in line for line in result.evidence), result.evidence
