"""Simulates the mail server, Slack and the webhook that receive alerts, and records what arrives.

SMTP on 1025 for ``<receiver>@sink.local``; HTTP on 8080: ``POST /slack/<receiver>``, ``POST /webhook/<receiver>``,
``GET /deliveries?alert=NAME`` (one for each alert of a message), ``GET /messages?alert=NAME`` (with their text),
``GET /healthz``, ``GET /metrics`` (how often containers of the stack restarted), ``GET /metrics/cadvisor`` (what memory
they use), and the Kubernetes API for kube-state-metrics. Needs only the standard library and aiosmtpd.
"""

from __future__ import annotations

import json
import signal
import sys
import threading
from collections import deque
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qs, parse_qsl, unquote, urlsplit

from sim.services.alert_sink.kubernetes_api import PATHS, KubernetesApi
from sim.services.alert_sink.memory import memory_metrics
from sim.services.alert_sink.messages import Message, read_mail, read_slack, read_webhook
from sim.services.alert_sink.pod_state import ContainerStates
from sim.services.alert_sink.restarts import GROUPS, Restarts

VERSION = "1.3.0"
HTTP_PORT = 8080
SMTP_PORT = 1025
MAIL_DOMAIN = "sink.local"
KEPT_DELIVERIES = 10_000
KEPT_MESSAGES = 200
LARGEST_BODY_BYTES = 1 << 20
_EVERY_ADDRESS = "0.0.0.0"  # noqa: S104 - inside its own pod; the stack decides which ports to publish
_LONGEST_NAME = 200
_LONGEST_BODY = 1 << 16
_MOST_NAMED = 100
_LONGEST_NUMBER = 9
_IDLE_CONNECTION_S = 15
_METRICS = "text/plain; version=0.0.4"


@dataclass(frozen=True, slots=True)
class Delivery:
    channel: str
    receiver: str
    alert: str
    status: str
    title: str
    received_at: str


class Deliveries:
    """The last ``KEPT_DELIVERIES`` deliveries and the last ``KEPT_MESSAGES`` messages, in order of arrival."""

    def __init__(self) -> None:
        self._kept: deque[Delivery] = deque(maxlen=KEPT_DELIVERIES)
        self._messages: deque[dict[str, Any]] = deque(maxlen=KEPT_MESSAGES)
        self._lock = threading.Lock()

    def record(self, channel: str, receiver: str, message: Message) -> None:
        """One delivery for each alert of the message."""
        now, addressee, title = datetime.now(UTC).isoformat(), receiver[:_LONGEST_NAME], message.title[:_LONGEST_NAME]
        sent = {
            "channel": channel,
            "receiver": addressee,
            "received_at": now,
            "title": title,
            "body": message.body[:_LONGEST_BODY],
            "written_in": message.written_in,
            "alerts": [name[:_LONGEST_NAME] for name, _ in message.alerts[:_MOST_NAMED]],
        }
        with self._lock:
            self._messages.append(sent)
            for name, status in message.alerts:
                self._kept.append(
                    Delivery(channel, addressee, name[:_LONGEST_NAME], status[:_LONGEST_NAME], title, now)
                )

    def of(self, alert: str | None) -> list[dict[str, str]]:
        with self._lock:
            return [asdict(d) for d in self._kept if alert is None or d.alert == alert]

    def messages_about(self, alert: str | None) -> list[dict[str, Any]]:
        with self._lock:
            return [m for m in self._messages if alert is None or alert in m["alerts"]]


class SmtpHandler:
    """Handler for aiosmtpd; return values are SMTP reply lines."""

    def __init__(self, deliveries: Deliveries) -> None:
        self._deliveries = deliveries

    async def handle_RCPT(  # noqa: N802 - aiosmtpd's name
        self, _server: Any, _session: Any, envelope: Any, address: str, _options: list[str]
    ) -> str:
        if not address.lower().endswith(f"@{MAIL_DOMAIN}"):
            return f"550 only {MAIL_DOMAIN} is here"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server: Any, _session: Any, envelope: Any) -> str:  # noqa: N802
        try:
            message = read_mail(bytes(envelope.content or b""))
        except Exception as error:  # noqa: BLE001 - a parser may raise anything; reject the mail and keep running
            return f"554 not an alert: {str(error)[:80]!a}"
        for address in envelope.rcpt_tos:
            self._deliveries.record("email", address.rpartition("@")[0], message)
        return "250 recorded"


READERS = {"slack": read_slack, "webhook": read_webhook}


