"""The common procedure of all RabbitMQ drills: a queue under load, a fault, recovery, draining; all of it recorded.

Drills differ in their fault (what fails, and for how long), their consumers, and what must hold.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from typing import Any

from sim.checks import operations as ops
from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.documented.load.consuming import ConsumerSpec, ConsumerState, consuming
from sim.documented.load.new_connections import PATIENCE_S, new_connections
from sim.documented.load.publishing import PublishSpec, pipelining, publish_one
from sim.errors import SimError, Unreachable
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster, ConsumerMode, Pipeline
from sim.support.waiting import poll

from ...broker_cleanup import SELF_REMOVAL
from ..checks.broker_drills import AFTER, BEFORE, Promise, judge_broker_drill
from .draining import drain, drain_to_the_end
from .leader_watch import LeaderWatch, watching

ASYNC: tuple[ConsumerMode, ...] = ("async",)
POLLING: tuple[ConsumerMode, ...] = ("polling",)
MIXED: tuple[ConsumerMode, ...] = ("async", "polling")

RATE_PER_S = 100.0
READ_PER_S = 50.0
"""Half the publishing rate, so that the queue always has messages that could be lost."""
STEADY_S = 2.5
OUTAGE_S = 4.0
CONTROL_MESSAGES = 50
MEMBERS_DEADLINE_S = 60.0
_CONFIRMS_BEFORE = _CONFIRMS_AFTER = 20
_CONFIRMS_DEADLINE_S = 30.0
LATE_S = 40.0
"""How long to wait, at the end of a drill, for acknowledged messages that have not arrived."""

# No queue type is given, so the platform's default applies, documented as quorum (section 6). All messages are
# transient. Quorum queues store and replicate them anyway ("Quorum Queues", feature matrix), so messages survive only
# because of the queue type. The control queue differs only in that type.
MAIN_QUEUE_ARGUMENTS: Mapping[str, Any] = {**SELF_REMOVAL}
CONTROL_QUEUE_ARGUMENTS: Mapping[str, Any] = {**SELF_REMOVAL, "x-queue-type": "classic"}

UNREPLICATED = "(transient, in a classic queue on the killed node)"
EARLY_ACK = "(delivered to a consumer that acknowledges before processing)"
"""Possible values of ``control`` in :class:`Promise`: messages that the same fault is expected to lose."""
_EARLY_ACK_PER_S = 5.0


@dataclass(slots=True)
class Drill:
    """The state of a running drill, for use by its fault. ``early_ack`` is the control's consumer, if there is one."""

    context: ScenarioContext
    broker: BrokerCluster
    queue: str
    pipeline: Pipeline
    load: Progress
    watch: LeaderWatch
    reading: ConsumerState
    early_ack: ConsumerState | None = None

    @property
    def leader(self) -> str:
        """The node that currently leads the queue. Raises Unreachable when there is none."""
        found = self.broker.queue(self.queue) or {}
        if not found.get("leader"):
            raise Unreachable(f"Queue {self.queue} has no leader.")
        return str(found["leader"])

    @property
    def followers(self) -> tuple[str, ...]:
        leader = self.leader
        return tuple(node for node in self.broker.nodes if node != leader)

    def wait_under_load(self, seconds: float) -> None:
        """Wait this long under load; less if the publisher has failed."""
        wait_under_load(self.context, self.load, seconds)

    def wait(self, condition: Callable[[], bool], deadline_s: float) -> bool:
        """Wait until the condition holds or the deadline passes.

        False if it did not hold, which the judge evaluates.
        """
        return wait(self.context, lambda: bool(self.load.failure) or condition(), deadline_s)

    def recover(self, *, at_least_s: float = OUTAGE_S, not_led_by: str = "") -> bool:
        """Wait until new messages are confirmed and, with ``not_led_by``, another node leads the queue.

        Inside a fault's block only messages sent since the fault took effect count, because earlier confirms prove no
        recovery.
        """
        since_s = self.context.clock.now_s()

        def recovered() -> bool:
            if (
                self.context.clock.now_s() < since_s + at_least_s
                or self.load.confirmed_since(since_s) < _CONFIRMS_AFTER
            ):
                return False
            return not not_led_by or (self.watch.seen_s >= since_s and self.watch.leader not in {"", not_led_by})

        return self.wait(recovered, RECOVERY_DEADLINE_S + 2.0)

    def wait_for_members(self) -> bool:
        """Wait until all members of the queue are online again."""
        return self.wait(lambda: fully_online_queue(self.broker, self.queue) is not None, MEMBERS_DEADLINE_S)

    def serves(self, node: str) -> Callable[[], bool]:
        """A check whether the node itself reports that it is back in the cluster, for use when a fault is healed."""
        return lambda: node in self.broker.running_nodes(node)


