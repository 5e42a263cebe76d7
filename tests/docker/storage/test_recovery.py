"""Calibration: real servers stand still for an exactly known time, and each kind of ledger says how long it was."""

from __future__ import annotations

import random
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass, replace
from functools import partial

import pytest
from sim.scenarios.failover import cache_and_store_crash, mysql_crash, shop_drills
from sim.scenarios.failover.broker import broker_drills

from sim.checks.recovery import OperationTimeline, operation_timeline
from sim.clock import SystemClock
from sim.documented.checks.blast_radius import KINDS
from sim.documented.containers.stack import DocumentedStack
from sim.documented.load.probing import RepeatedRequest, probing
from sim.documented.load.publishing import PublishSpec, pipelining
from sim.faults.by_hand import context_on
from sim.history import Outcome, only
from sim.load.writing import Entries, writing
from sim.scenario import ScenarioContext
from sim.support.waiting import poll
from sim.topology.load import parse_topology
from tests.docker.deadlines import DEADLINE_S
from tests.docker.frozen import Still, freeze
from tests.docker.kept import kept_stack

pytestmark = pytest.mark.alone

STACK = "recovery-test"
_PROMISED_S = 0.020
_STEADY, _POLL_S = 10, 0.05
_STEADY_S, _AFTER_S = (1.0, 1.1), 0.6
_TIMES, _MOST_TIMES = 3, 6
_QUEUE, _TABLE, _PREFIX = "sim.recovery", "sim_recovery", "sim.recovery."


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """One service with its database, the gateway, the broker, the store and the cache, up for this module.

    Without limits: the writes can take all of MinIO's 200m, and a throttled server stands still without any fault.
    """
    options = "--only", "questions,api-gateway,minio,redis", "--limits", "none"
    with kept_stack(tmp_path_factory.mktemp("state"), STACK, *options) as found:
        yield found


@dataclass(frozen=True, slots=True)
class Kind:
    """What is tried, as which operation, and which servers stand still."""

    op: str
    servers: tuple[str, ...]
    load: Callable[[ScenarioContext], AbstractContextManager[object]]


def _messages(stack: DocumentedStack) -> Kind:
    broker = stack.servers.broker()
    broker.declare_queue(_QUEUE, {})
    letters = PublishSpec("publish", _QUEUE, "m", broker_drills.RATE_PER_S)
    return Kind("publish", broker.nodes, lambda context: pipelining(context, broker.pipeline(1), letters))


def _rows(stack: DocumentedStack) -> Kind:
    topology = parse_topology(stack.saved.topology, "the stack's topology")
    database = topology.databases["questions"]
    server = stack.servers.sql(database.deployment)
    entries = Entries("row", server.name, "r", mysql_crash._LOAD.rate_per_s, mysql_crash._LOAD.writers)
    ledger_store = partial(server.ledger_store, database.schema_name, _TABLE)

    def load(context: ScenarioContext) -> AbstractContextManager[object]:
        ledger_store().clear()  # Rows of an earlier measurement have the same keys.
        return writing(context, entries, ledger_store)

    return Kind("row", (server.name,), load)


def _entries(stack: DocumentedStack) -> Kind:
    cache = stack.servers.cache()
    entries = Entries(
        "entry", cache.name, "e", cache_and_store_crash._CACHE.rate_per_s, cache_and_store_crash._CACHE.writers
    )
    return Kind("entry", (cache.name,), lambda context: writing(context, entries, partial(cache.ledger_store, _PREFIX)))


def _objects(stack: DocumentedStack) -> Kind:
    store = stack.servers.object_store()
    topology = parse_topology(stack.saved.topology, "the stack's topology")
    bucket = next(iter(topology.object_store.buckets)).name
    entries = Entries(
        "object", store.name, "o", cache_and_store_crash._OBJECTS.rate_per_s, cache_and_store_crash._OBJECTS.writers
    )
    return Kind(
        "object", (store.name,), lambda context: writing(context, entries, partial(store.ledger_store, bucket, _PREFIX))
    )


