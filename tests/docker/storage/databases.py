"""For tests of restores: runs SQL as root in a real server, and reads all that its databases hold."""

# ruff: noqa: S608 - names come from the test's own server

from __future__ import annotations

import json
import math
import subprocess
import time
from dataclasses import dataclass, replace
from pathlib import Path

from sim.cli.data.backup_places import backup_key
from sim.clock import SystemClock
from sim.documented.backup.catalogue import read_catalogue
from sim.documented.backup.content import read, store
from sim.documented.backup.manifest import write_manifest
from sim.documented.backup.places import FolderPlace
from sim.documented.containers.stack import DocumentedStack
from sim.servers.mysql.dump_session import backticked, root_session
from sim.support.waiting import poll
from tests.docker.kept import SIM

END = b"\n-- Dump completed"
_OWN = "('mysql', 'sys', 'information_schema', 'performance_schema', 'mysql_innodb_cluster_metadata')"
_DEFINITIONS = {
    "schemata": ("schema_name", "default_collation_name"),
    "views": ("table_schema", "table_name, view_definition, definer, security_type"),
    "triggers": ("trigger_schema", "trigger_name, event_object_table, action_order, action_statement, sql_mode"),
    "routines": ("routine_schema", "routine_name, routine_definition, is_deterministic, definer, sql_mode"),
    "events": ("event_schema", "event_name, event_definition, interval_value, starts, status"),
}
_SETTINGS = (
    "SELECT @@offline_mode, @@event_scheduler, @@GLOBAL.max_allowed_packet, @@log_bin_trust_function_creators,"
    " @@automatic_sp_privileges"
)


@dataclass(frozen=True)
class Server:
    stack: DocumentedStack
    name: str

    def sql(self, statements: str) -> list[tuple[str, ...]]:
        environment = {"MYSQL_PWD": self.stack.secrets[self.stack.plan.server(self.name).facts["root_password_secret"]]}
        with root_session(
            self.name, lambda *run: self.stack.engine.stream(self.name, run[0], environment, run[1])
        ) as s:
            return s.rows(statements)

    def contents(self) -> dict[str, object]:
        """Definitions, settings that a restore changes, and each table's checksum over its stored bytes."""
        questions = [
            f"SELECT '{view}', {schema}, {columns} FROM information_schema.{view} WHERE {schema} NOT IN {_OWN}"
            for view, (schema, columns) in _DEFINITIONS.items()
        ]
        where = f"table_type = 'BASE TABLE' AND table_schema NOT IN {_OWN}"
        listed = self.sql(f"SELECT table_schema, table_name FROM information_schema.tables WHERE {where}")
        tables = [backticked(*name) for name in listed]
        each = [f"SHOW CREATE TABLE {t}; CHECKSUM TABLE {t}; SELECT COUNT(*) FROM {t}" for t in tables]
        answers = self.sql(";\n".join([*each, _SETTINGS, *questions]))
        found: dict[str, object] = {}
        for number, table in enumerate(tables):
            (_, definition), (_, checksum), (count,) = answers[3 * number : 3 * number + 3]
            # A collation that was named once is printed with its character set.
            found[table] = (" ".join(_without_character_sets(definition.split(" "))), checksum, count)
        return found | {"others": sorted(answers[3 * len(tables) :])}

    def back_up(self, folder: Path, *options: str) -> Path:
        return folder / json.loads(self.sim("backup", "--to", str(folder), "--json", *options).stdout)["id"]

    def command(self, *arguments: str) -> list[str]:
        return [*SIM, *arguments, "--stack", self.stack.id]

    def sim(self, *arguments: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(self.command(*arguments), capture_output=True, text=True, timeout=600, check=False)
        assert done.returncode == code, done.stderr
        return done


def next_second() -> str:
    second_s = math.ceil(time.time())
    time.sleep(max(0.0, second_s - time.time()))
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second_s))


def with_dump(backup: Path, name: str, change: tuple[bytes, bytes]) -> None:
    """Sign the backup again, with the rest of one dump replaced from a certain text on."""
    place, key = FolderPlace(backup.parent), backup_key(None)
    manifest = next(one for one in read_catalogue(place, key).backups if one.id == backup.name)
    (part,) = (one for one in manifest.servers if one.server == name)
    assert part.dump
    text = b"".join(read(place, key, part.dump))
    dump = store(place, key, part.dump.name, [text[: text.index(change[0])] + change[1]])
    servers = tuple(replace(one, dump=dump) if one is part else one for one in manifest.servers)
    write_manifest(place, key, replace(manifest, servers=servers))


def wait_for_sleep(server: Server) -> None:
    asked = "SELECT id FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'"
    assert poll(lambda: server.sql(asked), SystemClock(), deadline_s=180, poll_s=0.5)


def _without_character_sets(words: list[str]) -> list[str]:
    starts = [
        at
        for at in range(len(words))
        if words[at : at + 2] == ["CHARACTER", "SET"] and "COLLATE" in words[at + 3 : at + 4]
    ]
    return [word for at, word in enumerate(words) if not any(start <= at < start + 3 for start in starts)]
