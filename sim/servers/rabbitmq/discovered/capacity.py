"""RabbitMQ's limit on connections, and the room that the log of its quorum queues needs."""

from __future__ import annotations

from sim.servers.discovered.capacity import MIB, ConnectionLimit, KeptLog, number_of, size_text
from sim.servers.discovered.container import Container


def connection_limit(container: Container) -> ConnectionLimit | None:
    """It has none by default."""
    most = number_of(container.setting("connection_max"), 0)
    return ConnectionLimit(most, "connection_max", is_default=False) if most else None


def kept_log(container: Container) -> KeptLog:
    """With less free space than its ``disk_free_limit``, it blocks all publishers."""
    log_bytes = number_of(container.setting("raft.wal_max_size_bytes"), 512 * MIB)
    given = container.setting("disk_free_limit.absolute") or container.variable("RABBITMQ_DISK_FREE_ABSOLUTE_LIMIT")
    free_bytes = number_of(given, 50 * MIB)
    why = f"raft.wal_max_size_bytes {size_text(log_bytes)} + disk_free_limit {size_text(free_bytes)}"
    return KeptLog("write-ahead log", log_bytes + free_bytes, why, "Lower raft.wal_max_size_bytes or disk_free_limit")