def _requests(stack: DocumentedStack) -> Kind:
    gateway = stack.servers.gateway()
    ask = partial(gateway.request, "GET", KINDS["questions"])
    questions = {"questions": RepeatedRequest(ask, shop_drills._WATCHED_PER_S, shop_drills._ASKERS, insists=True)}
    return Kind("call", (gateway.name,), lambda context: probing(context, questions))


def _serves_again(context: ScenarioContext, kind: Kind, still: Still) -> bool:
    return any(
        o.outcome is Outcome.OK and o.t_s > still.to_s - context.origin_s for o in only(context.history, kind.op)
    )


def _measure(stack: DocumentedStack, kind: Kind, rng: random.Random) -> tuple[Still, OperationTimeline] | None:
    clock = SystemClock()
    context = context_on(stack, parse_topology(stack.saved.topology, "the stack's topology"), clock)
    with kind.load(context):
        ends_s = clock.now_s() + DEADLINE_S
        while len(only(context.history, kind.op)) < _STEADY and clock.now_s() < ends_s:
            time.sleep(_POLL_S)
        time.sleep(rng.uniform(*_STEADY_S))
        still = freeze(stack, kind.servers, rng.uniform(0.5, 1.2))
        time.sleep(_AFTER_S)
        poll(lambda: _serves_again(context, kind, still), clock, deadline_s=DEADLINE_S)
    found = operation_timeline(only(context.history, kind.op), still.from_s - context.origin_s)
    if found is None:
        return None
    return replace(still, from_s=still.from_s - context.origin_s, to_s=still.to_s - context.origin_s), found


def _errors_s(stack: DocumentedStack, kind: Callable[[DocumentedStack], Kind]) -> list[float]:
    """By how much three outages of a drawn length were measured too long. Fails the test if three cannot be measured.

    A measurement does not count if answers stalled for longer than the promise without any fault, if the outage's true
    length is not known to half of it, or if it says itself that it is coarser.
    """
    tried, rng = kind(stack), random.Random(kind.__name__)  # noqa: S311 - repeatable, not secret
    errors_s, coarse = [], []
    for _ in range(_MOST_TIMES):
        measured = _measure(stack, tried, rng)
        assert measured is not None, "two operations must succeed before the servers stand still"
        still, seen = measured
        found, unknown_s = seen.around(still.from_s, still.to_s), still.most_s - still.least_s
        if unknown_s <= _PROMISED_S / 2 and max(seen.stall_s, found.resolution_s) <= _PROMISED_S:
            errors_s.append(found.rto_s - still.length_s)
        else:
            coarse.append({"unknown_s": unknown_s, "stall_s": seen.stall_s, "resolution_s": found.resolution_s})
        if len(errors_s) == _TIMES:
            return errors_s
    pytest.fail(f"Only {len(errors_s)} measurements of {tried.op} were fine enough. Is the machine busy? {coarse}")


@pytest.mark.parametrize("kind", [_rows, _entries, _objects])
def test_a_known_outage_is_measured_to_twenty_milliseconds(
    stack: DocumentedStack, kind: Callable[[DocumentedStack], Kind]
) -> None:
    """The median error of three counts."""
    errors_s = _errors_s(stack, kind)
    assert statistics.median(map(abs, errors_s)) <= _PROMISED_S, errors_s


@pytest.mark.parametrize(("kind", "recovery_s"), [(_messages, 0.1), (_requests, 0.05)])
def test_an_outage_behind_a_broker_is_measured_too_long_by_no_more_than_its_recovery_and_twenty_milliseconds(
    stack: DocumentedStack, kind: Callable[[DocumentedStack], Kind], recovery_s: float
) -> None:
    """These do not serve again at once: a queue's members must see each other, and a gateway its broker."""
    errors_s = _errors_s(stack, kind)
    assert -_PROMISED_S <= statistics.median(errors_s) <= _PROMISED_S + recovery_s, errors_s
