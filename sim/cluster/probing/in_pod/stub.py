"""Gives canned answers in place of an HTTP service outside, with or without TLS. Its arguments: answers, key pair.

It logs nothing, since a path may hold a token. On its control port, GET lists the requests that had no answer, and
PUT /STATUS gives all requests that status until PUT /0, or until that connection ends, as it does if sim is killed.
"""

from __future__ import annotations

import base64
import gzip
import json
import signal
import socket
import ssl
import sys
import threading
from contextlib import suppress
from fnmatch import fnmatchcase
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

PORT, CONTROL_PORT = 8080, 8081
_TLS_HANDSHAKE = b"\x16"
_MAX_UNANSWERED = 200


class Stub(ThreadingHTTPServer):
    request_queue_size = 512

    def __init__(self, address: tuple[str, int], answers: list[dict[str, Any]], tls: ssl.SSLContext) -> None:
        super().__init__(address, _Answering)
        self.answers, self.tls = answers, tls
        self.unanswered: dict[tuple[str, str, str], None] = {}
        self.fault_status = 0

    def finish_request(self, request: Any, client_address: Any) -> None:
        with suppress(OSError):
            if request.recv(1, socket.MSG_PEEK) != _TLS_HANDSHAKE:
                super().finish_request(request, client_address)
                return
            with self.tls.wrap_socket(request, server_side=True) as encrypted:
                super().finish_request(encrypted, client_address)

    def answer_to(self, method: str, target: str) -> dict[str, Any] | None:
        url = urlsplit(target)
        query = parse_qsl(url.query, keep_blank_values=True)
        for answer in self.answers:
            has_method = answer["method"] in {"", method, "GET" if method == "HEAD" else method}
            has_query = all(tuple(pair) in query for pair in answer["query"])
            if has_method and has_query and fnmatchcase(url.path, answer["path"]):
                return answer
        return None


class _Quiet(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_arguments: object) -> None:
        pass

    def reply(self, status: int, body: bytes, headers: list[tuple[str, str]]) -> None:
        self.send_response(status)
        for name, value in headers:
            self.send_header(name, value.encode().decode("latin-1"))
        has_body = status != HTTPStatus.NO_CONTENT
        self.send_header("Content-Length", str(len(body) if has_body else 0))
        self.end_headers()
        if has_body and self.command != "HEAD":
            self.wfile.write(body)

    def reply_json(self, status: int, value: object, *headers: tuple[str, str]) -> None:
        self.reply(status, json.dumps(value).encode(), [("Content-Type", "application/json"), *headers])


class _Answering(_Quiet):
    server: Stub

    def __getattr__(self, name: str) -> Any:
        """The base class looks for ``do_METHOD``."""
        if not name.startswith("do_"):
            raise AttributeError(name)
        return self._answer

    def _answer(self) -> None:
        self._skip_body()
        stub = self.server
        if status := stub.fault_status:
            self.reply_json(status, {"error": HTTPStatus(status).phrase}, ("Retry-After", "1"))
        elif answer := stub.answer_to(self.command, self.path):
            self.reply(answer["status"], base64.b64decode(answer["body"]), answer["headers"])
        else:
            if len(stub.unanswered) < _MAX_UNANSWERED:
                stub.unanswered[self.client_address[0], self.command, urlsplit(self.path).path] = None
            self.reply_json(HTTPStatus.NOT_IMPLEMENTED, {"error": "sim.toml has no answer to this request"})

    def _skip_body(self) -> None:
        if "chunked" not in self.headers.get("Transfer-Encoding", "").lower():
            self.rfile.read(int(self.headers.get("Content-Length") or 0))
            return
        while size := int(self.rfile.readline().partition(b";")[0], 16):
            self.rfile.read(size + len(b"\r\n"))
        while self.rfile.readline().strip():  # trailers
            pass


def control_of(stub: Stub, address: tuple[str, int]) -> ThreadingHTTPServer:
    class Control(_Quiet):
        holds_a_fault = False

        def do_GET(self) -> None:
            self.reply_json(HTTPStatus.OK, list(stub.unanswered))

        def do_PUT(self) -> None:
            stub.fault_status = int(self.path[1:])
            self.holds_a_fault = bool(stub.fault_status)
            self.reply_json(HTTPStatus.OK, stub.fault_status)

        def finish(self) -> None:
            if self.holds_a_fault:
                stub.fault_status = 0
            super().finish()

    return ThreadingHTTPServer(address, Control)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[2])
    answering = Stub(("", PORT), json.loads(gzip.decompress(Path(sys.argv[1]).read_bytes())), context)
    threading.Thread(target=answering.serve_forever, daemon=True).start()
    control_of(answering, ("", CONTROL_PORT)).serve_forever()
