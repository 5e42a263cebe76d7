"""Makes the open sessions of a supplied MySQL read-only, as a failover that demotes their primary does."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from functools import partial

from sim.errors import Refused, RigError
from sim.servers.discovered.container import Value, text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.managed import ADMINISTRATOR
from sim.servers.mysql import driver

_WITNESS = "sim_witness"
_READ_ONLY = "1290"


@contextmanager
def demoted_sessions(connect: Callable[[Login], driver.Connection], login: Login) -> Iterator[None]:
    """Sets read_only, and grants the privilege that overrides it. A session has the privileges of its login."""
    witness = replace(login, account=replace(login.account, user=Value(_WITNESS)))
    with closing(connect(login)) as administrator, ExitStack() as undo:
        run = partial(driver.fetch, login.server, administrator)
        run(f"CREATE USER IF NOT EXISTS {_WITNESS} IDENTIFIED BY %s", (text_of(login.account.password),))
        run(f"GRANT ALL ON {ADMINISTRATOR}.* TO {_WITNESS}")
        old = undo.enter_context(closing(connect(witness)))
        privilege = "READ_ONLY ADMIN" if "MariaDB" in str(run("SELECT VERSION()")[0][0]) else "SUPER"
        for (user,) in run("SELECT user FROM mysql.user WHERE host = %s AND user <> %s", ("%", ADMINISTRATOR)):
            undo.callback(run, f"REVOKE {privilege} ON *.* FROM %s", (user,))
            run(f"GRANT {privilege} ON *.* TO %s", (user,))
        undo.callback(run, "SET GLOBAL read_only = OFF")
        run("SET GLOBAL read_only = ON")
        with closing(connect(witness)) as new:
            if _can_write(login, old) or not _can_write(login, new):
                raise RigError("Its old sessions did not become read-only, or its new ones did.")
        yield


def _can_write(login: Login, connection: driver.Connection) -> bool:
    try:
        driver.fetch(login.server, connection, f"CREATE TABLE IF NOT EXISTS {_WITNESS} (id INT PRIMARY KEY)")
    except Refused as refusal:
        if refusal.code == _READ_ONLY:
            return False
        raise
    return True
