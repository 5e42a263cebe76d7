"""Publishes ten thousand malformed messages directly to the services' queues.

Nearly all of them must be dead-lettered. A few are unusual but valid requests, whose replies are counted in a queue of
this scenario. An event that a service does not subscribe to is ignored, like any broadcast.
"""

from __future__ import annotations

import json
import random
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome, only
from sim.scenario import Scenario, ScenarioContext
from sim.services.contract.events import EVENT_BY_NAME, EVENTS
from sim.services.contract.message import DEADLINE, IDENTITY, METHOD, PATH, QUERY, REQUEST
from sim.services.contract.queues import QueueSpec, dead_letter_queue, requests_queue, service_queues
from sim.stacks.effects import Stopped
from sim.support.waiting import poll
from sim.topology.model import Topology

from ..broker_cleanup import PROBE_HEADER, deleting_queues
from .checks.bad_messages import AFTER, ANSWERED, BEFORE, DEAD, IGNORED, judge_flood
from .selling import until
from .shoppers import enrol

_MESSAGES = 10_000
_PUBLISHERS = 16
_PUBLISH_DEADLINE_S = 600.0
_DRAINED_S = 180.0
_DEAD_LETTERED_S = 30.0
_ANSWERED_S = 60.0
_SHOP_DEADLINE_S = 60.0
_JSON_NESTING = 20_000
_HUGE_BYTES = 60_000


@dataclass(frozen=True, slots=True)
class _Message:
    """``is_request``: the message is a valid request by the contract, so its consumer must reply."""

    body: bytes
    headers: Mapping[str, Any]
    properties: Mapping[str, str]
    is_request: bool = False


def _malformed_messages(rng: random.Random, reply_to: str) -> Iterator[_Message]:
    """Endless malformed messages: each kind in turn, with new random content."""
    names = [event.name for event in EVENTS]
    while True:
        number = f"{rng.getrandbits(96):024x}"
        asked = {"type": REQUEST, "message_id": number, "reply_to": reply_to}
        good = {METHOD: "GET", PATH: "/ping"}
        yield _Message(rng.randbytes(rng.randrange(400)), {}, {})
        yield _Message(b"", {}, {"type": REQUEST})
        yield _Message(b"{}", {METHOD: rng.getrandbits(30), PATH: ["/", {"a": True}], QUERY: None}, asked)
        yield _Message(b"{}", {METHOD: "GET", PATH: "/" + "x" * _HUGE_BYTES}, asked)
        yield _Message(b"[" * _JSON_NESTING, {METHOD: "POST", PATH: ""}, asked, is_request=True)
        yield _Message(b'{"a":' * _JSON_NESTING, good, {**asked, "message_id": "sim-replayed"}, is_request=True)
        yield _Message(rng.randbytes(64), {**good, IDENTITY: rng.randbytes(20).hex()}, asked)
        yield _Message(b"{}", {**good, DEADLINE: "tomorrow"}, asked)
        yield _Message(b"null", {**good, "traceparent": "00-" + "z" * 500}, {**asked, "message_id": "é" * 80})
        yield _Message(rng.randbytes(100), {}, {"type": rng.choice(names), "message_id": number, "app_id": "nobody"})
        yield _Message(b'{"order_id": 7, "lines": {}}', {}, {"type": rng.choice(names), "message_id": number})
        yield _Message(
            json.dumps({"x": "y" * _HUGE_BYTES}).encode(), {}, {"type": "no.such.event", "message_id": number}
        )


def _expected_result(queue: QueueSpec, message: _Message, subscriptions: Mapping[str, frozenset[str]]) -> str:
    """What the contract requires for this message in this queue. ``subscriptions``: events by deployment."""
    if queue.name == requests_queue(queue.owner):
        return ANSWERED if message.is_request else DEAD
    event = EVENT_BY_NAME.get(message.properties.get("type", ""))
    return IGNORED if event is not None and event.name not in subscriptions[queue.owner] else DEAD


def _subscriptions(topology: Topology) -> Mapping[str, frozenset[str]]:
    """Deployment → the events it subscribes to."""
    return {
        service.name: frozenset(event.name for event in EVENTS if key in event.subscribers)
        for key, service in topology.services.items()
    }


def _reply_queue(mark: str) -> str:
    """The name of the queue for replies."""
    return f"sim.answers-{mark}"


def _run(context: ScenarioContext, messages: int) -> None:
    pods = [server.name for server in (*context.plan.of_kind("gateway"), *context.plan.of_kind("service"))]
    deployments = {key: service.name for key, service in context.topology.services.items()}
    queues = service_queues(deployments)
    mark = f"{context.rng.getrandbits(48):012x}"
    shopper = enrol(context, stays=True)
    answers = _reply_queue(mark)
    with deleting_queues(context, (answers,)):
        context.servers.broker().declare_queue(answers)
        _record_pods(context, pods, BEFORE)
        _publish_all(context, queues, messages, mark)
        _record_drained(context, [queue.name for queue in queues])
        _record_replies(context, answers)
    dead = _take_dead_letters(context, [dead_letter_queue(d) for d in deployments.values()], mark)
    context.record(ops.DRAINED, "dead letters", Outcome.OK, messages=0, dead=dead)
    for path in ("/api/auth/me", "/api/products?limit=1", "/api/baskets/current", "/api/orders?limit=1"):
        answered = until(context, lambda path=path: shopper.ask("GET", path).accepted, _SHOP_DEADLINE_S, poll_s=0.25)  # type: ignore[misc]
        context.record(ops.WELL, path, Outcome.OK if answered else Outcome.FAILED, actor="customer")
    _record_pods(context, pods, AFTER)


