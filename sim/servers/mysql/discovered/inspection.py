"""A running MySQL or MariaDB: its process and its accounts."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.inspection import Inspection
from sim.servers.discovered.login import Credentials


def _accounts(named: Credentials, _container: Container, passwords: Sequence[Value]) -> Iterator[Credentials]:
    if named.user and named.database:
        yield from (replace(named, password=password) for password in passwords)
    as_root = Credentials(root_user=named.root_user, root_from_anywhere=True)
    yield from (replace(as_root, root_password=password) for password in passwords)
    yield replace(as_root, asks_no_password=True)


INSPECTION = Inspection(
    programs=("mysqld",),
    is_server=lambda process: not process.executable.endswith("mariadbd"),
    files=("/root/.my.cnf", "/etc/my.cnf", "/etc/mysql/{,conf.d/}*.cnf"),
    accounts=_accounts,
)
