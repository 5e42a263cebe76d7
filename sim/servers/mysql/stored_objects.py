"""Saves, compares and creates again the stored objects of a schema: routines, views, triggers and events."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.servers.mysql.dump_session import backticked

Ask = Callable[[str], tuple[tuple[Any, ...], ...]]
"""Statement → its rows, on one connection to the schema."""
Session = Callable[[Sequence[str]], object]
"""Runs statements in the schema, one after the other in one session."""

# Triggers of one table fire in the order in which they were created.
_NAMES = """
SELECT 1, LOWER(routine_type), routine_name, 0 FROM information_schema.routines WHERE routine_schema = DATABASE()
UNION ALL SELECT 2, 'view', table_name, 0 FROM information_schema.views WHERE table_schema = DATABASE()
UNION ALL SELECT 3, 'trigger', trigger_name, action_order FROM information_schema.triggers
  WHERE trigger_schema = DATABASE()
UNION ALL SELECT 4, 'event', event_name, 0 FROM information_schema.events WHERE event_schema = DATABASE()
ORDER BY 1, 4
"""
_TRIGGERS = """
SELECT trigger_name, event_object_table, event_manipulation FROM information_schema.triggers
WHERE trigger_schema = DATABASE()
"""


@dataclass(frozen=True, slots=True)
class StoredObject:
    """Its definition, and the session variables that MySQL stores with it."""

    create: str
    collation: str
    sql_mode: str = ""
    time_zone: str = "+00:00"


StoredObjects = Mapping[str, StoredObject]
"""By kind and name, such as ``view open_orders``."""


def names(ask: Ask) -> list[str]:
    return [f"{kind} {name}" for _, kind, name, _ in ask(_NAMES)]


def read(ask: Ask) -> StoredObjects:
    return {name: _definition(ask, name) for name in names(ask)}


def differences(ask: Ask, fresh: StoredObjects) -> list[str]:
    """The objects that were changed, removed or added, sorted."""
    now = names(ask)
    return sorted(n for n in {*fresh, *now} if n not in fresh or n not in now or _definition(ask, n) != fresh[n])


def drop(ask: Ask, unwanted: Iterable[str]) -> None:
    present = names(ask)  # DROP VIEW IF EXISTS fails for a table of that name
    for kind, _, name in (one.partition(" ") for one in unwanted if one in present):
        ask(f"DROP {kind} IF EXISTS {backticked(name)}")


def triggers_in_the_way(ask: Ask, rewritten: Collection[str], only_emptied: Collection[str]) -> dict[str, str]:
    """Returns each trigger with its table, if that is dropped or its restored rows would fire one."""
    triggers = [(f"trigger {name}", table, event) for name, table, event in ask(_TRIGGERS) if table in rewritten]
    tables = {table for _, table, event in triggers if event == "INSERT" or table not in only_emptied}
    return {name: table for name, table, _ in triggers if table in tables}


def try_creating(session: Session, triggers: Mapping[str, str], fresh: StoredObjects | None) -> None:
    """Raises the server's error unless it accepts triggers like these.

    With a binary log that takes SUPER, and with another account as the definer a similar privilege.
    """
    beginnings = {fresh[name].create.partition(" TRIGGER ")[0]: table for name, table in triggers.items() if fresh}
    for create, table in beginnings.items():
        trial = f"{create} TRIGGER sim_trial AFTER DELETE ON {backticked(table)} FOR EACH ROW BEGIN DO 0; END"
        session([trial, "DROP TRIGGER sim_trial"])


def create_missing(ask: Ask, fresh: StoredObjects, session: Session) -> None:
    """Changes the session's variables."""
    present = names(ask)
    missing = {name: one for name, one in fresh.items() if name not in present}
    while missing:
        name = next((name for name in missing if not _needs_another(name, missing)), next(iter(missing)))
        one = missing.pop(name)
        variables = f"sql_mode = '{one.sql_mode}', time_zone = '{one.time_zone}'"
        session([f"SET {variables}, collation_connection = '{one.collation}'", one.create])


def _needs_another(name: str, missing: StoredObjects) -> bool:
    """A view can only be created after the views that it selects from."""
    views = (other.removeprefix("view ") for other in missing if other.startswith("view ") and other != name)
    return name.startswith("view ") and any(backticked(view) in missing[name].create for view in views)


def _definition(ask: Ask, described: str) -> StoredObject:
    kind, _, name = described.partition(" ")
    row = [str(value) for value in ask(f"SHOW CREATE {kind} {backticked(name)}")[0]]
    match kind:
        case "view":
            return StoredObject(row[1], row[3])
        case "event":
            return StoredObject(row[3], row[5], row[1], row[2])
        case _:
            return StoredObject(row[2], row[4], row[1])
