"""An API server on loopback that answers as a test tells it to, and a kubeconfig that leads there."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

import pytest

from sim.cluster.api import Context, KubernetesApi

Reply = tuple[int, Any] | tuple[int, Any, dict[str, str]]


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    headers: Message
    body: Any
    parameters: dict[str, str]


@dataclass
class ApiServer:
    kubeconfig: Path
    url: str = ""
    answer: Callable[[Request], Reply] = lambda request: (200, request.body or {})
    requests: list[Request] = field(default_factory=list)

    def api(self, **user: Any) -> KubernetesApi:
        """For the context ``staging`` of the user's own kubeconfig."""
        config = {
            "contexts": [{"name": "staging", "context": {"cluster": "it", "user": "me"}}],
            "clusters": [{"name": "it", "cluster": {"server": self.url}}],
            "users": [{"name": "me", "user": user or {"token": "opens-nothing"}}],
        }
        self.kubeconfig.write_text(json.dumps(config))
        return KubernetesApi(Context("staging"))


@contextmanager
def api_server(folder: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ApiServer]:
    stub = ApiServer(folder / "kubeconfig")

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            path, _, query = self.path.partition("?")
            request = Request(self.command, path, self.headers, json.loads(sent or "null"), dict(parse_qsl(query)))
            stub.requests.append(request)
            status, body, *more = stub.answer(request)
            content = json.dumps(body).encode()
            self.send_response(status)
            for name, value in {"Content-Length": str(len(content)), **(more[0] if more else {})}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(content)

        do_POST = do_PUT = do_PATCH = do_DELETE = do_GET  # noqa: N815 - the library's names

        def log_message(self, *_: Any) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        stub.url = f"http://127.0.0.1:{server.server_port}"
        monkeypatch.setenv("KUBECONFIG", str(stub.kubeconfig))
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield stub
        finally:
            server.shutdown()