Trouble = Callable[[Drill], None]
"""Injects and heals faults, each in its own ``with`` block; returns when the service should be available again."""


def no_trouble(drill: Drill) -> None:
    """The baseline: the same load for the same time, without a fault."""
    drill.wait_under_load(OUTAGE_S)


def broker_drill(
    name: str,
    claim: str,
    trouble: Trouble,
    promise: Promise,
    *,
    consumers: Sequence[ConsumerMode] = ASYNC,
    source: str,
    section: str = "6",
    essential: bool = False,
    parameters: Mapping[str, float] | None = None,
    capabilities: tuple[Capability, ...] = (),
) -> Scenario:
    """A scenario of the group ``failover``. ``consumers`` also sets ``promise.consumers`` and ``promise.ordered``."""
    held = replace(promise, ordered=tuple(consumers) == ASYNC, consumers=len(consumers))
    return Scenario(
        name=f"failover/{name}",
        claim=claim,
        section=section,
        needs=("rabbitmq",),
        run=lambda context: run_broker_drill(context, trouble, consumers, control=promise.control),
        judge=judge_broker_drill(held),
        essential=essential,
        source=source,
        parameters={"rate_per_s": RATE_PER_S, "steady_s": STEADY_S, "outage_s": OUTAGE_S, **(parameters or {})},
        capabilities=capabilities,
    )


def run_broker_drill(
    context: ScenarioContext, trouble: Trouble, consumers: Sequence[ConsumerMode], *, control: str
) -> None:
    broker = context.servers.broker()
    prefix = f"sim.failover.{context.rng.getrandbits(48):012x}"
    main, lossy = f"{prefix}.main", f"{prefix}.control"
    with ExitStack() as cleanup:
        cleanup.callback(broker.delete_queue, main)
        broker.declare_queue(main, MAIN_QUEUE_ARGUMENTS, node=context.rng.choice(broker.nodes))
        leader = record_queue_state(context, broker, main, BEFORE)
        if control:
            cleanup.callback(broker.delete_queue, lossy)
            arguments = CONTROL_QUEUE_ARGUMENTS if control == UNREPLICATED else MAIN_QUEUE_ARGUMENTS
            broker.declare_queue(lossy, arguments, node=leader)
            _fill_control(context, broker, lossy)
        with _early_ack_consumer(context, lossy, wanted=control == EARLY_ACK) as early_ack:
            _under_load(context, broker, main, trouble, consumers, early_ack=early_ack)
        record_queue_state(context, broker, main, AFTER)
        drain_to_the_end(context, broker, main, deadline_s=LATE_S)
        if control:
            drain(context, broker, lossy, ops.CONTROL_DRAIN, ops.CONTROL_CONSUME)


@contextmanager
def _early_ack_consumer(context: ScenarioContext, queue: str, *, wanted: bool) -> Iterator[ConsumerState | None]:
    if not wanted:
        yield None
        return
    readers = ConsumerSpec(ops.CONTROL_CONSUME, queue, ASYNC, _EARLY_ACK_PER_S, acknowledges_first=True)
    with consuming(context, readers) as reading:
        yield reading


