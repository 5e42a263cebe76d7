"""Delivers events: from a publisher's outbox through the broker to each subscriber, which handles each once."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from sim.services.contract.events import EVENT_BY_NAME, GATEWAY
from tests.memory.servers.service.fake.model import EventHandler, EventInTransit, PlatformData


@dataclass(slots=True)
class EventDelivery:
    """``runs``: the service has a running pod.

    ``works``: its database is available. ``open_``: the broker has a majority.
    """

    data: PlatformData
    event_handlers: Mapping[tuple[str, str], EventHandler]
    runs: Callable[[str], bool]
    works: Callable[[str], bool]
    open_: Callable[[], bool]
    note: Callable[[str, str, str], None]

    def deliver_due(self) -> None:
        """Deliver every event as far as it would be by now."""
        while self._publish() or self._deliver():
            pass

    def on_service_death(self, service: str) -> None:
        """Called when a service dies: events that were due are already published; the rest stays in its outbox."""
        books = self.data.books[service]
        now_s = self.data.now_s()
        if self.open_():
            for event in [event for event in books.outbox if event.due_s <= now_s]:
                self._send(service, event)
        if self.data.switches.loses_outbox_when_killed:
            books.outbox.clear()

    def _publish(self) -> bool:
        now_s = self.data.now_s()
        sent = False
        for service, books in self.data.books.items():
            for event in tuple(books.outbox):
                if event.due_s <= now_s and self.runs(service) and self.works(service) and self.open_():
                    self._send(service, event)
                    sent = True
        return sent

    def _send(self, service: str, event: EventInTransit) -> None:
        self.data.books[service].outbox.remove(event)
        copies = 2 if self.data.switches.no_deduplication else 1
        for subscriber in EVENT_BY_NAME[event.event].subscribers:
            if subscriber != GATEWAY and event.event not in self.data.switches.loses_event:
                self.data.books[subscriber].waiting.extend([event] * copies)

    def _deliver(self) -> bool:
        handled_ids = False
        for service, books in self.data.books.items():
            while books.waiting and self.runs(service) and self.works(service) and self.open_():
                event = books.waiting.pop(0)
                handled_ids = True
                if event.message_id in books.handled_ids and not self.data.switches.no_deduplication:
                    continue
                books.handled_ids.add(event.message_id)
                handler = self.event_handlers.get((service, event.event))
                if handler is not None:
                    handler(self.data, event.payload, event.trace_id)
                    self.note(service, event.trace_id, f"{event.event} handled")
        return handled_ids
