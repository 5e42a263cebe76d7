"""The members of quorum queues: read and added by the management API, or by commands where a release's API cannot."""

from __future__ import annotations

from collections.abc import Sequence

from sim.errors import Refused, Unreachable
from sim.servers.endpoint import Exec
from sim.servers.rabbitmq.administration.erlang import evaluate
from sim.servers.rabbitmq.administration.management import Management
from sim.servers.rabbitmq.administration.raft import RaftMember, read_members, read_quorum_status
from sim.servers.rabbitmq.names import server_name

_NO_SUCH_CALL = frozenset({"400", "404", "405"})
"""Status codes of releases whose API does not have a path yet; 400 when the path has an encoded slash."""
_GROW = 'length(rabbit_quorum_queue:grow(node(), <<".*">>, <<".*">>, all)).'
"""What ``rabbitmq-queues grow NODE all`` calls."""


class QuorumQueues:
    def __init__(self, nodes: Sequence[str], management: Management, execute: Exec) -> None:
        self._nodes = nodes
        self._management = management
        self._execute = execute
        self._api_tells_members = True

    def members(self, vhost: str, queue: str) -> tuple[RaftMember, ...]:
        """The members of a quorum queue.

        Raises Refused when there is none of that name, Unreachable without an answer.
        """
        if (found := self._members_by_api(vhost, queue)) is not None:
            return found
        unreachable = Unreachable(f"No node reports the members of {queue}.")
        for node in self._nodes:
            command = ("rabbitmq-queues", "quorum_status", queue, "--vhost", vhost, "--formatter", "json")
            try:
                return read_quorum_status(self._execute(node, command, {})[1])
            except Unreachable as error:
                unreachable = error
        raise unreachable

    def term(self, vhost: str, queue: str) -> int:
        """0 where only the command could tell: it takes seconds, in which another leader may be elected."""
        found = self._members_by_api(vhost, queue) if self._api_tells_members else None
        return max((member.term or 0 for member in found or ()), default=0)

    def _members_by_api(self, vhost: str, queue: str) -> tuple[RaftMember, ...] | None:
        """None for a release without that call."""
        try:
            return read_members(self._management.ask_any("queues", "quorum", vhost, queue, "status"))
        except Refused as refusal:
            known = self._management.find("queues", vhost, queue) or {}
            if refusal.code not in _NO_SUCH_CALL or known.get("type") != "quorum":
                raise
        self._api_tells_members = False
        return None

    def grow(self) -> tuple[str, ...]:
        """Add the missing members of every quorum queue, as ``rabbitmq-queues grow`` does; returns the changed queues.

        A queue declared before all nodes had joined the cluster has no members on the later ones.
        """
        nodes = [str(node["name"]) for node in self._management.ask_any("nodes")]
        lacking = [
            (str(queue["vhost"]), str(queue["name"]), node)
            for queue in self._management.ask_any("queues")
            for node in nodes
            if queue.get("type") == "quorum" and node not in (queue.get("members") or nodes)
        ]
        try:
            for vhost, queue, node in lacking:
                self._management.post(("queues", "quorum", vhost, queue, "replicas", "add"), {"node": node})
        except Refused as refusal:  # also while a queue accepts no new member
            if refusal.code not in _NO_SUCH_CALL:
                raise
            for node in dict.fromkeys(node for _, _, node in lacking):
                evaluate(self._execute, server_name(node), _GROW)
        return tuple(dict.fromkeys(queue for _, queue, _ in lacking))
