"""Crashes a consumer that acknowledges automatically (C15), and then one that acknowledges after processing."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing

from sim.errors import RigError
from sim.history import Outcome
from sim.scenario import Capability, ScenarioContext
from sim.servers.protocols.messaging_protocol import ConsumerMode
from sim.support.waiting import poll

from ..broker_cleanup import SELF_REMOVAL, deleting_queues
from .checks.damage import DocumentForm, Symptom
from .trials import demonstration, record_trial

_MESSAGES = 20
_DEADLINE_S = 30.0
_IDLE_S = 0.2
_MODES: Mapping[DocumentForm, ConsumerMode] = {DocumentForm.AS_WRITTEN: "auto-ack", DocumentForm.CORRECTED: "async"}
_LOST = Symptom(
    "lost",
    "confirmed messages were neither redelivered nor dead-lettered after their consumer crashed",
    healthy="kept",
    damaged="lost",
)


def _crash_consumers(context: ScenarioContext) -> None:
    broker = context.servers.broker()
    prefix = f"sim.as-written.{context.rng.getrandbits(32):08x}"
    queues = {form: f"{prefix}.{mode}" for form, mode in _MODES.items()}
    dead_letters = f"{prefix}.failed"
    arguments = {**SELF_REMOVAL, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead_letters}
    with deleting_queues(context, (dead_letters, *queues.values())):
        broker.declare_queue(dead_letters, SELF_REMOVAL)
        confirmed = {}
        for form, queue in queues.items():
            broker.declare_queue(queue, arguments)
            confirmed[form] = _publish(context, queue)
            _receive_and_crash(context, queue, _MODES[form])
        # The broker has noticed both crashes when it has requeued the messages of the later one.
        poll(lambda: broker.waiting(queues[DocumentForm.CORRECTED]) >= _MESSAGES, context.clock, deadline_s=_DEADLINE_S)
        for form, queue in queues.items():
            found = {*broker.drain(queue, _IDLE_S, _DEADLINE_S), *broker.drain(dead_letters, _IDLE_S, _DEADLINE_S)}
            outcomes = {body.decode(): "kept" if body in found else "lost" for body in confirmed[form]}
            record_trial(context, _LOST, form, outcomes)


def _publish(context: ScenarioContext, queue: str) -> list[bytes]:
    bodies = [f"order-{number}".encode() for number in range(_MESSAGES)]
    with closing(context.servers.broker().publisher(context.rng.getrandbits(32))) as publisher:
        for body in bodies:
            confirm = publisher.publish("", queue, body, timeout_s=_DEADLINE_S)
            if confirm.outcome is not Outcome.OK:
                raise RigError(f"A message for {queue} was not confirmed.", evidence=confirm.message)
    return bodies


def _receive_and_crash(context: ScenarioContext, queue: str, mode: ConsumerMode) -> None:
    consumer = context.servers.broker().consumer(queue, mode, prefetch=_MESSAGES, seed=context.rng.getrandbits(32))
    received: set[bytes] = set()

    def has_all() -> bool:
        received.update(message.body for message in consumer.take(_IDLE_S))
        return len(received) == _MESSAGES

    try:
        if not poll(has_all, context.clock, deadline_s=_DEADLINE_S):
            raise RigError(f"{queue} delivered {len(received)} of {_MESSAGES} messages in {_DEADLINE_S:.0f} s.")
    finally:
        consumer.die()


SCENARIO = demonstration(
    "automatic-acknowledgement",
    "C15",
    _LOST,
    claim="With automatic acknowledgement, the messages of a consumer that crashes are redelivered or dead-lettered.",
    section="6",
    needs=("rabbitmq",),
    run=_crash_consumers,
    capabilities=(Capability.PLANNED_SERVERS,),
)
