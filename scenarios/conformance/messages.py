"""Section 6: how RabbitMQ handles messages: routing, confirms, redelivery, expiry, dead letters."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.facts import Fact, Inconclusive, ask, equals, until
from sim.documented.topology.plan.access import unclaimed_queue
from sim.scenario import Evidence, Scenario, ScenarioContext

from ..broker_cleanup import PROBE_HEADER
from .broker import broker_scenario
from .queues import (
    Binding,
    TestMessage,
    collect,
    probe_prefix,
    probe_queues,
    publishing,
    route,
    send,
)

_SECTION = "6"
_BATCH = 20
_TTL_MS = 300
_EXPIRY_DEADLINE_S = 10.0
_ONLINE_DEADLINE_S = 10.0

# Bindings per exchange type, and test messages with the queues that each must reach.
_BINDINGS: Mapping[str, tuple[Binding, ...]] = {
    "direct": (Binding("created", "orders.created"), Binding("paid", "orders.paid")),
    "topic": (Binding("all", "#"), Binding("orders", "orders.*"), Binding("created", "*.created")),
    "fanout": (Binding("first"), Binding("second", "ignored"), Binding("third")),
    "headers": (
        Binding("all", arguments={"x-match": "all", "kind": "order", "region": "eu"}),
        Binding("any", arguments={"x-match": "any", "kind": "order", "region": "eu"}),
    ),
}
_MESSAGES: Mapping[str, tuple[TestMessage, ...]] = {
    "direct": (
        TestMessage("exact", "orders.created", reaches=("created",)),
        TestMessage("other", "orders.paid", reaches=("paid",)),
        TestMessage("near", "orders.created.late"),
    ),
    "topic": (
        TestMessage("both", "orders.created", reaches=("all", "orders", "created")),
        TestMessage("domain", "orders.paid", reaches=("all", "orders")),
        TestMessage("too-long", "orders.paid.late", reaches=("all",)),
    ),
    "fanout": (TestMessage("broadcast", "whatever", reaches=("first", "second", "third")),),
    "headers": (
        TestMessage("both", headers={"kind": "order", "region": "eu"}, reaches=("all", "any")),
        TestMessage("half", headers={"kind": "order", "region": "us"}, reaches=("any",)),
        TestMessage("neither", headers={"kind": "basket"}),
    ),
}


def _once(context: ScenarioContext, op: str, question: Callable[[], Any]) -> None:
    ask(context, op, context.topology.broker.name, question)


def _on_cluster(value: Any) -> Callable[[Evidence], Mapping[str, Any]]:
    return lambda evidence: {evidence.topology.broker.name: value}


def _routing(kind: str, claim: str) -> Scenario:
    def run(context: ScenarioContext) -> None:
        cluster = context.servers.broker()
        for exchange in context.topology.broker.exchanges:
            if exchange.type == kind:
                question = functools.partial(route, context, cluster, exchange.name, _BINDINGS[kind], _MESSAGES[kind])
                ask(context, ops.ROUTE, exchange.name, question)

    def expected(evidence: Evidence) -> Mapping[str, Any]:
        reached = {message.label: sorted(message.reaches) for message in _MESSAGES[kind]}
        return {exchange.name: reached for exchange in evidence.topology.broker.exchanges if exchange.type == kind}

    fact = Fact(ops.ROUTE, _SECTION, expected, _route_problem, f"a {kind} exchange routes as AMQP specifies")
    return broker_scenario(f"exchange-{kind}", claim, run, fact)


def _route_problem(observed: Any, documented: Any) -> str:
    wrong = [
        equals(f"where {label!r} arrived")(sorted(observed.get(label, ())), queues)
        for label, queues in documented.items()
    ]
    return "; ".join(problem for problem in wrong if problem)


def _quorum_by_default(context: ScenarioContext) -> None:
    cluster = context.servers.broker()
    name = f"{probe_prefix(context)}default"

    def declared() -> dict[str, Any]:
        with probe_queues(context, {name: None}):
            seen = until(
                context, lambda: cluster.queue(name) or {}, lambda q: len(q.get("online", ())) == 3, _ONLINE_DEADLINE_S
            )
        return {
            "type": seen.get("type"),
            "members": len(seen.get("members", ())),
            "online": len(seen.get("online", ())),
        }

    _once(context, ops.DECLARE, declared)


def _quorum_problem(observed: Any, documented: Any) -> str:
    kind, members = documented
    problems = (
        equals("queue type")(observed["type"], kind),
        equals("replicas")(observed["members"], members),
        equals("replicas online")(observed["online"], members),
    )
    return "; ".join(problem for problem in problems if problem)


def _confirms(context: ScenarioContext) -> None:
    cluster = context.servers.broker()
    name = f"{probe_prefix(context)}confirms"

    def published() -> dict[str, Any]:
        messages = [TestMessage(f"letter-{number}", name) for number in range(_BATCH)]
        with probe_queues(context, {name: None}):
            with publishing(context, cluster) as publisher:
                confirmed = sum(send(publisher, "", message) for message in messages)
            kept = len(set(collect(context, cluster, name, _BATCH)))
        return {"confirmed": confirmed, "kept": kept}

    _once(context, ops.PUBLISH, published)


def _unroutable(context: ScenarioContext) -> None:
    """Publish a routable message before and after: if none is confirmed, a missing confirm proves nothing."""
    cluster = context.servers.broker()
    prefix = probe_prefix(context)
    kept, nowhere = f"{prefix}kept", f"{prefix}nowhere"

    def returned() -> dict[str, Any]:
        with probe_queues(context, {kept: None}), publishing(context, cluster) as publisher:
            before = send(publisher, "", TestMessage("before", kept))
            lost = send(publisher, "", TestMessage("lost", nowhere))
            after = send(publisher, "", TestMessage("after", kept))
        return {"routable": before and after, "returned": not lost}

    _once(context, ops.PUBLISH_NOWHERE, returned)


def _unroutable_problem(observed: Any, _documented: Any) -> str:
    if not observed["routable"]:
        return Inconclusive("not even a routable message was confirmed")
    return "" if observed["returned"] else "an unroutable message was confirmed and dropped, documented returned"


def _redelivery(context: ScenarioContext) -> None:
    cluster = context.servers.broker()
    name = f"{probe_prefix(context)}redelivery"

    def redelivered() -> dict[str, Any]:
        with probe_queues(context, {name: None}):
            with publishing(context, cluster) as publisher:
                send(publisher, "", TestMessage("failing", name))
            first = until(
                context,
                lambda: cluster.get(name, acknowledge=False, requeue=True),
                lambda body: body is not None,
                _EXPIRY_DEADLINE_S,
            )
            again = collect(context, cluster, name, 1)
        return {"first": (first or b"").decode(), "again": again}

    _once(context, ops.REDELIVER, redelivered)


def _rejection(context: ScenarioContext) -> None:
    _dead_letters(context, ops.REJECT, {})


def _expiry(context: ScenarioContext) -> None:
    _dead_letters(context, ops.EXPIRE, {"x-message-ttl": _TTL_MS})


def _dead_letters(context: ScenarioContext, op: str, arguments: Mapping[str, Any]) -> None:
    """Follow a message to the dead-letter queue that the broker's own policy selects, and remove it from there."""
    cluster, dead = context.servers.broker(), unclaimed_queue(context.topology.broker)
    prefix = probe_prefix(context)
    work = f"{prefix}work"

    def followed() -> dict[str, Any]:
        with probe_queues(context, {work: arguments}):
            with publishing(context, cluster) as publisher:
                send(publisher, "", TestMessage("failing", work), prefix)
            if op == "reject":
                until(
                    context,
                    lambda: cluster.get(work, acknowledge=False),
                    lambda body: body is not None,
                    _EXPIRY_DEADLINE_S,
                )
            arrived = until(context, lambda: cluster.take_marked(dead, PROBE_HEADER, prefix), bool, _EXPIRY_DEADLINE_S)
            left = cluster.get(work)
        return {"dead_letter": "failing" if arrived else "", "left": (left or b"").decode()}

    _once(context, op, followed)


