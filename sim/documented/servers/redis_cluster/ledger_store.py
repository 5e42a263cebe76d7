"""Ledger entries in the Redis cluster: each goes to the master of its slot, and holds its name twice."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from sim.clock import Clock
from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.errors import Refused, SimError, Unreachable
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.redis.client import map_driver_errors
from sim.servers.redis.membership import Shard, slot_of

_WAIT_MS = 1000


class ClusterLedgerStore:
    """Implements :class:`.LedgerStore`. Like any cluster client it keeps the map of slots until a command fails.

    ``connect`` makes the driver's client for a node.
    """

    def __init__(
        self,
        prefix: str,
        mode: WriteMode,
        shards: Callable[[], Sequence[Shard]],
        connect: Callable[[str], Any],
        clock: Clock,
    ) -> None:
        self._prefix = prefix
        self._mode = mode
        self._shards = shards
        self._connect = connect
        self._clock = clock
        self._known: Sequence[Shard] = ()
        self._clients: dict[str, Any] = {}

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        return self._mode.write(lambda: self._attempt(id), self._clock)

    def _attempt(self, entry: str) -> OperationResult:
        try:
            self._set(f"{self._prefix}{entry}", f"{entry}{entry}")
        except SimError as error:
            self._known = ()
            outcome = Outcome.FAILED if isinstance(error, Refused) else Outcome.INDETERMINATE
            return OperationResult(entry, outcome, f"{error.what} {error.evidence}")
        return OperationResult(entry, Outcome.OK)

    def _set(self, key: str, value: str) -> None:
        self._known = self._known or self._shards()
        slot = slot_of(key)
        master = next((shard.master for shard in self._known if shard.holds(slot)), None)
        if master is None:
            raise Refused(f"No node serves slot {slot}.", "CLUSTERDOWN")
        with map_driver_errors(master):
            client = self._client(master)
            if not self._mode.waits:
                client.set(key, value)
                return
            # Not a fixed number: a promoted replica has no replica of its own until the old master is back.
            connected = int(client.info("replication")["connected_slaves"])
            _, confirmed = client.pipeline(transaction=False).set(key, value).wait(connected, _WAIT_MS).execute()
        if confirmed < connected:
            raise Unreachable(f"{confirmed} of {connected} replicas of {master} confirmed within {_WAIT_MS} ms.")

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; a SET cannot be left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        found = {
            key.removeprefix(self._prefix): value
            for shard in self._shards()
            for key, value in self._read(shard).items()
        }
        return {entry: value == f"{entry}{entry}" for entry, value in found.items() if value is not None}

    def _read(self, shard: Shard) -> Mapping[str, str | None]:
        """From the master; from a replica only where the master does not answer."""
        *preferred, last = shard.master, *shard.replicas
        for node in preferred:
            with suppress(Unreachable):
                return self._on_each_key(node, "GET")
        return self._on_each_key(last, "GET")

    def clear(self) -> None:
        for shard in self._shards():
            self._on_each_key(shard.master, "DEL")

    def _on_each_key(self, node: str, command: str) -> Mapping[str, Any]:
        """One command for each key, because a command must not name keys of different slots."""
        with map_driver_errors(node):
            client = self._client(node)
            keys = list(client.scan_iter(f"{self._prefix}*", count=1000))
            pipeline = client.pipeline(transaction=False).readonly()
            for key in keys:
                pipeline.execute_command(command, key)
            return dict(zip(keys, pipeline.execute()[1:], strict=True))

    def _client(self, node: str) -> Any:
        if node not in self._clients:
            self._clients[node] = self._connect(node)
        return self._clients[node]

    def close(self) -> None:
        while self._clients:
            self._clients.popitem()[1].close()
