"""What a server's client needs from the runtime: the server's address, and a way to run commands in its container."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol


@dataclass(frozen=True, slots=True)
class Endpoint:
    """A TCP address reachable from this process."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


class EndpointLookup(Protocol):
    """(server name, port name) → address. Call it for each connection: a restart may change a published port."""

    def __call__(self, server: str, port: str, /) -> Endpoint: ...


class Exec(Protocol):
    """Run ``argv`` in the server's container with ``environment`` added → (exit code, stdout and stderr combined)."""

    def __call__(self, server: str, argv: Sequence[str], environment: Mapping[str, str], /) -> tuple[int, str]: ...


class ExecStream(Protocol):
    """Run ``argv`` like :class:`Exec`, with ``stdin`` → standard output in chunks; both may be of any length.

    Raises RigError with the end of standard error when the command fails.
    """

    def __call__(
        self, server: str, argv: Sequence[str], environment: Mapping[str, str], stdin: Iterable[bytes] = (), /
    ) -> Iterator[bytes]: ...


Probe = Callable[[], str | None]
"""None when ready, else the latest reason in a few words."""

PortLookup = Callable[[str], Endpoint]
"""Port name → published address."""


LocalSocket = Callable[[str, str], Any]
"""A server and the path of a Unix socket in its container → a connection like a socket, or None."""
