"""A client for the whole Redis cluster, as its operator.

Nodes name each other by pod address, which this machine may be unable to reach. So every address is mapped to its
server, and that server is reached through its published port.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from sim.documented.servers.connector import Connector
from sim.documented.servers.redis_cluster.ledger_store import ClusterLedgerStore
from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.errors import Refused, RigError, Unreachable
from sim.servers.redis import membership
from sim.servers.redis.client import client_of, map_driver_errors
from sim.servers.redis.membership import NodeReport, Shard
from sim.support.waiting import wait_until
from sim.topology.plan.model import ServerSpec

_JOINED_S = 90.0


class RedisCluster:
    """Implements :class:`.protocol.CacheCluster`."""

    def __init__(self, stack: Connector, nodes: Sequence[ServerSpec]) -> None:
        self.name = nodes[0].app
        self._stack = stack
        self._first = nodes[0]
        # By number, not in the plan's alphabetical order.
        self._addresses = {node.name: node.address for node in sorted(nodes, key=lambda n: (len(n.name), n.name))}

    def report(self, node: str) -> NodeReport:
        with map_driver_errors(node), self._connect(node) as client:
            # Given as two words, the driver leaves the answer unparsed.
            pipeline = client.pipeline(transaction=False).execute_command("CLUSTER", "NODES")
            members, state, replication, keys = (
                pipeline.execute_command("CLUSTER", "INFO").info("replication").dbsize().execute()
            )
        synced = replication.get("master_link_status") == "up"
        return NodeReport(node, membership.parse_members(members), "cluster_state:ok" in state, synced, keys)

    def accepts_writes(self, node: str) -> bool:
        return self.report(node).accepts_writes

    def is_empty(self, node: str) -> bool:
        report = self.report(node)
        return not report.keys and len(report.members) == 1

    def shards(self) -> tuple[Shard, ...]:
        reports = []
        for node in self._addresses:
            with suppress(Unreachable):
                reports.append(self.report(node))
        if not reports:
            raise Unreachable(f"No node of {self.name} answers.", next_step="sim status")
        return membership.shards_of(reports, {address: name for name, address in self._addresses.items()})

    def problem(self) -> str | None:
        try:
            return next(membership.problems(self._reports()), None)
        except (Unreachable, Refused) as error:
            return f"{error.what} {error.evidence}"

    def join_nodes(self) -> None:
        wait_until(
            self._join_step,
            f"{self.name} is complete",
            self._stack.clock,
            deadline_s=_JOINED_S,
            next_step=f"sim logs {self._first.name}; network policies must let the nodes reach each other's two ports",
        )

    def _join_step(self) -> str | None:
        """A node may refuse a command because the cluster has just changed; the next step reads it again."""
        port, masters = self._first.port("redis").number, int(self._first.facts["masters"])
        try:
            reports = self._reports()
            for node, arguments in membership.joining_commands(reports, self._addresses, port, masters):
                self._command(node, *arguments)
        except (Unreachable, Refused) as error:
            return f"{error.what} {error.evidence}"
        return next(membership.problems(reports), None)

    def promote(self, replica: str, *, without_election: bool = False) -> None:
        self._command(replica, "FAILOVER", *(["TAKEOVER"] if without_election else []))

    def erase_disk(self, node: str) -> None:
        folder = str(self._first.data_path)
        code, output = self._stack.execute(node, ("find", folder, "-mindepth", "1", "-delete"), {})
        if code:
            raise RigError(f"{folder} of {node} could not be emptied.", evidence=output[-300:], next_step="sim status")

    def ledger_store(self, prefix: str, mode: WriteMode) -> ClusterLedgerStore:
        return ClusterLedgerStore(prefix, mode, self.shards, self._connect, self._stack.clock)

    def flush(self) -> int:
        """Delete every key. Returns how many."""
        removed = 0
        for shard in self.shards():
            with map_driver_errors(shard.master), self._connect(shard.master) as client:
                removed += client.pipeline(transaction=False).dbsize().flushall().execute()[0]
        return removed

    def _reports(self) -> list[NodeReport]:
        return [self.report(node) for node in self._addresses]

    def _command(self, node: str, *arguments: str | int) -> None:
        with map_driver_errors(node), self._connect(node) as client:
            client.execute_command("CLUSTER", *arguments)

    def _connect(self, node: str) -> Any:
        return client_of(self._stack.endpoint(node, "redis"), self._stack.secret(self._first, "password_secret"))
