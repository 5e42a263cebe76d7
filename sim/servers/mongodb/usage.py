"""What applications do with a MongoDB: the collections of all its databases, and their sessions."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, cast

import bson
from bson.codec_options import CodecOptions, DatetimeConversion
from pymongo.collection import Collection

from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.searching import Searching, words_of
from sim.servers.discovered.tables import role_of_record
from sim.servers.discovered.usage import IdSearch, Location, LocationRole, SearchResult
from sim.servers.discovered.usage_access import ClientSession, Contents, PodAccess, Rejections, UsageAccess
from sim.servers.mongodb.connection import Client, connected
from sim.servers.scratch import SCRATCH

Documents = Collection[dict[str, Any]]

_OF_THE_SYSTEM = frozenset({"config", "local"})
"""Not ``admin``: an application whose URL ends with it keeps its collections there."""
_LENIENT: CodecOptions[dict[str, Any]] = CodecOptions(
    unicode_decode_error_handler="replace", datetime_conversion=DatetimeConversion.DATETIME_AUTO
)
_KEY_FIELDS = ("_id", "id", "uuid", "number")


def _collections(client: Client) -> Iterator[Documents]:
    """Yields those of the applications. A view has no documents of its own."""
    for database in sorted(set(client.list_database_names()) - _OF_THE_SYSTEM):
        names = client[database].list_collection_names(filter={"type": {"$ne": "view"}})
        yield from (client[database][name] for name in names if not name.startswith(("system.", SCRATCH)))


def _expires(collection: Documents) -> bool:
    settings = (collection.options(), *collection.list_indexes())
    return any(each.get("capped") or "expireAfterSeconds" in each for each in settings)


def _search(login: Login, search: IdSearch) -> SearchResult:
    searching = Searching(search, login.clock)
    with connected(login) as client:
        wanted = [collection for collection in _collections(client) if searching.wants(collection.full_name)]
        for collection in sorted(wanted, key=Collection.estimated_document_count):
            if searching.may_read(0):
                _search_collection(searching, collection)
    return searching.result()


def _search_collection(searching: Searching, collection: Documents) -> None:
    """Without a schema, no query reaches all fields. So it reads every document."""
    search, expires = searching.search, _expires(collection)
    with collection.find_raw_batches() as batches:
        for batch in batches:
            if not searching.may_read(len(batch)):
                return
            for document in bson.decode_all(cast("bytes", batch), _LENIENT):
                fields = {"_".join(words_of(name)): value for name, value in document.items()}
                role = LocationRole.TRANSIENT if expires else role_of_record(collection.name, fields)
                location = Location("collection", collection.full_name, role)
                if ids := search.ids_meant_by(repr(document).encode()):
                    searching.count(location, ids, [str(document[key]) for key in _KEY_FIELDS if document.get(key)])
                else:
                    searching.count_other_job(location)


def _contents(pod: PodAccess) -> Contents:
    with connected(pod.login) as client:
        counts = {each: each.estimated_document_count() for each in _collections(client)}
        lasting = (each for each, count in counts.items() if count and not _expires(each))
        filled = tuple(f"collection {each.full_name}" for each in lasting)
    return Contents(counts={"collection": len(counts), "document": sum(counts.values())}, filled=filled)


def _sessions(pod: PodAccess) -> list[ClientSession]:
    """A driver also watches the server over connections without a login, even if its own is rejected."""
    account = pod.login.account
    needs_login = bool(text_of(account.password) or text_of(account.root_password))
    with connected(pod.login) as client:
        listed = client.admin.aggregate([{"$currentOp": {"allUsers": True, "idleConnections": True}}])
        peers = {
            each["client"] for each in listed if "client" in each and (each.get("effectiveUsers") or not needs_login)
        }
    return [ClientSession(address=peer.rpartition(":")[0], port=int(peer.rpartition(":")[2])) for peer in sorted(peers)]


USAGE = UsageAccess(
    contents=_contents,
    search=_search,
    sessions=_sessions,
    rejections=lambda _pod: Rejections(may_be_more=True),
    rejection_text=r"(?i:mongo).*Authentication failed|\bAuthenticationFailed\b",
)
