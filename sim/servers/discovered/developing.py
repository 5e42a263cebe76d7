"""What developers and their tests need of a server in their own manifests: a folder's ``developing.py`` has it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, replace
from importlib import import_module
from urllib.parse import quote

from sim.history import Outcome
from sim.servers.data_parts import DataPart
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Credentials, Login
from sim.servers.discovered.store import Store
from sim.servers.endpoint import Endpoint, Exec
from sim.servers.ledger_store import LedgerAccess

Terminal = tuple[tuple[str, ...], dict[str, str]]
"""A client's command line, and its variables. Those have the password: arguments show in the process list."""


@dataclass(frozen=True, slots=True)
class OwnServer:
    """``port`` is the one in its pod. ``execute`` runs a command in the pod that takes its writes."""

    login: Login
    port: int
    ledgers: LedgerAccess
    execute: Exec


class OwnData(DataPart[OwnServer]):
    """All that such a server holds. Its ``fresh`` is of this server alone. Canary: a ledger with one entry."""

    def add_canary(self, mark: str) -> bool:
        with closing(self.client.ledgers.open(self.client.login, mark)) as ledger:
            return ledger.write("canary").outcome is Outcome.OK


@dataclass(frozen=True, slots=True, kw_only=True)
class Developing:
    variables: Callable[[Endpoint, Credentials], dict[str, str]]
    """Under the names that the documented platform's servers have."""
    data: type[OwnData]
    terminal: Callable[[int, Credentials], Terminal] | None = None


def developing_of(store: Store) -> Developing | None:
    """Returns None for a server that sim has no client for."""
    return import_module(f"{store.ledger.package}.developing").DEVELOPING if store.ledger else None


def as_administrator(account: Credentials) -> Credentials:
    return replace(account, user=account.root_user, password=account.root_password) if account.root_user else account


def url_of(scheme: str, endpoint: Endpoint, account: Credentials, path: str) -> str:
    user, password = (quote(text_of(value), safe="") for value in (account.user, account.password))
    login = f"{user}:{password}@" if password else f"{user}@" if user else ""
    return f"{scheme}://{login}{endpoint}/{quote(path, safe='')}"


def sql_variables(scheme: str, endpoint: Endpoint, account: Credentials) -> dict[str, str]:
    return {
        "DB_HOST": endpoint.host,
        "DB_PORT": str(endpoint.port),
        "DB_DATABASE": text_of(account.database),
        "DB_USERNAME": text_of(account.user),
        "DB_PASSWORD": text_of(account.password),
        "DATABASE_URL": url_of(scheme, endpoint, account, text_of(account.database)),
    }
