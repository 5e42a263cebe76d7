"""Finds a container's addresses of the kinds of server that have conventions of their own, such as S3."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from sim.manifests.discover.connections.addresses import Address, addresses_in, plain_addresses, port_of
from sim.manifests.read.encrypted import generated_password
from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.conventions import ClientConfiguration, Conventions
from sim.servers.discovered.store import Store
from sim.servers.stores import STORES
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.names import ConnectionPart, plain_name, read_name

CONVENTIONS: Mapping[str, Conventions] = {name: each.conventions for name, each in STORES.items() if each.conventions}
_ADDRESSES = (ConnectionPart.URL, ConnectionPart.HOST)
_LAST_WORD = re.compile(r"_?(?:HOST_?NAME|[A-Z0-9]+)$")


@dataclass(frozen=True, slots=True)
class FoundAddress:
    """Without ``variable`` it is in a command or a file, or implied. ``parts`` are where each of its parts is set."""

    store: Store
    variable: str
    address: Address
    parts: Mapping[ConnectionPart, Value]


def values_of(container: Container) -> dict[str, Value]:
    """By their plain names. That of ``NAME_FILE`` is the file's content."""
    names = (name.removesuffix("_FILE") for name in container.variables)
    return {plain_name(name): container.variable(name) or Value("") for name in names}


def configuration_of(container: Container) -> ClientConfiguration:
    variables = {name: text_of(value).strip() for name, value in values_of(container).items()}
    return ClientConfiguration(variables=variables, command=container.command_line, spare_password=generated_password())


def addressed(client: ClientConfiguration, variable: str, address: Address) -> ClientConfiguration:
    name = plain_name(variable.removesuffix("_FILE"))
    return replace(
        client, variable=name, scheme=address.scheme, host=address.host, port=address.port, account=address.account
    )


@dataclass(frozen=True)
class ConventionReader:
    """``is_open``: whether a value is made up, and may still be replaced."""

    container: Container
    settings: Mapping[str, ServerSettings]
    is_open: Callable[[Value], bool]

    @cached_property
    def _values(self) -> Mapping[str, Value]:
        return values_of(self.container)

    @cached_property
    def _client(self) -> ClientConfiguration:
        return configuration_of(self.container)

    def in_variable(self, variable: str) -> list[FoundAddress]:
        value = self.container.variable(variable.removesuffix("_FILE")) or Value(None)
        client = addressed(self._client, variable, Address(""))
        meant = next((kind for kind, conventions in CONVENTIONS.items() if conventions.is_address(client)), "")
        addresses = self._addresses(variable, value, is_meant=bool(meant))
        kinds = [(self._kind_of(variable, address, meant), address) for address in addresses]
        return [self._with_parts(kind, variable, value, address) for kind, address in kinds if kind]

    def in_text(self, value: Value, address: Address) -> FoundAddress | None:
        """For a URL in a command or a file."""
        kind = self._kind_of("", address, "")
        return self._with_parts(kind, "", value, address) if kind else None

    def implied(self) -> Iterator[FoundAddress]:
        """For the kinds of which it has no address, not even one in the cluster."""
        for kind, conventions in CONVENTIONS.items():
            if host := conventions.implied_host(self._client):
                names = (name for name, text in self._client.variables.items() if text)
                if not any(conventions.is_address(replace(self._client, variable=name)) for name in names):
                    yield self._with_parts(kind, "", Value(None), Address(host))

    def is_used(self, found: FoundAddress) -> bool:
        """An entry of the settings says that it is, whatever the container's switches."""
        client = addressed(self._client, found.variable, found.address)
        is_listed = found.variable in self.settings or found.address.host in self.settings
        return is_listed or not CONVENTIONS[found.store.name].is_unused(client)

    def _addresses(self, variable: str, value: Value, *, is_meant: bool) -> list[Address]:
        has_an_address = is_meant or variable in self.settings or read_name(variable).role in _ADDRESSES
        if self.is_open(value):
            return [Address("")] if has_an_address else []
        text = text_of(value).strip()
        addresses = addresses_in(text) or (plain_addresses(text) if has_an_address else [])
        beside = self._port_beside(variable)
        port = 0 if self.is_open(beside) else port_of(text_of(beside))
        return [replace(address, port=address.port or port) for address in addresses if address.host]

    def _kind_of(self, variable: str, address: Address, meant: str) -> str:
        settings = self.settings.get(variable) or self.settings.get(address.host)
        if settings and settings.kind:
            return settings.kind if settings.kind in CONVENTIONS else ""
        if meant and re.fullmatch(CONVENTIONS[meant].schemes, address.scheme):
            return meant
        for kind, conventions in CONVENTIONS.items():
            has_its_port = bool(variable) and not address.scheme and address.port in conventions.own_ports
            if has_its_port or address.scheme in conventions.own_schemes:
                return kind
        return ""

    def _port_beside(self, variable: str) -> Value:
        """``SMTP_PORT`` for ``SMTP_HOST`` and for ``SMTP_SERVER_HOST``."""
        name = plain_name(variable.removesuffix("_FILE"))
        stems = (_LAST_WORD.sub("", name), _LAST_WORD.sub("", name).removesuffix("_SERVER"))
        names = (f"{stem}_{ending}" for stem in stems for ending in ("PORT", "PORT_NUMBER"))
        return next((self._values[each] for each in names if each in self._values), Value(None))

    def _with_parts(self, kind: str, variable: str, value: Value, address: Address) -> FoundAddress:
        conventions, client = CONVENTIONS[kind], addressed(self._client, variable, address)
        parts = {ConnectionPart.HOST: value, ConnectionPart.PORT: self._port_beside(variable)}
        for part, pattern in ((ConnectionPart.USER, conventions.user), (ConnectionPart.PASSWORD, conventions.password)):
            if pattern and (names := client.names(pattern)):
                parts[part] = self._values[names[0]]
        return FoundAddress(STORES[kind], variable, address, parts)


def usual_values(container: Container, conventions: Conventions) -> Iterator[tuple[Value, str]]:
    """Yields those of its settings that a password would break, each with a value that suits a supplied server."""
    for name, value in values_of(container).items():
        for pattern, text in conventions.usual_values.items():
            if re.search(pattern, name):
                yield value, text.replace("{password}", generated_password())
