"""The addresses that a container's configuration has, whatever is behind them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from sim.manifests.discover.connections.addresses import Address, addresses_in, plain_addresses, port_of
from sim.servers.discovered.container import Container, Value, text_of
from sim.verify.supplied.names import ConnectionPart, read_name

_PLAIN_PORTS = {"http": 80, "ws": 80, "ldap": 389, "smtp": 25, "imap": 143, "mqtt": 1883, "nats": 4222}
_TLS_PORTS = {"https": 443, "wss": 443, "grpcs": 443, "ldaps": 636, "smtps": 465, "imaps": 993, "mqtts": 8883}
_OTHER_TLS_SCHEMES = frozenset({"tls", "ssl", "rediss", "amqps"})
_WITH_A_PORT = re.compile(r"[\w.-]+:\d+(?:, ?[\w.-]+:\d+)*")


def addresses_of_variable(container: Container, variable: str) -> list[Address]:
    """Each with its port where a scheme or the variable beside it has one."""
    return addresses_of_setting(
        variable, text_of(container.variables[variable]), port_of(text_of(port_beside(container, variable)))
    )


def addresses_of_setting(name: str, text: str, usual_port: int = 0) -> list[Address]:
    addresses = addresses_in(text)
    is_for_hosts = read_name(name).role in {ConnectionPart.URL, ConnectionPart.HOST} and read_name(name).prefix
    if not addresses and (is_for_hosts or _WITH_A_PORT.fullmatch(text.strip())):
        addresses = plain_addresses(text)
    return [_with_port(address, usual_port) for address in addresses if address.host]


def _with_port(address: Address, usual_port: int) -> Address:
    of_scheme = _PLAIN_PORTS.get(address.scheme) or _TLS_PORTS.get(address.scheme)
    return replace(address, port=address.port or usual_port or of_scheme or 0)


def port_beside(container: Container, variable: str) -> Value | None:
    """``SEARCH_PORT`` for ``SEARCH_HOST``."""
    name = read_name(variable)
    if name.role is not ConnectionPart.HOST:
        return None
    wanted = replace(name, role=ConnectionPart.PORT)
    return next((value for other, value in container.variables.items() if read_name(other) == wanted), None)


def all_addresses(container: Container) -> Iterator[tuple[str, Address]]:
    """Yields each with its variable, which is empty for a URL in a command or a file."""
    for variable in container.variables:
        yield from ((variable, address) for address in addresses_of_variable(container, variable))
    for value in (*container.words, *container.files.values()):
        yield from (("", _with_port(address, 0)) for address in addresses_in(text_of(value)) if address.host)


def begins_with_tls(address: Address) -> bool:
    if address.scheme:
        return address.scheme in _TLS_PORTS or address.scheme in _OTHER_TLS_SCHEMES
    return address.port in _TLS_PORTS.values()
