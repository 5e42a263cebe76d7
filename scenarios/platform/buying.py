"""Customers who place one order after another while faults are injected."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from sim.errors import SimError
from sim.history import Outcome

from .selling import Sale
from .shoppers import Shopper


@dataclass(slots=True)
class Crowd:
    """The running customers; ``accepted`` counts their orders, ``stop`` ends them.

    ``pause_s`` between two orders of one customer keeps them below the gateway's rate limit.
    """

    stop: threading.Event = field(default_factory=threading.Event)
    accepted: int = 0
    pause_s: float = 0.0


@contextmanager
def buying(
    sale: Sale, people: list[tuple[Shopper, str]], pause_s: float = 0.0, first_number: int = 0
) -> Iterator[Crowd]:
    """Idempotency keys are made of the customers' numbers, so a second crowd of one sale needs other numbers."""
    crowd = Crowd(pause_s=pause_s)
    threads = [
        threading.Thread(target=_buy, args=(sale, crowd, shopper, address_id, number), daemon=True)
        for number, (shopper, address_id) in enumerate(people, first_number)
    ]
    for thread in threads:
        thread.start()
    try:
        yield crowd
    finally:
        crowd.stop.set()
        for thread in threads:
            thread.join(60.0)


def _buy(sale: Sale, crowd: Crowd, shopper: Shopper, address_id: str, number: int) -> None:
    turn = 0
    while not crowd.stop.is_set():
        turn += 1
        try:
            sale.fill(shopper)
        except SimError:
            sale.context.clock.sleep_s(0.1)
            continue
        # A basket can be ordered only once: if it was already cleared, the checkout is refused (409) and buys nothing.
        reply = sale.check_out(shopper, address_id, f"{sale.sku}-{number}-{turn}")
        if reply.accepted:
            crowd.accepted += 1
        elif reply.outcome is Outcome.INDETERMINATE:
            sale.context.clock.sleep_s(0.1)
        sale.context.clock.sleep_s(crowd.pause_s)
