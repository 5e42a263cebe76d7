"""A ledger on a user's MongoDB: each entry is a document in a collection of sim's."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import Any

from pymongo.collection import Collection
from pymongo.write_concern import WriteConcern

from sim.errors import Refused, SimError, Unreachable
from sim.history import Outcome
from sim.servers.discovered.login import Login
from sim.servers.ledger_store import LedgerAccess
from sim.servers.mongodb.connection import Client, mapped_errors, open_client
from sim.servers.mongodb.state import ask_member, hello, read_settings
from sim.servers.mongodb.tuning import weakest
from sim.servers.mongodb.usage import USAGE
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.scratch import SCRATCH

_NOT_WRITTEN = frozenset({"NotWritablePrimary", "Unauthorized"})
"""After any other error the document may be there: a primary that steps down reports one for what it has written."""
_DAMAGE = frozenset({"DataCorruptionDetected", "InvalidBSON"})


def _database(client: Client) -> str:
    """Sim's own, unless the account may use only those of its application. One that it may write to comes first."""
    status = client.admin.command("connectionStatus", showPrivileges=True)["authInfo"]
    usable = (
        ("insert" not in privilege["actions"], privilege["resource"]["db"])
        for privilege in status.get("authenticatedUserPrivileges", ())
        if privilege["resource"].get("collection") == "" and "find" in privilege["actions"]
    )
    return min(usable, default=(True, ""))[1] or SCRATCH


def _write_concern(client: Client, login: Login) -> WriteConcern:
    """With w=0 nothing would count as acknowledged, so 1 stands for it."""
    asked = weakest(login.clients, is_replicated="setName" in client.admin.command("isMaster"))
    return WriteConcern(w=1 if asked.w == 0 else asked.w, wtimeout=asked.timeout_ms, j=asked.journal)


class _Ledger:
    def __init__(self, login: Login, name: str) -> None:
        self._login = login
        self._name = f"{SCRATCH}_{name}"
        self._session = ExitStack()
        self._opened: Collection[dict[str, Any]] | None = None

    @contextmanager
    def _collection(self) -> Iterator[Collection[dict[str, Any]]]:
        """After an error the next use connects anew, to whichever pod is the primary then."""
        try:
            with mapped_errors(self._login.server):
                if self._opened is None:
                    client = self._session.enter_context(open_client(self._login))
                    concern = _write_concern(client, self._login)
                    self._opened = client.get_database(_database(client), write_concern=concern)[self._name]
                yield self._opened
        except SimError:
            self.close()
            raise

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        sent = False
        try:
            with self._collection() as collection:
                sent = True
                collection.insert_one({"_id": id, "copy": id})
        except (Refused, Unreachable) as error:
            unsure = sent and (isinstance(error, Unreachable) or error.code not in _NOT_WRITTEN)
            outcome = Outcome.INDETERMINATE if unsure else Outcome.FAILED
            return OperationResult(id, outcome, f"{error.what} {error.evidence}")
        return OperationResult(id, Outcome.OK)

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; one document is never left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        with self._collection() as collection:
            return {entry["_id"]: entry.get("copy") == entry["_id"] for entry in collection.find()}

    def clear(self) -> None:
        with self._collection() as collection:
            collection.drop()

    def close(self) -> None:
        self._opened = None
        self._session.close()


LEDGER = LedgerAccess(
    open=_Ledger,
    shows_damage=lambda refusal: refusal.code in _DAMAGE,
    usage=USAGE,
    is_replica=lambda login: not hello(login)["ismaster"],
    ask_monitor=ask_member,
    settings=read_settings,
)
