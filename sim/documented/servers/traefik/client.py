"""Connects to Traefik as a client of the platform: by host name, over TLS, with a chosen client address."""

from __future__ import annotations

import json
import socket
import ssl
import time
from base64 import b64decode
from collections.abc import Callable, Mapping
from http.client import HTTPConnection, HTTPException
from typing import Any
from urllib.parse import urlsplit

from sim.documented.servers.traefik.acme import RESOLVER
from sim.errors import SimError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.exposition import samples
from sim.servers.protocols.http_protocol import SILENCE, HttpReply
from sim.servers.protocols.ingress_protocol import Handshake, StoredCertificate
from sim.servers.web import http_get

_HANDSHAKE_S = 15.0
_UP = "traefik_service_server_up"
# The PROXY header needs a source port; any will do.
_CLIENT_PORT = 40000


class _Connection(HTTPConnection):
    """Sends a PROXY protocol 1 header, as a load balancer does, then starts TLS if it has a ``context``."""

    def __init__(self, endpoint: Endpoint, host: str, address: str, context: ssl.SSLContext | None) -> None:
        super().__init__(endpoint.host, endpoint.port)
        self._server_name = host
        self._context = context
        self._proxy_header = (
            f"PROXY TCP4 {address} {endpoint.host} {_CLIENT_PORT} {endpoint.port}\r\n" if address else ""
        )

    def connect(self) -> None:
        super().connect()
        if self._proxy_header:
            self.sock.sendall(self._proxy_header.encode())
        if self._context is not None:
            self.sock = self._context.wrap_socket(self.sock, server_hostname=self._server_name)


class TraefikVisitor:
    def __init__(self, open_connection: Callable[[], HTTPConnection], host: str) -> None:
        self._open = open_connection
        self._host = host
        self._connection: HTTPConnection | None = None

    def request(
        self, method: str, path: str, *, headers: Mapping[str, str] | None = None, timeout_s: float = 10.0
    ) -> HttpReply:
        return self._send(method, path, headers or {}, timeout_s)()

    def send(self, path: str, *, timeout_s: float = 10.0) -> Callable[[], HttpReply]:
        return self._send("GET", path, {}, timeout_s)

    def _send(self, method: str, path: str, headers: Mapping[str, str], timeout_s: float) -> Callable[[], HttpReply]:
        began_s = time.monotonic()
        try:
            connection = self._connection = self._connection or self._open()
            connection.timeout = timeout_s
            if connection.sock is not None:
                connection.sock.settimeout(timeout_s)
            connection.request(method, path, headers={"Host": self._host, **headers})
        except (HTTPException, SimError, OSError) as error:
            failed = self._failed(error, began_s)
            return lambda: failed
        return lambda: self._receive(connection, began_s)

    def _receive(self, connection: HTTPConnection, began_s: float) -> HttpReply:
        try:
            answer = connection.getresponse()
            body = answer.read()
        except (HTTPException, OSError) as error:
            return self._failed(error, began_s)
        received = {name.lower(): value for name, value in answer.getheaders()}
        return HttpReply(answer.status, time.monotonic() - began_s, received, body)

    def _failed(self, error: Exception, began_s: float) -> HttpReply:
        self.close()
        return HttpReply(SILENCE, time.monotonic() - began_s, message=f"{type(error).__name__}: {error}"[:300])

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None


class TraefikServer:
    """``ports``: port name → its published address, looked up for each connection. ``authority`` is PEM.

    ``acme_storage`` reads Traefik's file of ACME certificates.
    """

    def __init__(
        self,
        name: str,
        host: str,
        ports: Mapping[str, Callable[[], Endpoint]],
        authority: str,
        acme_storage: Callable[[], str],
    ) -> None:
        self.name = name
        self.host = host
        self._ports = ports
        self._authority = authority
        self._acme_storage = acme_storage

    def handshake(self, host: str = "", *, trusts_authority: bool = True) -> Handshake:
        context = self._context() if trusts_authority else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        where = self._ports["https"]()
        try:
            with (
                socket.create_connection((where.host, where.port), _HANDSHAKE_S) as line,
                context.wrap_socket(line, server_hostname=host or self.host) as secured,
            ):
                shown: Mapping[str, Any] = secured.getpeercert() or {}
        except ssl.SSLCertVerificationError as error:
            return Handshake("client", error.verify_message)
        except (ssl.SSLEOFError, ssl.SSLZeroReturnError) as error:
            raise Unreachable(
                f"{self.name} closed the connection during the handshake.", evidence=str(error)
            ) from error
        except ssl.SSLError as error:
            return Handshake("server", error.reason or str(error))
        except OSError as error:
            raise Unreachable(f"{self.name} did not answer.", evidence=str(error)) from error
        names = tuple(str(value) for kind, value in shown.get("subjectAltName", ()) if kind == "DNS")
        valid_for_s = ssl.cert_time_to_seconds(str(shown.get("notAfter"))) - time.time()
        return Handshake(names=names, valid_for_s=valid_for_s, serial=str(shown.get("serialNumber", "")))

    def visitor(self, address: str = "", *, tls: bool = True) -> TraefikVisitor:
        context = self._context() if tls else None
        endpoint = self._ports["https" if tls else "http"]
        return TraefikVisitor(lambda: _Connection(endpoint(), self.host, address, context), self.host)

    def site(self, host: str, authority: str) -> TraefikServer:
        return TraefikServer(self.name, host, self._ports, authority, self._acme_storage)

    def acme_certificate(self) -> StoredCertificate:
        return stored_certificate(self._acme_storage(), self.host)

    def backends(self) -> Mapping[str, bool]:
        page = http_get(self._ports["metrics"](), "/metrics").text
        return {str(urlsplit(s.labels["url"]).hostname): s.value > 0 for s in samples(page, _UP)}

    def _context(self) -> ssl.SSLContext:
        """Trusts only the stack's own authority."""
        return ssl.create_default_context(cadata=self._authority)


def stored_certificate(text: str, host: str) -> StoredCertificate:
    """Reads Traefik's ACME storage. Empty if the file has none for ``host``, or is being written."""
    from cryptography import x509  # noqa: PLC0415 - slow to load, rarely needed

    try:
        entries = json.loads(text)[RESOLVER]["Certificates"] or ()
    except (ValueError, KeyError):
        return StoredCertificate()
    for entry in entries:
        if entry["domain"]["main"] == host:
            chain = b64decode(entry["certificate"])
            number = x509.load_pem_x509_certificate(chain).serial_number
            serial = number.to_bytes((number.bit_length() + 7) // 8).hex().upper()  # as the ssl module writes it
            return StoredCertificate(serial, chain.decode(), b64decode(entry["key"]).decode())
    return StoredCertificate()
