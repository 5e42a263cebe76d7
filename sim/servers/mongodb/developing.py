"""A user's MongoDB: its shell, its variables, and the quick reset of the collections that sim's login sees."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, cast
from urllib.parse import unquote, urlsplit

from bson import decode_file_iter
from bson.codec_options import CodecOptions
from bson.raw_bson import RawBSONDocument
from pymongo.collection import Collection
from pymongo.database import Database

from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import MAX_TABLE_BYTES, Developing, OwnData, Terminal, as_administrator, url_of
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.mongodb.connection import ADMIN, Client, connected
from sim.topology.plan.model import LOOPBACK

_OF_THE_SERVER = frozenset({ADMIN, "config", "local"})
_AS_STORED = CodecOptions(document_class=RawBSONDocument)
_DIRECT = "directConnection=true"
# Neither shell reads a URL from its environment. Both take the password out of their arguments when they start.
_SHELL = 'shell=$(command -v mongosh || command -v mongo) || exec sh "$@"; exec "$shell" --quiet "$MONGODB_URI" "$@"'


def _local_url(url: str) -> str:
    """A driver would otherwise go on to the members of a replica set, by names that only the cluster resolves."""
    if not (parts := re.fullmatch(r"(mongodb://(?:[^/]*@)?[^/,?]+)[^/?]*/?([^?]*)\??(.*)", url)):
        return url
    kept = (each for each in parts[3].split("&") if each and not re.match("(?i)replicaSet=|directConnection=", each))
    return f"{parts[1]}/{parts[2]}?{'&'.join((*kept, _DIRECT))}"


def _variables_in(url: str) -> dict[str, str]:
    parts = urlsplit(url)
    return {
        "MONGODB_HOST": parts.hostname or "",
        "MONGODB_PORT": str(parts.port),
        "MONGODB_DATABASE": unquote(parts.path[1:]),
        "MONGODB_USERNAME": unquote(parts.username or ""),
        "MONGODB_PASSWORD": unquote(parts.password or ""),
        "MONGODB_URI": url,
    }


def _variables(endpoint: Endpoint, account: Credentials) -> dict[str, str]:
    account = account if text_of(account.user) and text_of(account.password) else as_administrator(account)
    is_root = text_of(account.user) and text_of(account.user) == text_of(account.root_user)
    url = url_of("mongodb", endpoint, account, text_of(account.database))
    return _variables_in(_local_url(f"{url}?authSource={ADMIN}" if is_root else url))


def _terminal(port: int, account: Credentials) -> Terminal:
    return ("sh", "-c", _SHELL, "sh"), _variables(Endpoint(LOOPBACK, port), account)


class _Collections(OwnData):
    """One that a test has created stays, and is emptied: an application may create its indexes only once."""

    kind = "database"

    def record(self) -> None:
        with connected(self.client.login) as client:
            for name, (collection, digest) in _collections(client).items():
                self.fresh.other[name] = {"digest": digest, "schema": _schema(collection)}
                if collection.database.command("collStats", collection.name)["size"] <= MAX_TABLE_BYTES:
                    with self.client.rows.file(name).open("wb") as file:
                        file.writelines(document.raw for document in collection.find())

    def differences(self) -> Sequence[str]:
        with connected(self.client.login) as client:
            return list(self._changed(client))

    def _changed(self, client: Client) -> dict[str, Collection[RawBSONDocument]]:
        """Raises RigError for a change of more than documents."""
        present, changed = _collections(client), {}
        self.require_same_schema(self.fresh.other.keys() - present.keys())
        for name, (collection, digest) in present.items():
            recorded = self.fresh.other.get(name)
            if recorded and recorded["schema"] != _schema(collection):
                self.require_same_schema([name])
            if digest != recorded["digest"] if recorded else collection.find_one() is not None:
                changed[name] = collection
        return changed

    def restore(self) -> tuple[int, int]:
        removed = returned = 0
        with connected(self.client.login) as client:
            for name, collection in self._changed(client).items():
                documents = []
                if name in self.fresh.other:
                    with self.client.rows.recorded_file(name).open("rb") as file:
                        documents = list(decode_file_iter(file, _AS_STORED))
                removed += collection.delete_many({}).deleted_count
                if documents:
                    collection.insert_many(documents)
                returned += len(documents)
        return removed, returned


def _collections(client: Client) -> dict[str, tuple[Collection[RawBSONDocument], str]]:
    """By their full names, each with the server's digest of its documents."""
    found = {}
    for name in set(client.list_database_names()) - _OF_THE_SERVER:
        database: Database[Any] = client.get_database(name, codec_options=cast("CodecOptions[Any]", _AS_STORED))
        for collection, digest in client[name].command("dbHash")["collections"].items():
            found[f"{name}.{collection}"] = database[collection], str(digest)
    return found


def _schema(collection: Collection[RawBSONDocument]) -> str:
    plain: Collection[Any] = collection.database.client[collection.database.name][collection.name]
    return repr((plain.options(), sorted(plain.index_information().items())))


DEVELOPING = Developing(
    variables=_variables, data=_Collections, terminal=_terminal, local_url=_local_url, variables_in=_variables_in
)
