"""A RabbitMQ cluster's state in memory: users, exchanges, bindings, and queues with their replicas and leaders."""

from __future__ import annotations

import json
import math
import random
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from sim.servers.rabbitmq.policies import AT_LEAST_ONCE, dead_letter_strategy, policy_in_force
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.rabbitmq.fake.bindings import FakeBinding, matches
from tests.memory.servers.rabbitmq.fake.node import boot_node, planned_file
from tests.memory.servers.rabbitmq.fake.partitions import FakePartitions

# Ra suspects a silent node only after a while; a node that closed its sockets counts as dead at once.
_SUSPICION_S = 3.0


@dataclass(slots=True)
class FakeMessage:
    body: bytes
    persistent: bool
    headers: Mapping[str, Any] = field(default_factory=dict)
    properties: Mapping[str, str] = field(default_factory=dict)
    expires_at_s: float | None = None
    returned: int = 0

    def copy(self) -> FakeMessage:
        """A copy of the message for another queue."""
        return FakeMessage(self.body, self.persistent, self.headers, self.properties)


@dataclass(slots=True)
class FakeQueue:
    """``leader`` None: the queue is unavailable.

    ``pending`` are publishes that reached no leader and may still be enqueued. ``written`` is the number of log
    entries, and ``logs`` how many of them each member has. No message expires before ``first_expiry_s``.
    """

    name: str
    type: str
    members: tuple[str, ...]
    leader: str | None
    arguments: dict[str, Any]
    messages: list[FakeMessage] = field(default_factory=list)
    pending: list[FakeMessage] = field(default_factory=list)
    vacant_since_s: float = 0.0
    term: int = 1
    written: int = 0
    logs: dict[str, int] = field(default_factory=dict)
    first_expiry_s: float = math.inf


@dataclass(slots=True)
class FakeUser:
    password: str
    tags: tuple[str, ...]


