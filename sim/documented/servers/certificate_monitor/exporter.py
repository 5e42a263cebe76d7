"""A Prometheus exporter: asks the ACME server when the certificate that a host presents has to be replaced.

The answer is a renewal window (ACME Renewal Information, RFC 9773), which the authority moves into the past when it
revokes a certificate. Standard library only: :mod:`sim.documented.servers.certificate_monitor.plan` copies this file
into the pod.

Arguments: metrics port, host, its HTTPS port, URL of the ACME directory, PEM file to trust for that URL.
"""

from __future__ import annotations

import base64
import json
import socket
import ssl
import sys
from collections.abc import Callable
from datetime import datetime
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.request import urlopen

WINDOW_END = "certificate_renewal_window_end_timestamp_seconds"
LOOKUP_SUCCESS = "certificate_lookup_success"

# Short, so that a scrape is answered in time even if the ACME server hangs.
_TIMEOUT_S = 2.0
_LONG_LENGTH = 0x80
_AUTHORITY_KEY_IDENTIFIER = bytes((0x55, 0x1D, 0x23))  # OID 2.5.29.35


def _values(der: bytes) -> list[bytes]:
    """The contents of consecutive DER elements."""
    found = []
    while der:
        length, start = der[1], 2
        if length & _LONG_LENGTH:
            start += length - _LONG_LENGTH
            length = int.from_bytes(der[2:start])
        found.append(der[start : start + length])
        der = der[start + length :]
    return found


def certificate_id(der: bytes) -> str:
    """The identifier of an X.509 v3 certificate in a renewal lookup: its authority's key identifier and its serial.

    Raises LookupError for a certificate without such a key identifier.
    """
    fields = _values(_values(_values(der)[0])[0])
    extensions = {parts[0]: parts[-1] for parts in map(_values, _values(_values(fields[-1])[0]))}
    key_identifier = _values(_values(extensions[_AUTHORITY_KEY_IDENTIFIER])[0])[0]
    return ".".join(base64.urlsafe_b64encode(part).decode().rstrip("=") for part in (key_identifier, fields[1]))


class Monitor:
    """``presented`` returns the host's certificate as DER, ``window_end_s`` looks a certificate identifier up."""

    def __init__(self, host: str, presented: Callable[[], bytes], window_end_s: Callable[[str], float]) -> None:
        self._host = host
        self._presented = presented
        self._window_end_s = window_end_s
        self._last: tuple[str, float] | None = None

    def metrics(self) -> str:
        """The last window stays until the host presents another certificate: an outage must not resolve an alert."""
        success = 1
        try:
            identifier = certificate_id(self._presented())
            if self._last and self._last[0] != identifier:
                self._last = None
            self._last = identifier, self._window_end_s(identifier)
        except (HTTPException, LookupError, OSError, ValueError) as error:
            success = 0
            sys.stderr.write(f"{self._host}: no renewal information: {type(error).__name__}: {error}\n")
        last = self._last
        gauges = {LOOKUP_SUCCESS: success, **({WINDOW_END: last[1]} if last else {})}
        return "".join(
            f'# TYPE {name} gauge\n{name}{{host="{self._host}"}} {value}\n' for name, value in gauges.items()
        )


def _presented(host: str, port: int) -> bytes:
    """Unverified: an expired certificate has to be looked up, too."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with (
        socket.create_connection((host, port), _TIMEOUT_S) as plain,
        context.wrap_socket(plain, server_hostname=host) as secured,
    ):
        return secured.getpeercert(binary_form=True) or b""


def _window_end_s(directory: str, context: ssl.SSLContext, identifier: str) -> float:
    def get(url: str) -> Any:
        with urlopen(url, timeout=_TIMEOUT_S, context=context) as response:  # noqa: S310 - the stack's ACME server
            return json.load(response)

    window = get(f"{get(directory)['renewalInfo'].rstrip('/')}/{identifier}")["suggestedWindow"]
    return datetime.fromisoformat(window["end"]).timestamp()


def main() -> None:
    metrics_port, host, https_port, directory, authority_file = sys.argv[1:]
    context = ssl.create_default_context(cafile=authority_file)
    monitor = Monitor(
        host, lambda: _presented(host, int(https_port)), lambda found: _window_end_s(directory, context, found)
    )

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = (monitor.metrics() if self.path == "/metrics" else "See /metrics\n").encode()
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_request(self, *_: object, **__: object) -> None:
            """Scrapes are not logged."""

    ThreadingHTTPServer(("", int(metrics_port)), Handler).serve_forever()


if __name__ == "__main__":
    main()
