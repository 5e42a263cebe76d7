"""Makes the open sessions of a supplied PostgreSQL read-only, as a failover that demotes their primary does."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

from sim.errors import RigError
from sim.servers.login import Login
from sim.servers.tables import Fetch
from sim.support.waiting import poll

_SETTING = "default_transaction_read_only"
_RELOAD_TIMEOUT_S = 10.0


@contextmanager
def demoted_sessions(session: Callable[[Login], AbstractContextManager[Fetch]], login: Login) -> Iterator[None]:
    """A reload changes the sessions that are open. A role's setting outranks it, but only in new ones."""
    with session(login) as old:
        try:
            old(f"ALTER ROLE ALL SET {_SETTING} = off")
            old(f"ALTER SYSTEM SET {_SETTING} = on")
            old("SELECT pg_reload_conf()")
            is_demoted = poll(lambda: _is_read_only(old), login.clock, deadline_s=_RELOAD_TIMEOUT_S)
            with session(login) as new:
                if not is_demoted or _is_read_only(new):
                    raise RigError("Its old sessions did not become read-only, or its new ones did.")
            yield
        finally:
            with session(login) as new:
                new(f"ALTER SYSTEM RESET {_SETTING}")
                new("SELECT pg_reload_conf()")
                new(f"ALTER ROLE ALL RESET {_SETTING}")


def _is_read_only(fetch: Fetch) -> bool:
    return bool(fetch("SHOW transaction_read_only")[0][0] == "on")