class FakeBroker:
    """The state that the cluster's nodes share. Tests change the public fields, clients read them.

    ``check_passwords`` off accepts any password; ``return_unroutable`` off confirms and drops messages without a route.
    ``consumers``: queue → users; ``consume`` is called on each update of the queues, so that they process ready
    messages.
    """

    def __init__(
        self,
        specs: tuple[ServerSpec, ...],
        processes: FakeProcesses,
        substitute: Callable[[str], str],
        rng: random.Random,
        election_s: float,
    ) -> None:
        self.processes = processes
        self.election_s = election_s
        self.nodes = {spec.name: boot_node(spec) for spec in specs}
        self.dead_lettered_s = float("-inf")
        self.check_passwords = True
        self.return_unroutable = True
        self.net = FakePartitions(processes, {name: node.settings for name, node in self.nodes.items()})
        self.partitions = self.net.seen
        self.users: dict[str, FakeUser] = {}
        self.vhosts: dict[str, str] = {}
        self.permissions: dict[str, dict[str, tuple[str, str, str]]] = {}
        self.exchanges: dict[str, str] = {}
        self.alternates: dict[str, str] = {}
        self.policies: dict[str, dict[str, Any]] = {}
        self.bindings: list[FakeBinding] = []
        self.queues: dict[str, FakeQueue] = {}
        self.consumers: dict[str, tuple[str, ...]] = {}
        self.consume: Callable[[], None] = _nobody
        self.vhost = specs[0].facts["vhost"] if specs else "/"
        self._rng = rng
        for spec in specs[:1]:
            self._import(json.loads(substitute(planned_file(spec, "definitions.json") or "{}")))
        processes.died.append(self._died)

    def _import(self, definitions: Mapping[str, Any]) -> None:
        for vhost in definitions.get("vhosts", ()):
            self.vhosts[vhost["name"]] = vhost.get("default_queue_type", "classic")
        for user in definitions.get("users", ()):
            self.users[user["name"]] = FakeUser(user["password"], tuple(user["tags"]))
        for grant in definitions.get("permissions", ()):
            patterns = (grant["configure"], grant["write"], grant["read"])
            self.permissions.setdefault(grant["vhost"], {})[grant["user"]] = patterns
        for exchange in definitions.get("exchanges", ()):
            self.exchanges[exchange["name"]] = exchange["type"]
            if alternate := exchange["arguments"].get("alternate-exchange"):
                self.alternates[exchange["name"]] = alternate
        for policy in definitions.get("policies", ()):
            self.policies[policy["name"]] = {
                "pattern": policy["pattern"],
                "apply-to": policy["apply-to"],
                "priority": policy["priority"],
                "definition": dict(policy["definition"]),
            }
        for queue in definitions.get("queues", ()):
            self.declare(queue["name"], queue["arguments"], None)
        for binding in definitions.get("bindings", ()):
            key, arguments = binding["routing_key"], binding["arguments"]
            self.bindings.append(FakeBinding(binding["source"], binding["destination"], key, arguments))

    def alive(self) -> tuple[str, ...]:
        return tuple(node for node in self.nodes if self.processes.answers(node))

    def _died(self, server: str) -> None:
        if server in self.nodes:
            for queue in self.queues.values():
                if queue.type == "classic" and queue.leader == server:
                    queue.messages = [message for message in queue.messages if message.persistent]

    def declare(self, name: str, arguments: Mapping[str, Any], node: str | None) -> FakeQueue:
        """Declare a durable queue; no error when it exists.

        Its type is the requested one, else the virtual host's default.
        """
        if name not in self.queues:
            kind = str(arguments.get("x-queue-type") or self.vhosts.get(self.vhost, "classic"))
            nodes = tuple(self.nodes)
            leader = node or self._rng.choice(self.alive() or nodes)
            members = nodes if kind == "quorum" else (leader,)
            self.queues[name] = FakeQueue(name, kind, members, leader, {**arguments, "x-queue-type": kind})
            self._tell_elected(self.queues[name])
        return self.queues[name]

    def settle(self) -> None:
        """Update every queue to the current time: due elections, waiting publishes, expired messages."""
        self.net.settle()
        # Dozens of queues have the same leader and members: when one of them serves, all do.
        serving: set[tuple[str, str | None, tuple[str, ...]]] = set()
        for queue in tuple(self.queues.values()):
            if (queue.type, queue.leader, queue.members) not in serving:
                if queue.type == "quorum":
                    self._hold_election(queue)
                if not self.serving(queue):
                    continue
                serving.add((queue.type, queue.leader, queue.members))
            queue.messages.extend(queue.pending)
            queue.pending.clear()
            self._replicate(queue)
            self._expire(queue)
        self.consume()

    def serving(self, queue: FakeQueue) -> bool:
        if queue.leader is None or not self.processes.answers(queue.leader):
            return False
        return queue.type != "quorum" or self._has_majority(queue, queue.leader)

    def serves(self, queue: FakeQueue, node: str) -> bool:
        """Whether a client of ``node`` gets an answer from the queue's leader."""
        return self.serving(queue) and queue.leader is not None and self.processes.talk(node, queue.leader)

    def _has_majority(self, queue: FakeQueue, leader: str) -> bool:
        return 2 * sum(self.processes.talk(leader, member) for member in queue.members) > len(queue.members)

    def _hold_election(self, queue: FakeQueue) -> None:
        now_s = self.processes.clock.now_s()
        if queue.leader is not None and not self.processes.answers(queue.leader):
            former = self.processes[queue.leader]
            queue.vacant_since_s = former.down_since_s + (_SUSPICION_S if former.state == "paused" else 0.0)
            queue.leader = None
        elif queue.leader is not None and not self._has_majority(queue, queue.leader):
            queue.vacant_since_s = now_s + _SUSPICION_S
            queue.leader = None
        if queue.leader is None:
            fit = [member for member in queue.members if self._has_majority(queue, member)]
            if not fit:
                queue.vacant_since_s = max(queue.vacant_since_s, now_s)
            elif now_s >= queue.vacant_since_s + self.election_s:
                self.elect(queue, self._rng.choice(fit))

    def elect(self, queue: FakeQueue, node: str) -> None:
        """Make ``node`` the leader, as after an election."""
        queue.leader = node
        queue.term += 1
        self._tell_elected(queue)

    def _tell_elected(self, queue: FakeQueue) -> None:
        if queue.leader and queue.type == "quorum":
            where = f"queue '{queue.name}' in vhost '{self.vhost}'"
            self.processes.write(queue.leader, f"{where}: candidate -> leader in term: {queue.term} machine version: 5")

    def _replicate(self, queue: FakeQueue) -> None:
        for member in queue.members:
            if queue.logs.get(member) != queue.written and queue.leader and self.processes.talk(queue.leader, member):
                queue.logs[member] = queue.written

    def _expire(self, queue: FakeQueue) -> None:
        now_s = self.processes.clock.now_s()
        if now_s < queue.first_expiry_s:
            return
        dead = [m for m in queue.messages if m.expires_at_s is not None and now_s >= m.expires_at_s]
        if dead:
            queue.messages = [m for m in queue.messages if m not in dead]
            for message in dead:
                self.dead_letter(queue, message)

    def _setting(self, queue: FakeQueue, name: str) -> Any:
        """The queue's own argument, else the value of the matching policy with the highest priority."""
        if f"x-{name}" in queue.arguments:
            return queue.arguments[f"x-{name}"]
        return policy_in_force(self.policies, queue.name, queue.type).get(name)

    def dead_letter(self, queue: FakeQueue, message: FakeMessage) -> None:
        self.dead_lettered_s = self.processes.clock.now_s()
        exchange = self._setting(queue, "dead-letter-exchange")
        key = str(self._setting(queue, "dead-letter-routing-key") or queue.name)
        sure = dead_letter_strategy(queue.arguments, policy_in_force(self.policies, queue.name)) == AT_LEAST_ONCE
        if exchange == "" or str(exchange) in self.exchanges:
            for target in self.route(str(exchange), key, {}):
                if not sure and not self.serving(target):
                    continue  # at-most-once dead-lettering: the message is lost
                letter = message.copy()
                letter.headers = {"x-first-death-queue": queue.name, **letter.headers}
                self.enqueue(target, letter)

    def enqueue(self, queue: FakeQueue, message: FakeMessage) -> None:
        queue.written += 1
        ttl_ms = self._setting(queue, "message-ttl")
        if ttl_ms is not None:
            message.expires_at_s = self.processes.clock.now_s() + float(ttl_ms) / 1000
            queue.first_expiry_s = min(queue.first_expiry_s, message.expires_at_s)
        (queue.messages if self.serving(queue) else queue.pending).append(message)
        self._trim(queue)

    def _trim(self, queue: FakeQueue) -> None:
        """Drop the oldest messages beyond ``max-length``, the default overflow behaviour."""
        length = self._setting(queue, "max-length")
        while length is not None and len(queue.messages) > int(length):
            self.dead_letter(queue, queue.messages.pop(0))

    def hand_back(self, queue: FakeQueue) -> None:
        """Requeue the first message, unless it was returned more often than ``delivery-limit`` allows."""
        message = queue.messages[0]
        message.returned += 1
        limit = self._setting(queue, "delivery-limit")
        if limit is not None and message.returned > int(limit):
            self.dead_letter(queue, queue.messages.pop(0))

    def route(self, exchange: str, key: str, headers: Mapping[str, Any]) -> list[FakeQueue]:
        """The queues that receive a message; those of the alternate exchange when there is no other route.

        A classic queue on a dead node gets no messages, because its bindings are gone.
        """
        if exchange == "":
            names = [key]
        else:
            kind = self.exchanges[exchange]
            names = [b.queue for b in self.bindings if b.exchange == exchange and matches(kind, b, key, headers)]
        found = [self.queues[name] for name in dict.fromkeys(names) if name in self.queues]
        reached = [queue for queue in found if queue.type == "quorum" or self.serving(queue)]
        alternate = self.alternates.get(exchange)
        return reached if reached or alternate not in self.exchanges else self.route(alternate, key, headers)


def _nobody() -> None:
    """The default: no queue has a consumer."""
