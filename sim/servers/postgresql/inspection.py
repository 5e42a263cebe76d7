"""A running PostgreSQL: its process and its accounts."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.inspection import Inspection
from sim.servers.discovered.login import Credentials

SUPERUSER = "postgres"


def _accounts(named: Credentials, _container: Container, passwords: Sequence[Value]) -> Iterator[Credentials]:
    superuser = Value(SUPERUSER)
    yield from (Credentials(named.user, password, named.database) for password in passwords)
    yield from (Credentials(superuser, password, superuser, password, superuser) for password in passwords)
    yield Credentials(superuser, None, superuser, root_user=superuser, asks_no_password=True)


INSPECTION = Inspection(programs=("postgres", "postmaster"), accounts=_accounts)
