"""Publishers that send at a steady rate and record every message in the history, to compare with those consumed."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from sim.checks.operations import LOAD
from sim.errors import RigError
from sim.history import Outcome
from sim.load.pacing import Pacer, Progress
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import OperationResult, Pipeline, Publisher

_LONGEST_SLEEP_S = 0.05
_CONFIRM_POLL_S = 0.001
_STOP_TIMEOUT_S = 15.0


@dataclass(frozen=True, slots=True)
class PublishSpec:
    """What to publish: to which queue, at which rate, and how the history names it.

    ``op`` is the operation under which each message is recorded, by ``actor``. Messages are transient unless
    ``persistent``: then only the queue itself protects them. ``window`` limits the messages in flight.
    """

    op: str
    queue: str
    prefix: str
    rate_per_s: float
    timeout_s: float = 5.0
    persistent: bool = False
    window: int = 256
    body_bytes: int = 0
    actor: str = "publisher"

    def id(self, number: int) -> str:
        return f"{self.prefix}-{number:06d}"

    def body(self, message: str) -> bytes:
        """The message id, padded to ``body_bytes``; :func:`id_of` reads it back."""
        return message.encode().ljust(self.body_bytes, b".")


def id_of(body: bytes) -> str:
    """The id in a message's body."""
    return body.rstrip(b".").decode("utf-8", "backslashreplace")


def publish_one(
    context: ScenarioContext, publisher: Publisher, spec: PublishSpec, number: int, due_s: float
) -> float | None:
    """Publishes and records one message. Returns when it was sent if it was confirmed, else None."""
    message = spec.id(number)
    sent_s = context.clock.now_s()
    confirm = publisher.publish(
        "", spec.queue, spec.body(message), persistent=spec.persistent, timeout_s=spec.timeout_s
    )
    context.record(
        spec.op,
        spec.queue,
        confirm.outcome,
        actor=spec.actor,
        id=message,
        latency_s=round(confirm.latency_s, 6),
        intended_s=round(due_s - context.origin_s, 6),
        **({"message": confirm.message} if confirm.message else {}),
    )
    return sent_s if confirm.outcome is Outcome.OK else None


@contextmanager
def pipelining(context: ScenarioContext, pipeline: Pipeline, spec: PublishSpec) -> Iterator[Progress]:
    """Publishes from its own thread until the block ends, with up to ``spec.window`` unconfirmed messages in flight.

    A publisher that is late by more than a second, as in an outage, skips the missed messages (``skipped``) and
    continues at the same rate. This load measures loss and recovery; a backlog would distort both.
    """
    progress = Progress(context.clock.now_s())
    thread = threading.Thread(
        target=_publish, args=(context, pipeline, spec, progress), name=f"publisher {spec.queue}", daemon=True
    )
    thread.start()
    try:
        yield progress
    finally:
        progress.stop.set()
        thread.join(spec.timeout_s + _STOP_TIMEOUT_S)
        if thread.is_alive():
            raise RigError(f"The publisher to {spec.queue} did not stop within {_STOP_TIMEOUT_S:g} s.")


def _publish(context: ScenarioContext, pipeline: Pipeline, spec: PublishSpec, progress: Progress) -> None:
    try:
        _in_flight(context, pipeline, spec, progress)
    except Exception as error:  # noqa: BLE001 - any error that ends a publisher must be in the history
        progress.failure = f"{type(error).__name__}: {error}"
    finally:
        context.record(
            LOAD,
            spec.queue,
            Outcome.FAILED if progress.failure else Outcome.OK,
            actor=spec.actor,
            of=spec.op,
            attempted=progress.attempted,
            skipped=progress.skipped,
            rate_per_s=spec.rate_per_s,
            **({"message": progress.failure} if progress.failure else {}),
        )


def _in_flight(context: ScenarioContext, pipeline: Pipeline, spec: PublishSpec, progress: Progress) -> None:
    pacer = Pacer(context.clock, spec.rate_per_s, progress)
    sent: dict[str, tuple[float, float]] = {}
    settled: Sequence[OperationResult] = ()
    known_s = progress.began_s
    try:
        while not progress.stop.is_set():
            # Without a connection each call blocks until its timeout, and the next message is due when it returns.
            while pipeline.in_flight < spec.window and not progress.stop.is_set():
                due_s = pacer.due()
                if due_s is None:
                    break
                progress.attempted += 1
                message = spec.id(progress.attempted)
                sent[message] = (due_s, context.clock.now_s())
                pipeline.send(
                    "",
                    spec.queue,
                    spec.body(message),
                    id=message,
                    persistent=spec.persistent,
                    timeout_s=spec.timeout_s,
                )
            # Record results while the broker processes the messages just sent, so that recording does not slow the
            # load.
            _settle(context, spec, progress, sent, settled, now_s=known_s)
            settled = ()
            wait_s = _LONGEST_SLEEP_S if pipeline.in_flight >= spec.window else max(pacer.wait_s(), _CONFIRM_POLL_S)
            settled = pipeline.settled(min(wait_s, _LONGEST_SLEEP_S))
            known_s = context.clock.now_s()
    finally:
        _settle(context, spec, progress, sent, settled, now_s=known_s)
        last = pipeline.finish(spec.timeout_s)
        _settle(context, spec, progress, sent, last, now_s=context.clock.now_s())


def _settle(
    context: ScenarioContext,
    spec: PublishSpec,
    progress: Progress,
    sent: dict[str, tuple[float, float]],
    settled: Sequence[OperationResult],
    *,
    now_s: float,
) -> None:
    for result in settled:
        due_s, sent_s = sent.pop(result.id)
        context.record_at(
            now_s,
            spec.op,
            spec.queue,
            result.outcome,
            actor=spec.actor,
            id=result.id,
            latency_s=round(now_s - sent_s, 6),
            intended_s=round(due_s - context.origin_s, 6),
            **({"message": result.message} if result.message else {}),
        )
        if result.outcome is Outcome.OK:
            progress.confirmed_sent_s.append(sent_s)