def _under_load(
    context: ScenarioContext,
    broker: BrokerCluster,
    queue: str,
    trouble: Trouble,
    consumers: Sequence[ConsumerMode],
    *,
    early_ack: ConsumerState | None,
) -> None:
    spec = PublishSpec(ops.PUBLISH, queue, "m", RATE_PER_S)
    pipeline = broker.pipeline(context.rng.getrandbits(32))
    with (
        watching(context, broker, queue) as watch,
        consuming(context, ConsumerSpec(ops.CONSUME, queue, consumers, READ_PER_S)) as reading,
        pipelining(context, pipeline, spec) as load,
        new_connections(context, newcomers(queue), load),
    ):
        drill = Drill(context, broker, queue, pipeline, load, watch, reading, early_ack)
        drill.wait_under_load(STEADY_S)
        # On a busy machine the load may start late, and a fault is measured against the time before it.
        wait_for_confirms(context, load, _CONFIRMS_BEFORE, since_s=load.began_s)
        trouble(drill)
        drill.wait_for_members()
        # A returning node must not cause disturbances either: more time under load would reveal them.
        drill.wait_under_load(STEADY_S)


def newcomers(queue: str) -> PublishSpec:
    """The messages of the new connections that are opened while the publisher gets no confirms."""
    return PublishSpec(ops.ARRIVAL, queue, "n", RATE_PER_S, timeout_s=PATIENCE_S, actor="newcomer")


def fully_online_queue(broker: BrokerCluster, queue: str) -> Mapping[str, Any] | None:
    """The queue, if it has a leader and all members are online; otherwise None."""
    found = broker.queue(queue)
    if found and found["leader"] and set(found["members"]) == set(found["online"]):
        return found
    return None


def record_queue_state(context: ScenarioContext, broker: BrokerCluster, queue: str, phase: str) -> str:
    """Wait until the queue has all members online, and record its state.

    Returns its leader. Raises Unreachable if it has none at the start of the drill.
    """
    wait(context, lambda: fully_online_queue(broker, queue) is not None, MEMBERS_DEADLINE_S)
    found = broker.queue(queue) or {}
    leader = str(found.get("leader", ""))
    context.record(
        ops.QUEUE,
        queue,
        Outcome.OK if leader and set(found["members"]) == set(found["online"]) else Outcome.FAILED,
        phase=phase,
        type=str(found.get("type", "")),
        leader=leader,
        members=sorted(found.get("members", ())),
        online=sorted(found.get("online", ())),
    )
    if not leader and phase == BEFORE:
        raise Unreachable(f"Queue {queue} got no leader within {MEMBERS_DEADLINE_S:g} s.")
    return leader


def _fill_control(context: ScenarioContext, broker: BrokerCluster, queue: str) -> None:
    """Publish messages that the same fault must destroy."""
    spec = PublishSpec(ops.CONTROL_PUBLISH, queue, "c", RATE_PER_S)
    publisher = broker.publisher(context.rng.getrandbits(32))
    try:
        for number in range(CONTROL_MESSAGES):
            publish_one(context, publisher, spec, number, context.clock.now_s())
    finally:
        publisher.close()


def wait_under_load(context: ScenarioContext, load: Progress, seconds: float) -> None:
    """Wait this long; less if the load has failed."""
    ends_s = context.clock.now_s() + seconds
    wait(context, lambda: bool(load.failure) or context.clock.now_s() >= ends_s, seconds + 1.0)


def wait_for_confirms(context: ScenarioContext, load: Progress, count: int, *, since_s: float) -> None:
    """Wait until this many operations begun since then are confirmed. If they never are, the judge reports it."""
    wait(context, lambda: bool(load.failure) or load.confirmed_since(since_s) >= count, _CONFIRMS_DEADLINE_S)


def wait(context: ScenarioContext, condition: Callable[[], bool], deadline_s: float) -> bool:
    """Wait until the condition holds or the deadline passes; returns whether it held."""
    try:
        return poll(condition, context.clock, deadline_s=deadline_s, retry=SimError)
    except SimError:  # a stopped node cannot answer
        return False
