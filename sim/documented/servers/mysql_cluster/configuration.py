"""The flags and the first statements of the cluster's MySQL servers."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from sim.documented.servers.mysql.plan import METADATA_SCHEMA
from sim.documented.topology.plan.draft import secret_name

MEMBER, REPLICA = "member", "read-replica"
GROUP_NAME: Final = "5c1d0b5e-7a31-4c0e-9d52-6f1b8a3e2c47"
"""Any UUID will do: each stack has a network of its own."""
ACCOUNT: Final = "cluster"
"""With which the nodes replicate, and the router and sim read their state."""
ACCOUNT_SECRET: Final = secret_name("mysql-cluster", "password")
EXPEL_TIMEOUT: Final = "group_replication_member_expel_timeout"

_GROUP_PORT: Final = 33061


def node_flags(server_id: int, address: str, port: int) -> tuple[str, ...]:
    return (
        f"--port={port}",
        f"--server-id={server_id}",
        f"--report-host={address}",
        "--log-bin=binlog",
        "--relay-log=relay",
        "--gtid-mode=ON",
        "--enforce-gtid-consistency=ON",
        # The router and the replicas read the group's state there. Its statistics would take 150 MiB.
        "--performance-schema=ON",
        "--performance-schema-digests-size=0",
        "--performance-schema-error-size=0",
        "--performance-schema-events-statements-history-long-size=0",
        "--performance-schema-events-statements-history-size=0",
        # By default a replica waits a minute for a source that is frozen or cut off.
        "--replica-net-timeout=4",
    )


def member_flags(address: str, members: Sequence[str], expel_timeout_s: int) -> tuple[str, ...]:
    """Members know each other by address: with the engine's DNS names they never notice that one was killed."""
    settings = {
        "group_name": GROUP_NAME,
        "local_address": f"{address}:{_GROUP_PORT}",
        "group_seeds": ",".join(f"{member}:{_GROUP_PORT}" for member in members if member != address),
        "ip_allowlist": ",".join(members),
        # Until the group exists. Then ON is persisted, which takes precedence.
        "start_on_boot": "OFF",
        "recovery_get_public_key": "ON",
        "member_expel_timeout": str(expel_timeout_s),
        # A new primary answers only when it has applied every commit of the old one. The default from MySQL 8.4 on.
        "consistency": "BEFORE_ON_PRIMARY_FAILOVER",
        # The smallest allowed. The default of 1 GiB exceeds the memory limit.
        "message_cache_size": str(128 * 2**20),
    }
    return (
        "--plugin-load-add=group_replication.so",
        *(f"--group_replication_{name}={value}" for name, value in settings.items()),
    )


def init_sql(root_secret: str, schemas: Sequence[str]) -> str:
    """Runs on every node at every start. Not logged: a member with transactions of its own cannot join the group."""
    lines = (
        "SET SESSION sql_log_bin = 0;",
        f"ALTER USER 'root'@'localhost' IDENTIFIED BY '${{{root_secret}}}';",
        *schemas,
        # MySQL Router 9 cannot log in by mysql_native_password, which the document makes the default of MySQL 8.0.
        f"CREATE USER IF NOT EXISTS '{ACCOUNT}'@'%' IDENTIFIED WITH caching_sha2_password BY '${{{ACCOUNT_SECRET}}}';",
        f"GRANT REPLICATION SLAVE, CONNECTION_ADMIN ON *.* TO '{ACCOUNT}'@'%';",
        f"GRANT SELECT ON performance_schema.* TO '{ACCOUNT}'@'%';",
        f"GRANT SELECT, INSERT, UPDATE ON {METADATA_SCHEMA}.* TO '{ACCOUNT}'@'%';",
    )
    return "\n".join(lines) + "\n"
