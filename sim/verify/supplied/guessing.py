"""Guesses which kind of server an address leads to."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from sim.servers.discovered.managed import Managed
from sim.servers.discovered.store import Store
from sim.servers.stores import STORES
from sim.verify.supplied.names import words_of

MANAGED: Mapping[str, Managed] = {name: store.managed for name, store in STORES.items() if store.managed}
_GUESSED = {name: managed for name, managed in MANAGED.items() if STORES[name].conventions is None}
MOST_COMMON_DATABASE = "postgresql"
_SOMETHING_ELSE = re.compile(
    r"COSMOS(?:DB)?|DYNAMO(?:DB)?|MSSQL|SQLSERVER|SQLSRV|WINDOWS|ORACLE|SQLITE3?|H2|CASSANDRA"
    r"|CLICKHOUSE|ELASTIC(?:SEARCH)?|OPENSEARCH|INFLUX(?:DB)?|NEO4J|COUCH(?:DB)?|NATS|MQTT|ACTIVEMQ|SQS"
    r"|MEMCACHED?|LDAP|S3|SENTRY|GLITCHTIP|UPTRACE"
)
_OTHER_INTERFACE = frozenset({"SENTINEL", "SENTINELS", "MANAGEMENT", "EXPORTER", "METRICS", "HTTP", "API", "UI"})
_NOT_GUESSED = {name.upper(): store.port for name, store in STORES.items() if name not in _GUESSED}
_OTHER_PORTS = frozenset({80, 443, 1433, 1521, 1883, 11211, 26379, *_NOT_GUESSED.values()})


@dataclass(frozen=True, slots=True, kw_only=True)
class Clues:
    """What speaks of an address, the most telling first."""

    driver: str = ""
    """The value of a variable such as ``DB_ENGINE``."""
    prefix: Collection[str]
    """The words of its variable's name."""
    port: int = 0
    host: str = ""
    source: str = ""
    """The names of the Secret and the key that it comes from."""
    surroundings: Sequence[str] = ()
    """Other texts of its pod and its cluster, which decide only between the kinds that suit its variable."""
    addressed: Collection[Store | None] = ()
    """The kinds for which its container has a variable with an address."""


@dataclass(frozen=True, slots=True)
class KindGuess:
    """Without ``is_named``, only the server's purpose is known."""

    store: Store
    is_named: bool = True


def store_named(words: Iterable[str]) -> Store | None:
    """The kind that the last of the words which names one does: ``WORDPRESS_REDIS_HOST`` is a Redis."""
    for word in reversed(list(words)):
        for name, managed in _GUESSED.items():
            if re.fullmatch(managed.names, word):
                return STORES[name]
    return None


def stores_for_purpose(words: Collection[str]) -> list[Store]:
    """The kinds that suit a word such as DB, the most common first."""
    names = [name for name, managed in _GUESSED.items() if any(re.fullmatch(managed.roles, word) for word in words)]
    return [STORES[name] for name in sorted(names, key=lambda name: name != MOST_COMMON_DATABASE)]


def guess_kind(clues: Clues) -> KindGuess | None:
    """None for what is no server, or one of a kind that sim does not supply or does not guess."""
    driver, prefix = words_of(clues.driver), list(clues.prefix)
    if names_something_else(driver + prefix) or _OTHER_INTERFACE.intersection(prefix) or clues.port in _OTHER_PORTS:
        return None
    by_port = next((STORES[name] for name in _GUESSED if STORES[name].port == clues.port), None)
    host = words_of(clues.host)
    suited = stores_for_purpose(prefix)
    named = store_named(driver) or store_named(prefix)
    if named is None and names_something_else(host):
        return None
    if store := named or store_named(host) or by_port:
        return KindGuess(store)
    source = words_of(clues.source)
    if not suited or names_something_else(source):
        return None
    if store := store_named(source):
        return KindGuess(store)
    mentioned = (store_named([word]) for text in clues.surroundings for word in words_of(text))
    likely = next((store for store in mentioned if store and _may_be_meant(store, suited, clues)), suited[0])
    return KindGuess(likely, is_named=False)


def _may_be_meant(store: Store, suited: Sequence[Store], clues: Clues) -> bool:
    """``DB_HOST`` beside ``MONGODB_URI`` is another database, and a JDBC URL always is."""
    if store.is_database and not MANAGED[store.name].loads_sql:
        return store in suited and store not in clues.addressed
    return store.is_database == suited[0].is_database


def names_something_else(words: Iterable[str]) -> bool:
    others = (word for word in words if word in _NOT_GUESSED or _SOMETHING_ELSE.fullmatch(word))
    return any(store_named([word]) is None for word in others)
