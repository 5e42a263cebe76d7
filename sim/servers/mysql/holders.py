"""Ends the sessions that hold something on a MySQL server, and rolls back prepared XA transactions."""

from __future__ import annotations

from collections.abc import Container

from sim.errors import Refused
from sim.servers.mysql.admin import Administrator, quoted_text

# Only the performance schema knows who has a named lock or LOCK TABLES; where it is off, its tables are empty.
# A statement counts once it waits or has run for a while, so that a pool's ping is never taken for one.
_HELD = """
SELECT 'session', id, host FROM information_schema.processlist
WHERE user NOT IN (SPARED_USER, 'event_scheduler', 'system user', 'unauthenticated user')
AND id <> CONNECTION_ID() AND command NOT LIKE 'Binlog%' AND (
  id IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx)
  OR id IN (
    SELECT processlist_id FROM performance_schema.threads
    JOIN performance_schema.metadata_locks ON owner_thread_id = thread_id
  )
  OR command <> 'Sleep' AND (time > 1 OR state IN ('User lock', 'User sleep'))
);
XA RECOVER CONVERT XID
"""
_ALREADY_GONE = frozenset({"1094", "1397"})
"""No such session; no such XA transaction, which is also the answer while a session is still attached to it."""


def release(admin: Administrator, spared: Container[str], spared_user: str = "root") -> list[str]:
    """Returns what was held. Sessions from the addresses in ``spared`` stay."""
    ending: dict[str, str] = {}
    for row in admin.rows(_HELD.replace("SPARED_USER", quoted_text(spared_user))):
        match row:
            case ("session", session, host) if host.rpartition(":")[0] not in spared:
                ending[f"KILL {int(session)}"] = f"session {session} holds a transaction or a lock"
            case (format_id, global_bytes, _, xid):
                both, middle = xid.removeprefix("0x"), 2 * int(global_bytes)
                statement = f"XA ROLLBACK X'{both[:middle]}', X'{both[middle:]}', {int(format_id)}"
                ending[statement] = f"XA transaction {xid} is prepared"
    for statement in ending:
        try:
            admin.rows(statement)
        except Refused as refusal:
            if refusal.code not in _ALREADY_GONE and not refusal.evidence.startswith("XA_RB"):
                raise
    return list(ending.values())
