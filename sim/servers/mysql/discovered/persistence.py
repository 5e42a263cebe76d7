"""What a running MySQL or MariaDB would lose, from its variables and its tables' storage engines."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from sim.servers.discovered.persistence import Persistence, Risk
from sim.servers.mysql.discovered.tuning import FLUSH

Fetch = Callable[[str], Sequence[Sequence[Any]]]
"""Returns the rows of a statement."""

_DIRECTORIES = ("innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory", "aria_log_dir_path")
_NAMES = ("datadir", FLUSH, *_DIRECTORIES, "innodb_directories", "innodb_data_file_path", "log_bin_basename")
VARIABLES = f"SHOW GLOBAL VARIABLES WHERE Variable_name IN {_NAMES}"
UNUSUAL_TABLES = """
SELECT table_schema, table_name, engine, create_options FROM information_schema.tables
WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
  AND (engine IN ('MEMORY', 'MyISAM') OR create_options LIKE '%DATA DIRECTORY%')
"""
_DATA_DIRECTORY = re.compile(r"DATA DIRECTORY='([^']+)'")


def read_persistence(fetch: Fetch) -> Persistence:
    variables = {name: value or "" for name, value in fetch(VARIABLES)}
    tables = fetch(UNUSUAL_TABLES)
    elsewhere = [path for *_, options in tables for path in _DATA_DIRECTORY.findall(options or "")]
    in_memory = _risk_of_memory_tables(fetch, tables)
    return Persistence(
        directories=tuple(dict.fromkeys(map(posixpath.normpath, (*_directories(variables), *elsewhere)))),
        settings=f"datadir={variables['datadir']}, {FLUSH}={variables[FLUSH]}",
        in_crash=_risk_of_flush(variables) or in_memory or _risk_of_myisam(tables),
        with_pod=in_memory,
    )


def _directories(variables: Mapping[str, str]) -> Iterator[str]:
    """The data directory, and those of InnoDB's files and of the logs. A relative one is below the first."""
    data_files = (file.partition(":")[0] for file in variables.get("innodb_data_file_path", "").split(";"))
    paths = (
        "",
        *(variables.get(name, "") for name in _DIRECTORIES),
        *variables.get("innodb_directories", "").split(";"),
        *map(posixpath.dirname, (*data_files, variables.get("log_bin_basename", ""))),
    )
    return (posixpath.join(variables["datadir"], path) for path in paths)


def _risk_of_flush(variables: Mapping[str, str]) -> Risk | None:
    if int(variables[FLUSH]) != 0:
        return None
    return Risk(f"with {FLUSH}=0 a commit is acknowledged before it is written", f"Set {FLUSH} to 1.")


def _risk_of_memory_tables(fetch: Fetch, tables: Sequence[Sequence[Any]]) -> Risk | None:
    """Looks into each, because the row counts in ``information_schema`` may be a day old."""
    for schema, table, engine, _ in tables:
        if engine == "MEMORY" and fetch(f"SELECT 1 FROM {_quoted(schema)}.{_quoted(table)} LIMIT 1"):  # noqa: S608
            why = f"the MEMORY table {schema}.{table} has rows"
            return Risk(why, "Convert that table to InnoDB.", is_by_design=True)
    return None


def _risk_of_myisam(tables: Sequence[Sequence[Any]]) -> Risk | None:
    for schema, table, engine, _ in tables:
        if engine == "MyISAM":
            return Risk(f"a crash can corrupt the MyISAM table {schema}.{table}")
    return None


def _quoted(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"
