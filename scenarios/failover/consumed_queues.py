"""Which messages the platform has to consume after a drill: not those that nothing in this stack would ever take."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from sim.scenario import ScenarioContext
from sim.services.contract.queues import events_queue, requests_queue
from sim.topology.model import Gateway, Service
from sim.topology.programs import programs


@dataclass(frozen=True, slots=True)
class QueuesBefore:
    """The queues before a drill. ``consumed``: those with a subscriber.

    ``depths`` are known only on a stack that belongs to the user, which has queues and messages of the user's own.
    """

    started: tuple[Gateway | Service, ...] = ()
    absent: tuple[Gateway | Service, ...] = ()
    consumed: Collection[str] = ()
    depths: Mapping[str, int] = field(default_factory=dict)

    @classmethod
    def read(cls, context: ScenarioContext) -> QueuesBefore:
        apps = {server.app for server in context.plan.servers}
        everyone = programs(context.topology).values()
        started = tuple(program for program in everyone if program.name in apps)
        absent = tuple(program for program in everyone if program.name not in apps)
        is_users_stack = context.reset is None
        if not context.plan.of_kind("rabbitmq") or not (absent or is_users_stack):
            return cls(started, absent)
        broker = context.servers.broker()
        consumed = frozenset(broker.consumers(context.topology.broker.vhost))
        return cls(started, absent, consumed, broker.depths() if is_users_stack else {})

    def is_behind(self, queue: str, messages: int) -> bool:
        """Whether the queue holds more than before the drill, although it has a consumer in this stack."""
        return messages > self.depths.get(queue, 0) and self._has_consumer(queue)

    def _has_consumer(self, queue: str) -> bool:
        """A consumer that polls is no subscriber, so the topology decides about the services' queues."""
        if queue in self.consumed:
            return True
        if any(_is_named_by(program, queue) for program in self.absent):
            return False  # a service that runs may name it too, to publish to it
        if any(_is_named_by(program, queue) or _is_allowed_to(program, queue) for program in self.started):
            return True
        is_the_users_own = queue in self.depths
        return not (is_the_users_own or any(_is_allowed_to(program, queue) for program in self.absent))


def _is_named_by(program: Gateway | Service, queue: str) -> bool:
    of_the_contract = (requests_queue(program.name), events_queue(program.name)) if program.keeps_contract else ()
    return queue in (*of_the_contract, *program.named_queues)


def _is_allowed_to(program: Gateway | Service, queue: str) -> bool:
    return any(fnmatchcase(queue, pattern) for pattern in program.queues)
