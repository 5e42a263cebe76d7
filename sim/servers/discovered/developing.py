"""What developers and their tests need of a server in their own manifests: a folder's ``developing.py`` has it."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any, ClassVar
from urllib.parse import quote

from sim.errors import RigError
from sim.servers.data_parts import DataPart
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Credentials, Login
from sim.servers.discovered.store import Store
from sim.servers.endpoint import Endpoint, Exec

Terminal = tuple[tuple[str, ...], dict[str, str]]
"""A client's command line, and its variables. Those have the password: arguments show in the process list."""
MAX_TABLE_BYTES = 16 * 2**20
"""A checkpoint is quicker than the rows of a larger table, so those are not recorded."""


@dataclass(frozen=True, slots=True)
class RowFiles:
    """A folder with a file for each table, so that sim's memory does not grow with the data."""

    folder: Path

    def file(self, *names: str) -> Path:
        return self.folder / hashlib.sha256(json.dumps(names).encode()).hexdigest()[:32]

    def recorded_file(self, *names: str) -> Path:
        """Raises RigError for a table that was too large."""
        if not (file := self.file(*names)).exists():
            raise RigError(f"{'.'.join(names)} has changed, and has more than {MAX_TABLE_BYTES // 2**20} MiB.")
        return file

    def write(self, rows: Iterable[object], *names: str) -> None:
        with self.file(*names).open("w", encoding="ascii") as file:
            file.writelines(f"{json.dumps(row)}\n" for row in rows)

    def read(self, *names: str) -> Iterator[Any]:
        with self.recorded_file(*names).open(encoding="ascii") as file:
            yield from map(json.loads, file)


@dataclass(frozen=True, slots=True)
class OwnServer:
    """``execute`` runs a command in the pod that takes its writes."""

    login: Login
    execute: Exec
    rows: RowFiles


class OwnData(DataPart[OwnServer]):
    """What the quick reset restores of such a server. Its ``fresh`` is of this server alone.

    ``restore`` changes no schema, and raises SimError for whatever it cannot do: the caller has a checkpoint.
    """

    lives_in_memory: ClassVar[bool] = False
    """Whether its files may lack all that it holds."""
    has_unsaved: ClassVar[bool] = False
    """Whether :meth:`record_unsaved` records anything."""
    lost_with_memory: ClassVar[str] = ""
    """What its files lack when its machine stops, in a few words."""

    def add_canary(self, mark: str) -> bool:  # noqa: ARG002 - sim reset copies files, and compares nothing
        return False

    def unrecordable(self) -> str:
        """Names what it has now that neither its files nor a record can hold. Raises SimError if it cannot be read."""
        return ""

    def record_unsaved(self, *, is_shut_down: bool) -> None:
        """Records what a copy of its files will lack. Unless it ``is_shut_down``, they are as after a crash."""

    def restore_unsaved(self) -> None:
        """Adds that, once it has started from the copy."""

    def load_earlier_record(self) -> None:
        """Restores what release 0.6 has recorded, which made no checkpoints."""
        self.restore()

    def require_same_schema(self, changes: Iterable[str]) -> None:
        if changed := sorted(changes):
            raise RigError(f"The schema of {self.name} has changed.", evidence=min(changed, key=len)[:80])


@dataclass(frozen=True, slots=True, kw_only=True)
class Developing:
    variables: Callable[[Endpoint, Credentials], dict[str, str]]
    """Under the names that the documented platform's servers have."""
    data: type[OwnData] | None = None
    """For the quick reset."""
    terminal: Callable[[int, Credentials], Terminal] | None = None
    local_url: Callable[[str], str] = lambda url: url
    """What else a client's URL needs to work from this machine, once it has the local address."""
    variables_in: Callable[[str], dict[str, str]] | None = None
    """The same as ``variables``, from such a URL. For a server whose URLs tell more than an account."""


def developing_of(store: Store) -> Developing | None:
    """Returns None for a server whose folder has no ``developing.py``."""
    if store.ledger is None or find_spec(f"{store.ledger.package}.developing") is None:
        return None
    found: Developing = import_module(f"{store.ledger.package}.developing").DEVELOPING
    return found


def data_of(store: Store) -> type[OwnData] | None:
    developing = developing_of(store)
    return developing.data if developing else None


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
