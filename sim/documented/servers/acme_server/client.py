"""The client of the ACME server: its management interface, and revocation by ACME itself."""

from __future__ import annotations

import json
import ssl
from collections.abc import Callable
from email.message import Message
from http.client import HTTPException, HTTPSConnection
from urllib.parse import urlsplit

from sim.errors import Refused, Unreachable
from sim.servers.endpoint import Endpoint

_TIMEOUT_S = 10.0
_OK = 200


class AcmeServer:
    """``endpoint``: port name → its published address. ``authority`` is the PEM certificate that issued the server's.

    Every method raises Unreachable without a response, and Refused for an error response.
    """

    def __init__(self, name: str, endpoint: Callable[[str], Endpoint], authority: str) -> None:
        self.name = name
        self._endpoint = endpoint
        self._authority = authority

    def root(self) -> str:
        """The root of all certificates that it issues, as PEM. Each start generates a new one."""
        return self._request("management", "GET", "/roots/0")[0]

    def status(self, serial: str) -> str:
        """``Valid`` or ``Revoked``, for the certificate with that hexadecimal serial number."""
        return str(json.loads(self._request("management", "GET", f"/cert-status-by-serial/{serial}")[0])["Status"])

    def revoke(self, certificate: str, key: str) -> None:
        """Revoke a certificate as compromised, proving possession of its private key. Both are PEM."""
        from sim.documented.servers.acme_server.revocation import signed_request  # noqa: PLC0415 - slow to load, rarely needed

        directory = json.loads(self._request("acme", "GET", "/dir")[0])
        nonce = self._request("acme", "HEAD", urlsplit(directory["newNonce"]).path)[1]["Replay-Nonce"]
        url = directory["revokeCert"]
        self._request("acme", "POST", urlsplit(url).path, signed_request(certificate, key, url, nonce))

    def _request(self, port: str, method: str, path: str, body: str | None = None) -> tuple[str, Message]:
        where = self._endpoint(port)
        context = ssl.create_default_context(cadata=self._authority)
        connection = HTTPSConnection(where.host, where.port, timeout=_TIMEOUT_S, context=context)
        try:
            connection.request(method, path, body, {"User-Agent": "sim", "Content-Type": "application/jose+json"})
            response = connection.getresponse()
            text = response.read().decode(errors="replace")
        except (HTTPException, OSError) as error:
            raise Unreachable(f"{self.name} did not answer.", evidence=str(error)) from error
        finally:
            connection.close()
        if response.status != _OK:
            raise Refused(f"{self.name} refused {method} {path}.", str(response.status), evidence=text[:300])
        return text, response.headers