class Handler(BaseHTTPRequestHandler):
    """One HTTP request; ``deliveries``, ``restarts`` and ``kubernetes`` are set by :func:`http_handler`."""

    protocol_version = "HTTP/1.1"
    timeout = _IDLE_CONNECTION_S
    deliveries: Deliveries
    restarts: Restarts
    kubernetes: KubernetesApi

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        if url.path == "/healthz":
            self._answer(HTTPStatus.OK, {"status": "ok"})
        elif url.path == "/metrics":
            self._send(HTTPStatus.OK, self.restarts.text().encode(), _METRICS)
        elif url.path == "/metrics/cadvisor":
            self._send(HTTPStatus.OK, memory_metrics(GROUPS, self.restarts.containers()).encode(), _METRICS)
        elif url.path in {"/deliveries", "/messages"}:
            read = self.deliveries.of if url.path == "/deliveries" else self.deliveries.messages_about
            self._answer(HTTPStatus.OK, read(parse_qs(url.query).get("alert", [None])[0]))
        elif url.path in PATHS:
            status, found = self.kubernetes.get(url.path, dict(parse_qsl(url.query)))
            if isinstance(found, Mapping):
                self._answer(status, found)
            else:
                self._stream(found)
        else:
            self._answer(HTTPStatus.NOT_FOUND, {"error": "no such path"})

    def do_POST(self) -> None:
        parts = urlsplit(self.path).path.strip("/").split("/")
        if len(parts) != 2 or parts[0] not in READERS:
            self._refuse(HTTPStatus.NOT_FOUND, "no such path")
            return
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal():
            self._refuse(HTTPStatus.LENGTH_REQUIRED, "Content-Length is needed")
            return
        if len(length) > _LONGEST_NUMBER or int(length) > LARGEST_BODY_BYTES:
            self._refuse(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"more than {LARGEST_BODY_BYTES} bytes")
            return
        try:
            message = READERS[parts[0]](json.loads(self.rfile.read(int(length))))
        except (ValueError, RecursionError) as error:
            self._refuse(HTTPStatus.BAD_REQUEST, str(error)[:_LONGEST_NAME])
            return
        self.deliveries.record(parts[0], unquote(parts[1]), message)
        # Slack clients expect exactly this body.
        self._send(HTTPStatus.OK, b"ok", "text/plain")

    def _refuse(self, status: HTTPStatus, reason: str) -> None:
        """Close the connection, since the body may not have been read."""
        self.close_connection = True
        self._answer(status, {"error": reason})

    def _answer(self, status: HTTPStatus, document: Any) -> None:
        self._send(status, json.dumps(document).encode(), "application/json")

    def _stream(self, documents: Iterable[Any]) -> None:
        """One JSON document a line, until they end or the client disconnects."""
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", "application/json")
        self.send_header("Connection", "close")
        self.end_headers()
        with suppress(OSError):
            for document in documents:
                self.wfile.write(json.dumps(document).encode() + b"\n")

    def _send(self, status: HTTPStatus, body: bytes, content_type: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(body)))
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 - http.server's name
        sys.stdout.write(f"{self.address_string()} {format % args}\n")
        sys.stdout.flush()


def http_handler(to: Deliveries, counted: Restarts) -> type[Handler]:
    """A handler class for http.server that records in ``to`` and serves the metrics of ``counted``."""

    class Bound(Handler):
        deliveries = to
        restarts = counted
        kubernetes = KubernetesApi(ContainerStates(counted).read)

    return Bound


def main() -> None:
    if sys.argv[1:] == ["--version"]:
        sys.stdout.write(f"alert-sink {VERSION}\n")
        return
    from aiosmtpd.controller import Controller  # noqa: PLC0415 - only where mail is served

    deliveries, restarts = Deliveries(), Restarts()
    restarts.watch()
    mail = Controller(
        SmtpHandler(deliveries),
        hostname=_EVERY_ADDRESS,
        port=SMTP_PORT,
        data_size_limit=LARGEST_BODY_BYTES,
    )
    web = ThreadingHTTPServer((_EVERY_ADDRESS, HTTP_PORT), http_handler(deliveries, restarts))
    web.daemon_threads = True
    mail.start()
    for number in (signal.SIGTERM, signal.SIGINT):
        # shutdown() waits for serve_forever(), which runs in this same thread.
        signal.signal(number, lambda *_: threading.Thread(target=web.shutdown).start())
    sys.stdout.write(f"alert-sink {VERSION}: HTTP on {HTTP_PORT}, SMTP on {SMTP_PORT}\n")
    sys.stdout.flush()
    web.serve_forever(poll_interval=0.1)
    mail.stop()


if __name__ == "__main__":
    main()
