"""The logins in a container's command: where a server's own client is run, as Jobs do."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from sim.servers.discovered.container import Container, Value
from sim.servers.stores import STORES

_CLIENT = re.compile(
    rf"(?:^|[\s;&|(/])({'|'.join(re.escape(tool) for store in STORES.values() for tool in store.tools)})\s([^\n;|]*)"
)
_WORD = r"""("[^"]*"|'[^']*'|[^\s"';&)]+)"""
_HOST, _USER, _PASSWORD = (
    re.compile(rf"(?:^|\s)(?:{flags}){_WORD}")
    for flags in (r"-h ?|--host[= ]", r"-[uU] ?|--user(?:name)?[= ]", r"-p(?=[^\s\d])|--password=|-a ")
)
_VARIABLE = re.compile(r"\$\{?(\w+)\}?")
_NAME = re.compile(r"[a-z][a-z0-9.-]*")


@dataclass(frozen=True, slots=True)
class CommandLogin:
    tool: str
    host: str
    user: Value | None
    password: Value | None


def logins_in(container: Container) -> Iterator[CommandLogin]:
    """Yields the logins in its command, but only those with a host that is written there, or in a variable."""
    for tool, arguments in _CLIENT.findall(container.command_line.replace("\\\n", " ")):
        host, user, password = (_value(container, pattern.search(arguments)) for pattern in (_HOST, _USER, _PASSWORD))
        if host and host.text and host.text != "localhost" and _NAME.fullmatch(host.text):
            yield CommandLogin(tool, host.text, user, password)


def _value(container: Container, found: re.Match[str] | None) -> Value | None:
    if found is None:
        return None
    text = found[1].strip("\"'")
    if named := _VARIABLE.fullmatch(text):
        return container.variables.get(named[1], Value(None))
    return Value(None if "$" in text or "`" in text or not text else text)
