"""The services' queue consumers: their queues, what they consume, and what happens to undecodable messages."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

import msgspec

from sim.services.contract.access import Identity
from sim.services.contract.events import EVENT_BY_NAME
from sim.services.contract.message import DEADLINE, IDENTITY, METHOD, PATH, QUERY, REQUEST
from sim.services.contract.queues import dead_letter_queue, events_queue, requests_queue, service_queues
from sim.topology.model import Broker
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.rabbitmq.fake.bindings import FakeBinding
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker, FakeMessage
from tests.memory.servers.service.fake.model import InjectedBugs

_EVENTS: Final = ".events"
_LONGEST_PATH: Final = 2048
_LONGEST_ID: Final = 64


@dataclass(frozen=True, slots=True)
class Consumers:
    """``living``: service key → its running pods."""

    deployments: Mapping[str, str]
    living: Callable[[str], list[str]]
    switches: InjectedBugs
    documented: Broker
    broker: FakeBroker
    processes: FakeProcesses

    def declare(self) -> None:
        """Declare every queue of the contract with its bindings, and one dead-letter queue per service."""
        exchanges = {exchange.type: exchange.name for exchange in self.documented.exchanges}
        dead_letters = self.documented.dead_letter_exchange
        for queue in service_queues(self.deployments):
            self.broker.declare(queue.name, queue.arguments(dead_letters), None)
            for binding in queue.bindings:
                place = exchanges[binding.exchange]
                self.broker.bindings.append(
                    FakeBinding(place, queue.name, binding.routing_key, dict(binding.arguments))
                )
        for deployment in self.deployments.values():
            self.broker.declare(dead_letter_queue(deployment), {}, None)
            self.broker.bindings.append(FakeBinding(dead_letters, dead_letter_queue(deployment), deployment, {}))
        self.broker.consume = self.process_ready
        self.process_ready()

    def process_ready(self) -> None:
        """Process the ready messages in every queue whose service is up."""
        self.broker.consumers = {
            name: (deployment,) * len(living)
            for key, deployment in self.deployments.items()
            if (living := self.living(key))
            for name in _queue_names(key, deployment)
        }
        for name in self.broker.consumers:
            queue = self.broker.queues.get(name)
            while queue is not None and queue.messages and self.broker.serving(queue):
                message = queue.messages.pop(0)
                if self._is_understood(name, message):
                    self._answer(name, message)
                    continue
                if self.switches.drops_bad_messages:
                    continue
                owner = self.broker.consumers[name][0]
                if self.switches.crashes_on_bad_message and name == requests_queue(owner):
                    self._die(owner)
                    return
                self.broker.dead_letter(queue, message)

    def _is_understood(self, queue: str, message: FakeMessage) -> bool:
        """Whether the service accepts the message.

        It accepts requests of the contract (a caller may wait for the reply), events that it does not subscribe to, and
        its own events if they decode.
        """
        if not queue.endswith(_EVENTS):
            return _is_request(message)
        event = EVENT_BY_NAME.get(message.properties.get("type", ""))
        owner = next(k for k, deployment in self.deployments.items() if events_queue(deployment) == queue)
        if event is None or owner not in event.subscribers:
            return event is not None
        return bool(message.properties.get("message_id")) and _decodes(message.body, event.carries)

    def _answer(self, name: str, message: FakeMessage) -> None:
        """Reply to a request if its reply queue exists; the content does not matter here."""
        back = self.broker.queues.get(message.properties.get("reply_to", ""))
        if back is not None and not name.endswith(_EVENTS) and not self.switches.sends_no_replies:
            self.broker.enqueue(back, FakeMessage(b"{}", persistent=False))

    def _die(self, owner: str) -> None:
        key = next(key for key, deployment in self.deployments.items() if deployment == owner)
        for pod in self.living(key):
            self.processes.end(pod, 1)
            self.processes.start(pod)


def _is_request(message: FakeMessage) -> bool:
    kind, message_id = message.properties.get("type", ""), message.properties.get("message_id", "")
    path, identity = message.headers.get(PATH), message.headers.get(IDENTITY)
    return (
        kind == REQUEST
        and isinstance(message.headers.get(METHOD), str)
        and isinstance(message.headers.get(QUERY, ""), str)
        and isinstance(path, str)
        and len(path) <= _LONGEST_PATH
        and isinstance(message.headers.get(DEADLINE, 0), int)
        and (identity is None or (isinstance(identity, str) and _decodes(identity, Identity)))
        and 0 < len(message_id) <= _LONGEST_ID
        and message_id.isascii()
        and bool(message.properties.get("reply_to"))
    )


def _decodes(text: bytes | str, kind: Any) -> bool:
    try:
        msgspec.json.decode(text, type=kind)
    except (msgspec.MsgspecError, UnicodeError, RecursionError):
        return False
    return True


@functools.cache
def _queue_names(key: str, deployment: str) -> tuple[str, ...]:
    """Cached, because they are needed whenever a client touches the broker."""
    return tuple(queue.name for queue in service_queues({key: deployment}))
