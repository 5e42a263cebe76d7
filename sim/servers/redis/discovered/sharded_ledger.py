"""A ledger on a user's Redis Cluster. Its keys have the hash tag of one slot, and follow that slot in a failover."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import partial
from operator import methodcaller
from typing import Any

from sim.errors import Refused, SimError, Unreachable
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import expecting_known_answers
from sim.servers.endpoint import Endpoint
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.redis.discovered.connection import RedisConnection
from sim.servers.redis.ledger_store import result_of_write, value_of
from sim.servers.redis.membership import Member, parse_members, slot_of


@dataclass(frozen=True, slots=True)
class _Node:
    """A node that has answered. ``members`` is its view of the cluster."""

    login: Login
    itself: Member
    members: Sequence[Member]


class ShardedLedger:
    """Implements :class:`sim.servers.redis.ledger_store`. It writes to the shard of the pod that its login leads to.

    It reads and clears on every primary, with one key in each command, so it also finds the keys of another run.
    """

    def __init__(self, login: Login, prefix: str) -> None:
        self._login = login
        self._prefix = prefix
        self._tag = ""
        self._addresses: set[str] = set()
        self._writer: RedisConnection | None = None

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        return result_of_write(id, partial(self._set, id))

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; a SET cannot be left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        entries: dict[str, bool] = {}
        for keys, values in self._on_each_key("GET"):
            for key, value in zip(keys, values, strict=True):
                entry = key.removeprefix(self._prefix).rpartition("}")[2]
                if value is not None:
                    entries[entry] = value == value_of(entry)
        return entries

    def clear(self) -> None:
        self._on_each_key("DEL")

    def close(self) -> None:
        if self._writer is not None:
            self._writer.close()
        self._writer = None

    def _set(self, entry: str) -> None:
        try:
            if self._writer is None:
                self._writer = RedisConnection(self._primary_of_own_slot().login)
            key = f"{self._prefix}{{{self._tag}}}{entry}"
            self._writer.ask(methodcaller("set", key, value_of(entry)))
        except SimError:
            self.close()
            raise

    def _primary_of_own_slot(self) -> _Node:
        """Finds the node that serves the ledger's slot now. The first call chooses that slot."""
        if not self._tag:
            self._tag = _tag_of_its_shard(self._meet(self._login.route()))
        slot = slot_of(self._tag)
        for node in self._nodes():
            if any(slot in slots for slots in node.itself.slots):
                return node
        raise Unreachable(f"No ready pod of {self._login.server} serves the slot {slot}.")

    def _on_each_key(self, command: str) -> list[tuple[list[str], list[Any]]]:
        """Runs the command on the ledger's keys, and returns those of each primary with the replies.

        Raises Unreachable, after it has done the others, if a primary does not answer.
        """
        replies = []
        for login in self.primaries():
            with closing(RedisConnection(login)) as connection:
                replies.append(connection.ask(partial(_run_on_keys, command=command, prefix=self._prefix)))
        return replies

    def primaries(self) -> Iterator[Login]:
        """The way to each primary. Raises Unreachable, after the others, if one does not answer."""
        primaries = {node.itself.id: node for node in self._nodes() if node.itself.slots}
        yield from (node.login for node in primaries.values())
        expected = {member.id for node in primaries.values() for member in node.members if member.slots}
        if not primaries or expected - primaries.keys():
            raise Unreachable(f"Not every primary of the Redis Cluster {self._login.server} answers.")

    def _nodes(self) -> Iterator[_Node]:
        """The nodes that answer, the login's own first. One of them may come twice."""
        with suppress(Unreachable):
            yield self._meet(self._login.route())
        for endpoint in self._login.peers(self._addresses):
            with suppress(Unreachable):
                yield self._meet(endpoint)

    def _meet(self, endpoint: Endpoint) -> _Node:
        """Asks a node for its view of the cluster, and notes the addresses in it."""
        login = replace(self._login, route=lambda: endpoint)
        with closing(RedisConnection(login)) as connection, expecting_known_answers(login.server):
            members = parse_members(connection.ask(methodcaller("execute_command", "CLUSTER", "NODES")))
            (itself,) = (member for member in members if "myself" in member.flags)
        self._addresses |= {member.address for member in members}
        return _Node(login, itself, members)


def _tag_of_its_shard(node: _Node) -> str:
    """A hash tag whose slot the node serves, or its primary does."""
    primary_id = node.itself.master_id or node.itself.id
    shard = [slots for member in node.members if member.id == primary_id for slots in member.slots]
    if not shard:
        raise Refused(f"{node.login.server} is a node of a Redis Cluster, and serves no slot.", "CLUSTERDOWN")
    tags = map(str, itertools.count())
    return next(tag for tag in tags if any(slot_of(tag) in slots for slots in shard))


def _run_on_keys(client: Any, *, command: str, prefix: str) -> tuple[list[str], list[Any]]:
    keys = list(client.scan_iter(f"{prefix}*", count=1000))
    pipeline = client.pipeline(transaction=False)
    for key in keys:
        pipeline.execute_command(command, key)
    return keys, pipeline.execute()