def _publish_all(context: ScenarioContext, queues: Sequence[QueueSpec], messages: int, mark: str) -> None:
    """Publish all messages, with several publishers in parallel."""
    shares = [messages // _PUBLISHERS] * _PUBLISHERS
    shares[0] += messages - sum(shares)
    seeds = [context.rng.getrandbits(32) for _ in shares]
    threads = [
        threading.Thread(target=_publish_share, args=(context, queues, share, seed, mark), daemon=True)
        for share, seed in zip(shares, seeds, strict=True)
    ]
    for thread in threads:
        thread.start()
    until(context, lambda: not any(thread.is_alive() for thread in threads), _PUBLISH_DEADLINE_S, poll_s=0.25)


@contextmanager
def _until_stopped() -> Iterator[None]:
    """For a thread: the scenario meets the same stop, and ends."""
    with suppress(Stopped):
        yield


@_until_stopped()
def _publish_share(context: ScenarioContext, queues: Sequence[QueueSpec], count: int, seed: int, mark: str) -> None:
    rng = random.Random(seed)  # noqa: S311 - reproducible, not secret
    publisher = context.servers.broker().publisher(seed)
    malformed, subscriptions = _malformed_messages(rng, _reply_queue(mark)), _subscriptions(context.topology)
    outcomes = dict.fromkeys(Outcome, 0)
    expected = dict.fromkeys((DEAD, ANSWERED, IGNORED), 0)
    try:
        for _ in range(count):
            context.safeguard.raise_if_stopped()
            message, queue = next(malformed), rng.choice(queues)
            sent = publisher.publish(
                "",
                queue.name,
                message.body,
                headers={**message.headers, PROBE_HEADER: mark},
                properties=message.properties,
                timeout_s=10.0,
            )
            outcomes[sent.outcome] += 1
            # Only confirmed messages have an expected result; unconfirmed ones may not have arrived.
            expected[_expected_result(queue, message, subscriptions)] += sent.outcome is Outcome.OK
    finally:
        publisher.close()
        counts = {outcome.value.lower(): number for outcome, number in outcomes.items()}
        context.record(ops.FLOOD, "queues", Outcome.OK, actor="publisher", **counts, **expected)


def _record_drained(context: ScenarioContext, queues: list[str]) -> None:
    """Wait until every queue is empty, as reported by its leader, or until the deadline."""
    broker = context.servers.broker()
    ends_s = context.clock.now_s() + _DRAINED_S
    for name in queues:
        seen: list[int | SimError] = []

        def empty(name: str = name, seen: list[int | SimError] = seen) -> bool:
            try:
                seen[:] = [broker.waiting(name)]
            except SimError as error:
                seen[:] = [error]  # the queue may have no leader at the moment; retry until the deadline
            return seen == [0]

        until(context, empty, max(0.0, ends_s - context.clock.now_s()), poll_s=0.5)
        if isinstance(seen[0], SimError):
            context.record(ops.DRAINED, name, Outcome.INDETERMINATE, message=str(seen[0]))
        else:
            context.record(ops.DRAINED, name, Outcome.OK, messages=seen[0])


def _take_dead_letters(context: ScenarioContext, queues: Sequence[str], mark: str) -> int:
    """Remove the dead letters, waiting until all expected ones have arrived or the deadline passes.

    Messages on their way from one queue to the other are counted in neither.
    """
    broker = context.servers.broker()
    expected_dead = _expected_count(context, DEAD)
    taken = [0]

    def complete() -> bool:
        taken[0] += sum(broker.take_marked(queue, PROBE_HEADER, mark) for queue in queues)
        return taken[0] >= expected_dead

    until(context, complete, _DEAD_LETTERED_S, poll_s=0.5)
    return taken[0]


def _record_replies(context: ScenarioContext, answers: str) -> None:
    """Record the number of replies once all expected ones have arrived or the deadline passes."""
    expected = _expected_count(context, ANSWERED)
    try:
        replies = poll(
            lambda: context.servers.broker().waiting(answers),
            context.clock,
            deadline_s=_ANSWERED_S,
            satisfied=lambda count: count >= expected,
            poll_s=0.5,
        )
    except SimError as error:
        context.record(ops.REPLIES, answers, Outcome.INDETERMINATE, message=str(error))
    else:
        context.record(ops.REPLIES, answers, Outcome.OK, replies=replies)


def _expected_count(context: ScenarioContext, result: str) -> int:
    """How many of the published messages must have that result."""
    return sum(int(o.detail.get(result, 0)) for o in only(context.history.of(context.scenario), ops.FLOOD))


def _record_pods(context: ScenarioContext, pods: list[str], phase: str) -> None:
    for pod in pods:
        try:
            state = context.control.state(pod)
        except SimError as error:
            context.record(ops.POD, pod, Outcome.INDETERMINATE, phase=phase, message=str(error))
            continue
        context.record(
            ops.POD,
            pod,
            Outcome.OK,
            phase=phase,
            state=state.state,
            started_at=state.started_at,
            oom_killed=state.oom_killed,
        )


def bad_messages(messages: int = _MESSAGES) -> Scenario:
    return Scenario(
        name="platform/bad-messages",
        claim=f"{messages:,} malformed messages are answered or dead-lettered, no pod restarts, and the shop "
        "keeps working.",
        section="6",
        needs=("gateway", "service", "rabbitmq"),
        all_services=True,
        run=lambda context: _run(context, messages),
        judge=judge_flood(messages),
        essential=False,
        parameters={"messages": float(messages)},
    )
