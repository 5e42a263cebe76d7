"""Protocols for scenarios that connect like the platform's clients: through the ingress, by host name, over TLS."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Literal, Protocol

from sim.servers.protocols.http_protocol import HttpReply


@dataclass(frozen=True, slots=True)
class Handshake:
    """``refused_by`` is empty when both sides agreed.

    The client refuses a certificate that it does not trust or that names another host; the server refuses a host that
    it has no certificate for. ``names``, ``valid_for_s`` and ``serial`` are the accepted certificate's.
    """

    refused_by: Literal["", "client", "server"] = ""
    reason: str = ""
    names: tuple[str, ...] = ()
    valid_for_s: float = 0.0
    serial: str = ""


@dataclass(frozen=True, slots=True)
class StoredCertificate:
    """A certificate and its private key, as PEM; ``serial`` as in a :class:`Handshake`."""

    serial: str = ""
    certificate: str = ""
    key: str = field(default="", repr=False)


class Visitor(Protocol):
    """One client with one connection, opened by its first request and kept; used by one thread only."""

    def request(
        self, method: str, path: str, *, headers: Mapping[str, str] | None = None, timeout_s: float = 10.0
    ) -> HttpReply: ...
    def send(self, path: str, *, timeout_s: float = 10.0) -> Callable[[], HttpReply]:
        """Send a GET without waiting. The function returned reads the response; call it before the next request."""
        ...

    def close(self) -> None: ...


class IngressServer(Protocol):
    """The ingress controller. ``host`` is the name by which it knows the platform."""

    name: str
    host: str

    def handshake(self, host: str = "", *, trusts_authority: bool = True) -> Handshake:
        """One TLS handshake for ``host``, by default its own. Raises Unreachable when no answer came."""
        ...

    def visitor(self, address: str = "", *, tls: bool = True) -> Visitor:
        """A client that trusts only the stack's certificate authority.

        ``address`` is the client address that the load balancer in front of the ingress reports; empty: this machine's.
        """
        ...

    def site(self, host: str, authority: str) -> IngressServer:
        """The same ingress under another of its host names, for clients that trust only this authority (PEM)."""
        ...

    def acme_certificate(self) -> StoredCertificate:
        """The certificate that it got by ACME for its host; empty without one."""
        ...

    def backends(self) -> Mapping[str, bool]:
        """Host name of each gateway pod → whether it gets requests."""
        ...
