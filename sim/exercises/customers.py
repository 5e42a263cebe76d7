"""Customers who order throughout an exercise, and the counts of their orders."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from sim.clock import Clock
from sim.errors import SimError
from sim.exercises.losses import Finding, OrderBook
from sim.exercises.site import Customer
from sim.history import Outcome

_MAX_RATE_PER_S = 2.0
_OVERDUE_S = 2.0
"""Beyond the time that the first orders took to arrive."""
_STEADY_ORDERS = 3
_POLLED_READS, _SAMPLED_READS = 30, 5


@dataclass(frozen=True, slots=True)
class Order:
    """``failure`` is empty if it was acknowledged."""

    id: str
    sent_s: float
    answered_s: float
    failure: str


@dataclass(slots=True)
class Crowd:
    """One thread orders for each customer, and another counts. ``queued`` asks the stack, and may raise SimError."""

    customers: Sequence[Customer]
    queued: Callable[[], int]
    clock: Clock
    book: OrderBook = field(default_factory=OrderBook)
    count_failure: str = ""
    """Why the latest count has failed."""
    _orders: dict[str, list[Order]] = field(default_factory=dict)
    _counting: threading.Lock = field(default_factory=threading.Lock)
    _is_behind: bool = False

    @property
    def orders(self) -> list[Order]:
        every = (order for customer in self.customers for order in self._orders_of(customer))
        return sorted(every, key=lambda order: order.answered_s)

    def keep_ordering(self, customer: Customer, stop: threading.Event) -> None:
        writes, interval_s = customer.writes, 1 / min(_MAX_RATE_PER_S, customer.baseline.rate_per_s)
        orders = self._orders.setdefault(writes.prefix, [])
        while not stop.is_set() and (order_id := writes.new_id()):
            sent_s = self.clock.now_s()
            result = writes.session.write(order_id)
            failure = "" if result.outcome is Outcome.OK else result.message or "no answer"
            orders.append(Order(order_id, sent_s, self.clock.now_s(), failure))
            # The pause also gives a count its turn at the session.
            stop.wait(max(interval_s / 4, sent_s + interval_s - self.clock.now_s()))

    def complaint(self) -> str:
        """What customers suffer from right now; empty if nothing."""
        for customer in self.customers:
            latest = self._orders_of(customer)[-_STEADY_ORDERS:]
            if failure := next((order.failure for order in reversed(latest) if order.failure), ""):
                return f"orders fail: {failure}"
        return "orders are accepted, but not carried out" if self._is_behind else ""

    def are_served(self, since_s: float) -> bool:
        """Whether each has had several orders acknowledged since then, and none has a complaint."""
        for customer in self.customers:
            if sum(order.sent_s >= since_s for order in self._orders_of(customer)) < _STEADY_ORDERS:
                return False
        return not self.complaint()

    def count(self, *, is_final: bool = False) -> None:
        """Looks for the orders that should have arrived. The last count reads each of them."""
        with self._counting:
            findings: dict[str, Finding] = {}
            due = [self._due(customer, is_final=is_final) for customer in self.customers]
            try:
                for customer, ids in zip(self.customers, due, strict=True):
                    findings |= self._look_for(customer, ids, reads_all=is_final)
            except SimError as error:
                self.count_failure = error.what
                return
            at_s, queued = self.clock.now_s(), None
            if any(findings[order] is Finding.MISSING and not self.book.has_arrived(order) for order in findings):
                with suppress(SimError):
                    queued = self.queued()
            self.book.see(at_s, findings, queued)
            have_stopped = any(ids and not any(map(self.book.has_arrived, ids[-_STEADY_ORDERS:])) for ids in due)
            self._is_behind, self.count_failure = have_stopped or bool(self.book.queued), ""

    def _orders_of(self, customer: Customer) -> list[Order]:
        return list(self._orders.get(customer.writes.prefix, ()))

    def _due(self, customer: Customer, *, is_final: bool) -> list[str]:
        due_s = self.clock.now_s() - (0.0 if is_final else customer.baseline.latency_s + _OVERDUE_S)
        due = [order for order in self._orders_of(customer) if not order.failure and order.answered_s <= due_s]
        for order in due:
            self.book.acknowledge(order.id, order.sent_s)
        return [order.id for order in due]

    def _look_for(self, customer: Customer, ids: Sequence[str], *, reads_all: bool) -> dict[str, Finding]:
        """Where each costs a request, a sample stands for those that are stored, until one of it is gone."""
        if reads_all or not customer.baseline.counter.reads_one_by_one:
            return _findings(customer, ids)
        stored = [order for order in ids if self.book.is_stored(order)]
        sample = _findings(customer, [*stored[:_SAMPLED_READS], *stored[-_SAMPLED_READS:]])
        if Finding.MISSING in sample.values():
            return _findings(customer, ids)
        others = [order for order in ids if not self.book.is_stored(order)]
        polled = _findings(customer, [*others[:_POLLED_READS], *others[-_POLLED_READS:]])
        return dict.fromkeys(others, Finding.MISSING) | dict.fromkeys(stored, Finding.STORED) | sample | polled


def _findings(customer: Customer, ids: Sequence[str]) -> dict[str, Finding]:
    """Raises SimError."""
    baseline, allows_repeats = customer.baseline, customer.writes.session.browser.journey.allows_repeats
    found = baseline.counter.count(ids) if ids else {}
    findings = {}
    for order in ids:
        surplus = [found[source][order] - usual for source, usual in baseline.usual.items()]
        is_repeated = max(surplus) > 0 and not allows_repeats
        findings[order] = Finding.MISSING if min(surplus) < 0 else Finding.REPEATED if is_repeated else Finding.STORED
    return findings