def _fields(documented: Mapping[str, Any]) -> Callable[[Any, Any], str]:
    def problem(observed: Any, _documented: Any) -> str:
        wrong = [equals(name.replace("_", " "))(observed.get(name), value) for name, value in documented.items()]
        return "; ".join(sentence for sentence in wrong if sentence)

    return problem


_DEAD_LETTERED = _fields({"dead_letter": "failing", "left": ""})

SCENARIOS = (
    broker_scenario(
        "quorum-by-default",
        "A queue declared without arguments is a quorum queue with a replica online on each node.",
        _quorum_by_default,
        Fact(
            ops.DECLARE,
            _SECTION,
            lambda e: {e.topology.broker.name: (e.topology.broker.default_queue_type, e.topology.broker.replicas)},
            _quorum_problem,
            "a queue without arguments is replicated to every node",
        ),
    ),
    _routing("direct", "A direct exchange routes a message to the queues bound with exactly its routing key."),
    _routing("topic", "A topic exchange routes a message to the queues whose binding pattern matches its routing key."),
    _routing("fanout", "A fanout exchange routes a message to every bound queue, whatever the routing key."),
    _routing("headers", "A headers exchange routes a message to the queues whose binding arguments match its headers."),
    broker_scenario(
        "confirms",
        "Every message that the broker confirms to a publisher is in the queue.",
        _confirms,
        Fact(
            ops.PUBLISH,
            _SECTION,
            _on_cluster(None),
            _fields({"confirmed": _BATCH, "kept": _BATCH}),
            f"{_BATCH} publishes confirmed and found",
        ),
    ),
    broker_scenario(
        "unroutable",
        "An unroutable message is returned to its publisher, not dropped.",
        _unroutable,
        Fact(
            ops.PUBLISH_NOWHERE,
            _SECTION,
            _on_cluster(None),
            _unroutable_problem,
            "an unroutable message was returned",
        ),
    ),
    broker_scenario(
        "redelivery",
        "A message that its consumer requeues is redelivered once.",
        _redelivery,
        Fact(
            ops.REDELIVER,
            _SECTION,
            _on_cluster(None),
            _fields({"first": "failing", "again": ["failing"]}),
            "a requeued message was redelivered",
        ),
    ),
    broker_scenario(
        "dead-letters",
        "A message that its consumer rejects ends in the dead-letter queue.",
        _rejection,
        Fact(ops.REJECT, _SECTION, _on_cluster(None), _DEAD_LETTERED, "a rejected message was dead-lettered"),
    ),
    broker_scenario(
        "message-expiry",
        "A message whose TTL has expired moves from its queue to the dead-letter queue.",
        _expiry,
        Fact(ops.EXPIRE, _SECTION, _on_cluster(None), _DEAD_LETTERED, "an expired message was dead-lettered"),
    ),
)
