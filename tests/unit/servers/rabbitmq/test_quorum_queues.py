"""RabbitMQ 3.12, whose API lacks the calls for a quorum queue's members: the slow commands are used sparingly."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, cast

from sim.errors import Refused
from sim.servers.rabbitmq.administration.management import Management
from sim.servers.rabbitmq.administration.quorum_queues import QuorumQueues

_NODES = ("rabbit@a", "rabbit@b", "rabbit@c")


class _OldBroker:
    def __init__(self) -> None:
        self.commands: list[tuple[str, str]] = []
        self.queues = QuorumQueues(("a", "b", "c"), cast("Management", self), self.execute)

    def ask_any(self, *path: str) -> Any:
        if path == ("nodes",):
            return [{"name": node} for node in _NODES]
        if path == ("queues",):
            return [{"vhost": "v", "name": name, "type": "quorum", "members": _NODES[:1]} for name in "pqr"]
        raise Refused("No such call.", "404")

    def find(self, *_path: str) -> Any:
        return {"type": "quorum"}

    def post(self, _path: Sequence[str], _body: Mapping[str, Any]) -> None:
        raise Refused("No such call.", "405")

    def execute(self, server: str, command: Sequence[str], _variables: Mapping[str, str]) -> tuple[int, str]:
        self.commands.append((server, command[-1]))
        return 0, '[{"Node Name": "rabbit@a", "Term": 3, "Log Index": 9}]'


def test_queues_are_grown_with_one_command_for_each_node() -> None:
    broker = _OldBroker()
    assert broker.queues.grow() == ("p", "q", "r")
    assert [server for server, expression in broker.commands if ":grow(node()," in expression] == ["b", "c"]


def test_term_is_unknown_rather_than_late() -> None:
    broker = _OldBroker()
    assert (broker.queues.term("v", "p"), broker.commands) == (0, [])
    assert [member.last_entry for member in broker.queues.members("v", "p")] == [9]
