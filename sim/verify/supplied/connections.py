"""The connections to servers that a container is configured with."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace

from sim.manifests.discover.connections.addresses import Address, addresses_in, plain_addresses, port_of
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.conventions import ClientConfiguration, Needs
from sim.servers.discovered.managed import Account
from sim.servers.discovered.store import Store
from sim.servers.stores import STORES
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.by_convention import ConventionReader, FoundAddress, addressed, configuration_of
from sim.verify.supplied.configuration_files import with_settings_of_files
from sim.verify.supplied.guessing import (
    MANAGED,
    Clues,
    KindGuess,
    guess_kind,
    names_something_else,
    store_named,
    stores_for_purpose,
)
from sim.verify.supplied.names import ConnectionPart, plain_name, read_name, words_of

_COMMENT = re.compile(r"^[ \t]*(?:#|//|;).*", re.MULTILINE)
_BESIDE_AN_ADDRESS = (
    ConnectionPart.PORT,
    ConnectionPart.USER,
    ConnectionPart.PASSWORD,
    ConnectionPart.DATABASE,
    ConnectionPart.DRIVER,
    ConnectionPart.TLS,
)
_ADDRESSES = (ConnectionPart.URL, ConnectionPart.HOST)
_SCHEMES_OF_ANY_KIND = frozenset({"", "tcp", "tls", "ssl", "ecto"})
_MEANS_TLS = frozenset({"true", "1", "yes", "on", "tls", "ssl", "rediss", "amqps"})
_NO_PASSWORD = frozenset({"null", "(null)"})
"""Laravel's words for it."""
_FOR_KEEPING_DATA = frozenset({"STORE", "STORAGE", "PERSISTENCE", "CONNECTION", "SQLALCHEMY"})
_MAY_NAME_A_HOST = re.compile(r"([A-Z0-9]+)_(?:IP|SERVICE)$")
_IMPLIED_HOST = "SIM_SUPPLIED_FOR"
"""No program reads it. It shows which server a container needs whose manifest names none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OutsideConnection:
    """``variable`` has its address; it is empty for a URL in a command or a file, and for an implied host.

    ``parts`` are where each is set. Without a host in ``address``, that is still to be chosen.
    """

    workload: Workload
    container: Container
    variable: str
    address: Address
    parts: Mapping[ConnectionPart, Value]
    store: Store
    kind_is_guess: bool

    @property
    def source(self) -> Value:
        """What has its address."""
        return self.parts.get(ConnectionPart.URL) or self.parts[ConnectionPart.HOST]

    @property
    def changed_url(self) -> str:
        """What its variable must be instead for a supplied server; empty if it can stay."""
        change, url = MANAGED[self.store.name].url_change, text_of(self.container.variables.get(self.variable)).strip()
        return found.expand(change.replacement) if change and (found := re.fullmatch(change.pattern, url)) else ""

    @property
    def client(self) -> ClientConfiguration:
        return addressed(configuration_of(self.container), self.variable, self.address)

    @property
    def needs(self) -> Needs | None:
        """None for a kind without conventions."""
        return self.store.conventions.needs(self.client) if self.store.conventions else None

    @property
    def changed_variables(self) -> dict[str, str]:
        """What its container must have for a supplied server, beside or in place of its own."""
        changed = dict(needs.variables) if (needs := self.needs) else {}
        if self.changed_url:
            changed[self.variable] = self.changed_url
        if self.source.text is None:
            changed[_IMPLIED_HOST] = self.address.host
        return changed

    @property
    def settings(self) -> str:
        """As in ``Order.client_settings``. The variables are those that speak of its kind."""
        address = next(iter(addresses_in(self.changed_url)), self.address)
        pairs = [("scheme", address.scheme), ("host", address.host), *address.options.items()]
        for name, value in self.container.variables.items():
            if self._is_about_its_kind(name) and "://" not in text_of(value):
                pairs.append(("".join(words_of(name)).lower(), text_of(value)))
        return "\n".join(f"{name}={text}" for name, text in pairs)

    def _is_about_its_kind(self, variable: str) -> bool:
        if conventions := self.store.conventions:
            return bool(re.search(conventions.about, plain_name(variable)))
        return self.store.kind in _kinds_meant(tuple(words_of(variable)))

    @property
    def begins_with_tls(self) -> bool:
        """Whether it needs the TLS port of a server that has one of its own."""
        address, managed = self.address, MANAGED[self.store.name]
        signs = (address.scheme, *(address.options.get(name, "") for name in ("ssl", "tls")))
        if any(sign.lower() in _MEANS_TLS for sign in (*signs, text_of(self.parts.get(ConnectionPart.TLS)))):
            return managed.tls is not None
        return managed.tls is not None and managed.tls.is_meant_by(address.host, address.port)


@dataclass(frozen=True, slots=True)
class ConnectionFinder:
    """``is_open``: whether a value is made up, and may still be replaced."""

    inventory: Inventory
    settings: Mapping[str, ServerSettings]
    is_open: Callable[[Value], bool] = lambda _value: False

    def connections(self) -> Iterator[OutsideConnection]:
        """A CronJob uses the servers that are supplied for the other workloads, and gets none of its own."""
        for workload in self.inventory.workloads:
            for container in workload.containers if workload.id.kind != "CronJob" else ():
                yield from filter(None, self._of_container(workload, container))
                for configured in with_settings_of_files(container):
                    yield from self._of_a_file(workload, container, configured)

    def _of_container(self, workload: Workload, container: Container) -> Iterator[OutsideConnection | None]:
        reader = ConventionReader(container, self.settings, self.is_open)
        conventional: list[FoundAddress] = []
        for name in container.variables:
            value = container.variable(name.removesuffix("_FILE")) or Value(None)
            if in_variable := reader.in_variable(name):
                conventional += in_variable
            elif name in self.settings or not _has_another_meaning(name, container):
                for role, address in self._addresses_in(name, value):
                    yield self._connection(workload, container, name, {role: value}, address)
        for value in (*container.words, *container.files.values()):
            for address in addresses_in(_COMMENT.sub("", text_of(value))):
                if address.host and (in_text := reader.in_text(value, address)):
                    conventional.append(in_text)
                elif address.host:
                    yield self._connection(workload, container, "", {ConnectionPart.URL: value}, address)
        conventional += (
            found for found in reader.implied() if all(each.store is not found.store for each in conventional)
        )
        for found in filter(reader.is_used, conventional):
            yield self._by_convention(workload, container, found)

    def _of_a_file(
        self, workload: Workload, container: Container, configured: Container
    ) -> Iterator[OutsideConnection]:
        """A file has many hosts, so only one with a domain counts, and only if its kind is certain."""
        reader = ConventionReader(configured, self.settings, self.is_open)
        for name, value in configured.variables.items():
            if read_name(name).role is not ConnectionPart.HOST:
                continue
            if conventional := reader.in_variable(name):
                # One that keeps data needs its buckets or topics, which are read from the variables alone.
                usable = (found for found in conventional if reader.is_used(found) and found.store.ledger is None)
                connections = [self._by_convention(workload, container, found) for found in usable]
            else:
                parts = {ConnectionPart.HOST: value}
                addresses = plain_addresses(text_of(value))
                connections = [self._connection(workload, configured, name, parts, each) for each in addresses]
            for connection in filter(None, connections):
                if "." in connection.address.host and not connection.kind_is_guess:
                    yield replace(connection, container=container, variable="")

    def _by_convention(self, workload: Workload, container: Container, found: FoundAddress) -> OutsideConnection | None:
        """None in a server of that kind, whose variables have its own addresses and buckets."""
        own = (server.store for server in self.inventory.servers if server.container is container)
        if found.store in own or found.store.is_companion(container):
            return None
        return OutsideConnection(
            workload=workload,
            container=container,
            variable=found.variable,
            address=found.address,
            parts=found.parts,
            store=found.store,
            kind_is_guess=False,
        )

    def _addresses_in(self, variable: str, value: Value) -> Iterator[tuple[ConnectionPart, Address]]:
        name, text = read_name(variable), text_of(value)
        role = name.role if name.prefix else None  # HOST and URL alone are a program's own
        if variable in self.settings:
            role = ConnectionPart.URL if name.role is ConnectionPart.URL else ConnectionPart.HOST
        if self.is_open(value):
            yield from [(role, Address(""))] if role in {ConnectionPart.URL, ConnectionPart.HOST} else ()
        elif addresses := addresses_in(text):
            yield from ((ConnectionPart.URL, address) for address in addresses if address.host)
        elif role in {ConnectionPart.URL, ConnectionPart.HOST}:
            yield from ((ConnectionPart.HOST, address) for address in plain_addresses(text))

    def _connection(
        self,
        workload: Workload,
        container: Container,
        variable: str,
        parts: Mapping[ConnectionPart, Value],
        address: Address,
    ) -> OutsideConnection | None:
        if address.scheme not in _SCHEMES_OF_ANY_KIND and not store_named([address.scheme.upper()]):
            return None
        (source,) = parts.values()
        prefix = read_name(variable).prefix
        beside = {role: value for role in _BESIDE_AN_ADDRESS if (value := _beside(container, prefix, role))}
        known = {role: text_of(value) for role, value in beside.items() if not self.is_open(value)}
        is_only_a_host = ConnectionPart.HOST in parts or read_name(variable).role is ConnectionPart.HOST
        port = address.port or (port_of(known.get(ConnectionPart.PORT, "")) if is_only_a_host else 0)
        is_of_a_database = ConnectionPart.URL in parts and address.host and address.scheme in {"", "ecto"}
        clues = Clues(
            driver=known.get(ConnectionPart.DRIVER, ""),
            prefix=(*prefix, "DB") if is_of_a_database else prefix,
            port=port,
            host=address.host,
            source=f"{source.source.name} {source.key}" if source.source else "",
            surroundings=self._surroundings(workload),
            addressed=[
                store_named(name.prefix) for name in map(read_name, container.variables) if name.role in _ADDRESSES
            ],
        )
        guess = self._kind_of(variable, address, clues)
        if guess is None and ConnectionPart.URL in parts and self.is_open(source):
            guess = _kind_by_origin(source, clues)
        if guess is None:
            return None
        password = text_of(beside.get(ConnectionPart.PASSWORD))
        account = Account(
            address.account.user or text_of(beside.get(ConnectionPart.USER)),
            address.account.password or ("" if password in _NO_PASSWORD else password),
            address.account.database or text_of(beside.get(ConnectionPart.DATABASE)),
        )
        return OutsideConnection(
            workload=workload,
            container=container,
            variable=variable,
            address=replace(address, port=port, account=account),
            parts={**beside, **parts},
            store=guess.store,
            kind_is_guess=not guess.is_named,
        )

    def _kind_of(self, variable: str, address: Address, clues: Clues) -> KindGuess | None:
        settings = self.settings.get(variable) or self.settings.get(address.host)
        if settings and settings.kind:
            return KindGuess(STORES[settings.kind])
        if store := store_named([address.scheme.upper()]):
            return KindGuess(store)
        is_sql_server = not {"initialcatalog", "datasource", "multipleactiveresultsets"}.isdisjoint(address.options)
        guess = guess_kind(clues)
        return None if is_sql_server and guess and not guess.is_named else guess

    def _surroundings(self, workload: Workload) -> list[str]:
        own = (text for each in workload.containers for text in (*each.variables, each.image, each.command_line))
        servers = self.inventory.servers
        return [*own, *(server.software for server in servers if server.workload.namespace == workload.namespace)]


def _kind_by_origin(url: Value, clues: Clues) -> KindGuess | None:
    """For a URL whose variable says nothing: its key may be ``dsn``, or its Secret ``tracking-db``."""
    if url.source is None or names_something_else(clues.prefix):
        return None
    of_key = read_name(url.key).prefix
    if guess := guess_kind(replace(clues, prefix=of_key)):
        return guess
    # One Secret may have all of an application's URLs, whatever its name.
    if of_key and _FOR_KEEPING_DATA.isdisjoint(clues.prefix):
        return None
    return guess_kind(replace(clues, prefix=words_of(url.source.name)))


def _has_another_meaning(variable: str, container: Container) -> bool:
    """``DB_IP`` and ``DB_SERVICE`` have a host, but not beside ``DB_HOST``. ``DB_ALLOWED_IP`` never has."""
    ending = _MAY_NAME_A_HOST.search(plain_name(variable))
    if ending is None or "://" in text_of(container.variables[variable]):
        return False
    kinds = _kinds_meant((ending[1],))
    prefix = read_name(variable).prefix
    others = (read_name(name) for name in container.variables if not _MAY_NAME_A_HOST.search(plain_name(name)))
    return not kinds or any(other.role in _ADDRESSES and other.prefix == prefix for other in others)


def _beside(container: Container, prefix: tuple[str, ...], role: ConnectionPart) -> Value | None:
    """The value in that role that belongs to an address: of the same prefix, or else of a more general one.

    ``DB_USER`` and ``POSTGRES_USER`` belong to ``DB_READ_HOST``, but ``USER`` and ``REDIS_USER`` do not.
    """
    if not prefix:
        return None
    names = {name: read_name(name).prefix for name in container.variables if read_name(name).role is role}
    fitting = [name for name, other in names.items() if other == prefix or _is_more_general(other, prefix)]
    best = min(fitting, key=lambda name: (names[name] != prefix, -len(set(names[name]) & set(prefix))), default="")
    return container.variable(best.removesuffix("_FILE")) if best else None


def _is_more_general(other: tuple[str, ...], prefix: tuple[str, ...]) -> bool:
    """Whether it speaks of the same kind of server, and has no word of its own beyond that."""
    kinds = _kinds_meant(other) & _kinds_meant(prefix)
    return bool(kinds) and all(word in prefix or _kinds_meant((word,)) for word in other)


def _kinds_meant(words: tuple[str, ...]) -> set[str]:
    named = store_named(words)
    return {store.kind for store in ([named] if named else stores_for_purpose(words))}


def mentioned_store(container: Container, secret: str) -> KindGuess | None:
    """The kind of server that a Secret's name speaks of, or else one of the container's variables."""
    if guess := guess_kind(Clues(prefix=words_of(secret), surroundings=list(container.variables))):
        return guess
    stores = (store_named(words_of(variable)[:1]) for variable in container.variables)
    return next((KindGuess(store) for store in stores if store and store.is_database), None)
