"""One MySQL server of the cluster: its state is read over TCP, and changed as root in its container."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import dataclass
from typing import Any

from sim.documented.servers.mysql_cluster.configuration import ACCOUNT, GROUP_NAME
from sim.servers.endpoint import Endpoint
from sim.servers.mysql.admin import Administrator, quoted_text
from sim.servers.mysql.driver import connect, fetch
from sim.topology.plan.model import ServerSpec

ONLINE = "ONLINE"
# A member that starts reports itself as offline until that thread has found the group, or has given up.
IS_JOINING = (
    "SELECT 1 FROM performance_schema.threads WHERE name = 'thread/group_rpl/THD_delayed_initialization' UNION "
    "SELECT 1 FROM performance_schema.replication_group_members "
    "WHERE member_id = @@GLOBAL.server_uuid AND member_state = 'RECOVERING'"
)
_PRIMARY_WEIGHT, _SECONDARY_WEIGHT = 80, 60


@dataclass(frozen=True, slots=True)
class Node:
    """``password`` is that of the cluster's account."""

    spec: ServerSpec
    endpoint: Callable[[], Endpoint]
    password: str
    admin: Administrator

    def rows(self, sql: str, *values: str) -> tuple[tuple[Any, ...], ...]:
        with closing(connect(self.spec.name, self.endpoint(), ACCOUNT, self.password, None)) as connection:
            return fetch(self.spec.name, connection, sql, values)

    def view(self) -> Mapping[str, tuple[str, str]]:
        """Address → (state, role) of each member of the group, as this one sees it."""
        rows = self.rows(
            "SELECT member_host, member_state, member_role FROM performance_schema.replication_group_members"
        )
        return {address: (state, role) for address, state, role in rows}

    def state(self) -> str:
        return self.view().get(self.spec.address, ("OFFLINE", ""))[0]

    def source_address(self) -> str:
        """Of a replica whose receiver and applier both run; otherwise empty."""
        rows = self.rows(
            "SELECT host FROM performance_schema.replication_connection_configuration "
            "JOIN performance_schema.replication_connection_status AS receiver USING (channel_name) "
            "JOIN performance_schema.replication_applier_status AS applier USING (channel_name) "
            "WHERE receiver.service_state = 'ON' AND applier.service_state = 'ON'"
        )
        return str(rows[0][0]) if rows else ""

    def transactions(self) -> str:
        """The GTID set of those that it has committed."""
        return str(self.rows("SELECT @@GLOBAL.gtid_executed")[0][0])

    def has(self, transactions: str) -> bool:
        return bool(self.rows("SELECT GTID_SUBSET(%s, @@GLOBAL.gtid_executed)", transactions)[0][0])

    def join(self, *, bootstrap: bool = False) -> None:
        """Join the group, now and at every start. With ``bootstrap`` this member creates it."""
        self.admin.rows(
            "STOP GROUP_REPLICATION;"
            f"CHANGE REPLICATION SOURCE TO {self._login()} FOR CHANNEL 'group_replication_recovery';"
            f"SET GLOBAL group_replication_bootstrap_group = {'ON' if bootstrap else 'OFF'};"
            "START GROUP_REPLICATION;"
            "SET GLOBAL group_replication_bootstrap_group = OFF;"
            "SET PERSIST group_replication_start_on_boot = ON"
        )

    def follow(self, member: ServerSpec) -> None:
        """Become a read replica of the member's group, which connects to whichever member is the primary."""
        host, port = quoted_text(member.address), member.port("mysql").number
        self.admin.rows(
            "STOP REPLICA; RESET REPLICA ALL; SET GLOBAL super_read_only = OFF;"
            "SELECT asynchronous_connection_failover_reset();"
            f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = {host}, SOURCE_PORT = {port}, {self._login()}, "
            "GET_SOURCE_PUBLIC_KEY = 1, SOURCE_AUTO_POSITION = 1, SOURCE_CONNECTION_AUTO_FAILOVER = 1, "
            "SOURCE_RETRY_COUNT = 1, SOURCE_CONNECT_RETRY = 1, SOURCE_HEARTBEAT_PERIOD = 1;"
            f"SELECT asynchronous_connection_failover_add_managed('', 'GroupReplication', '{GROUP_NAME}', "
            f"{host}, {port}, '', {_PRIMARY_WEIGHT}, {_SECONDARY_WEIGHT});"
            "SET PERSIST super_read_only = ON; START REPLICA"
        )

    def _login(self) -> str:
        return f"SOURCE_USER = '{ACCOUNT}', SOURCE_PASSWORD = {quoted_text(self.password)}"
