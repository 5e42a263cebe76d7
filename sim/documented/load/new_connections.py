"""New connections during an outage: while confirms are missing, keep opening new connections to detect recovery.

On a publisher's existing connection, confirms may be missing for seconds after the broker serves other clients again:
its channel still waits for a leader that was paused or partitioned. New connections therefore show when service is
restored. How much longer an existing connection stalls depends on its client's timeout.
"""

from __future__ import annotations

import random
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from sim.documented.load.publishing import PublishSpec, publish_one
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.scenario import ScenarioContext

_UNCONFIRMED_S = 0.2
_EVERY_S = 0.05
PATIENCE_S = 0.15
"""How long a new connection waits for its confirm. If none comes by then, the service is still down."""
_MOST_AT_ONCE = 8
_STOP_TIMEOUT_S = 5.0


@contextmanager
def new_connections(context: ScenarioContext, spec: PublishSpec, load: Progress) -> Iterator[None]:
    """Sends ``spec`` over new connections, one message each, while nothing that ``load`` sends is confirmed.

    These messages count in the ledger like all others.
    """
    stop = threading.Event()
    # A separate generator: the number of connections depends on timing and must not affect the drill's other choices.
    rng = random.Random(context.rng.getrandbits(32))  # noqa: S311 - repeatable, not secret
    thread = threading.Thread(
        target=_connect_while_unconfirmed, args=(context, spec, load, rng, stop), name="newcomers", daemon=True
    )
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join(_STOP_TIMEOUT_S)


def _connect_while_unconfirmed(
    context: ScenarioContext, spec: PublishSpec, load: Progress, rng: random.Random, stop: threading.Event
) -> None:
    under_way: list[threading.Thread] = []
    number = 0
    while not stop.is_set():
        under_way = [one for one in under_way if one.is_alive()]
        answered_s = load.confirmed_sent_s[-1] if load.confirmed_sent_s else load.began_s
        if context.clock.now_s() - answered_s >= _UNCONFIRMED_S and len(under_way) < _MOST_AT_ONCE:
            number += 1
            one = threading.Thread(target=_publish_once, args=(context, spec, number, rng.getrandbits(32)), daemon=True)
            one.start()
            under_way.append(one)
        context.clock.sleep_s(_EVERY_S)
    for one in under_way:
        one.join(_STOP_TIMEOUT_S)


def _publish_once(context: ScenarioContext, spec: PublishSpec, number: int, seed: int) -> None:
    due_s = context.clock.now_s()
    publisher = context.servers.broker().publisher(seed)
    try:
        publish_one(context, publisher, spec, number, due_s)
    except Exception as error:  # noqa: BLE001 - after any error the message may have been sent, so record it
        took_s = round(context.clock.now_s() - due_s, 6)
        context.record(
            spec.op,
            spec.queue,
            Outcome.INDETERMINATE,
            actor=spec.actor,
            id=spec.id(number),
            latency_s=took_s,
            intended_s=round(due_s - context.origin_s, 6),
            message=f"{type(error).__name__}: {error}",
        )
    finally:
        publisher.close()
