"""Consumers that record every processed message in the history, for comparison with the published ones.

A message is recorded when it was *processed*, which a correct consumer does before it acknowledges: after a crash in
between, the message is delivered again, and nothing is lost. A consumer that acknowledges first
(``acknowledges_first``) serves as the control: the messages it held when it died are lost, and the check must detect
that.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field

from sim.checks.operations import CONSUMER, FAULT
from sim.documented.load.publishing import id_of
from sim.errors import RigError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import Consumer, ConsumerMode, ReceivedMessage

_WAIT_S = 0.05
_STOP_TIMEOUT_S = 20.0


@dataclass(frozen=True, slots=True)
class ConsumerSpec:
    """The consumers of ``queue``, one for each of ``modes``. ``op`` is the operation recorded for a processed message.

    Together they process ``rate_per_s``. A drill lets them fall behind, so that the queue holds messages to lose.
    """

    op: str
    queue: str
    modes: Sequence[ConsumerMode]
    rate_per_s: float
    prefetch: int = 100
    acknowledges_first: bool = False


@dataclass(slots=True)
class ConsumerState:
    """The state of running consumers, and a way to kill them together with the messages they hold."""

    stop: threading.Event = field(default_factory=threading.Event)
    deaths: int = 0
    processed: int = 0
    failures: list[str] = field(default_factory=list)

    def kill(self) -> None:
        """Kills every consumer as soon as it holds a message; a successor starts at once."""
        self.deaths += 1


@contextmanager
def consuming(context: ScenarioContext, spec: ConsumerSpec) -> Iterator[ConsumerState]:
    """Runs one consumer thread for each mode until the block ends."""
    state = ConsumerState()
    with ExitStack() as farewell:
        for number, mode in enumerate(spec.modes):
            consumer = context.servers.broker().consumer(
                spec.queue, mode, prefetch=spec.prefetch, seed=context.rng.getrandbits(32)
            )
            actor = f"consumer-{number} ({mode})"
            thread = threading.Thread(
                target=_consume, args=(context, spec, consumer, actor, state), name=actor, daemon=True
            )
            thread.start()
            farewell.callback(_join, thread, spec.queue)
        farewell.callback(state.stop.set)
        yield state


def _join(thread: threading.Thread, queue: str) -> None:
    thread.join(_STOP_TIMEOUT_S)
    if thread.is_alive():
        raise RigError(f"A consumer of {queue} did not stop within {_STOP_TIMEOUT_S:g} s.")


def _consume(
    context: ScenarioContext, spec: ConsumerSpec, consumer: Consumer, actor: str, state: ConsumerState
) -> None:
    failure, processed = "", 0
    try:
        processed = _until_stopped(context, spec, consumer, actor, state)
    except Exception as error:  # noqa: BLE001 - any error that ends a consumer must be in the history
        failure = f"{type(error).__name__}: {error}"
        state.failures.append(failure)
    finally:
        consumer.close()
        context.record(
            CONSUMER,
            spec.queue,
            Outcome.FAILED if failure else Outcome.OK,
            actor=actor,
            of=spec.op,
            processed=processed,
            **({"message": failure} if failure else {}),
        )


def _until_stopped(
    context: ScenarioContext, spec: ConsumerSpec, consumer: Consumer, actor: str, state: ConsumerState
) -> int:
    """Processes messages at a steady rate. Those received but not yet processed are lost when the consumer dies."""
    beat_s = len(spec.modes) / spec.rate_per_s
    in_hand: deque[ReceivedMessage] = deque()
    deaths, processed = state.deaths, 0
    next_s = context.clock.now_s()
    while not state.stop.is_set():
        if len(in_hand) < spec.prefetch:
            wait_s = max(0.0, next_s - context.clock.now_s()) if in_hand else _WAIT_S
            for taken in consumer.take(min(wait_s, _WAIT_S)):
                if spec.acknowledges_first:
                    consumer.acknowledge(taken)
                in_hand.append(taken)
        if in_hand and deaths != state.deaths:
            deaths = state.deaths
            _die(context, spec, consumer, actor, in_hand)
            in_hand.clear()
        context.clock.sleep_s(min(next_s - context.clock.now_s(), _WAIT_S))
        if in_hand and context.clock.now_s() >= next_s:
            next_s = max(next_s, context.clock.now_s() - beat_s) + beat_s
            processed += 1
            state.processed += 1
            _process(context, spec, consumer, actor, in_hand.popleft())
    while in_hand and spec.acknowledges_first:
        # It was not killed, so it processes what it already acknowledged. A correct consumer returns unprocessed
        # messages.
        processed += 1
        _process(context, spec, consumer, actor, in_hand.popleft())
    return processed


def _die(
    context: ScenarioContext, spec: ConsumerSpec, consumer: Consumer, actor: str, in_hand: Sequence[ReceivedMessage]
) -> None:
    """Records the death as a fault of our own, with the ``held`` messages."""
    evidence = f"{len(in_hand)} messages unacknowledged, connection dropped"
    fault = {"name": f"death ({spec.op})", "evidence": evidence}
    held = [id_of(taken.body) for taken in in_hand]
    context.record(FAULT, spec.queue, Outcome.OK, actor=actor, phase="inject", held=held, **fault)
    consumer.die()
    context.record(FAULT, spec.queue, Outcome.OK, actor=actor, phase="heal", **fault)


def _process(
    context: ScenarioContext, spec: ConsumerSpec, consumer: Consumer, actor: str, taken: ReceivedMessage
) -> None:
    context.record(
        spec.op,
        spec.queue,
        Outcome.OK,
        actor=actor,
        id=id_of(taken.body),
        link=taken.link,
        redelivered=taken.redelivered,
    )
    if not spec.acknowledges_first:
        consumer.acknowledge(taken)
