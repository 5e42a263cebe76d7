"""The registry from which nodes pull every image: it answers with what the local engine has under that name.

It is behind a Unix socket that only the nodes have, so no pod can read the engine's images.
"""

from __future__ import annotations

import logging
import re
import threading
from collections.abc import Callable
from contextlib import chdir, suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingUnixStreamServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

from sim.cluster.nodes.configuration import NODE_HEADER
from sim.engine.images.layers import MANIFEST_TYPE, blob_path
from sim.errors import SimError

Manifest = Callable[[str], str | None]
"""An image's reference → the digest of its manifest; None for an image that cannot be had."""
BeforePull = Callable[[str, str], None]
"""Gets the name of the node that asks, and that digest."""

DIGEST_TAG = "sha256-"
"""A tag that stands for a digest; see :mod:`.admission`."""
_PATH = re.compile(r"/v2/(?P<repository>.+)/(?:manifests|blobs)/(?P<name>[^/]+)")
_log = logging.getLogger(__name__)


def registry_handler(
    manifest_of: Manifest, before_pull: BeforePull = lambda _node, _manifest: None
) -> type[BaseHTTPRequestHandler]:
    class Handler(_Handler):
        find = staticmethod(manifest_of)
        announce = staticmethod(before_pull)

    return Handler


def serve_in_folder(folder: Path, handler: type[BaseHTTPRequestHandler]) -> ThreadingUnixStreamServer:
    """Serves on a socket in a folder, for a cluster of 0.5 or earlier, whose nodes mount that folder."""
    (folder / "socket").unlink(missing_ok=True)
    with chdir(folder):  # a socket's path has at most 107 bytes
        server = _Server("socket", handler)
    threading.Thread(target=server.serve_forever, name="registry", daemon=True).start()
    return server


def reference_of(registry: str, repository: str, tag: str) -> str:
    name = f"{registry}/{repository}" if registry else repository
    return f"{name}@sha256:{tag.removeprefix(DIGEST_TAG)}" if tag.startswith(DIGEST_TAG) else f"{name}:{tag}"


class _Server(ThreadingUnixStreamServer):
    daemon_threads = True
    request_queue_size = 256


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    find: Manifest
    announce: BeforePull

    def do_HEAD(self) -> None:
        self._answer()

    def do_GET(self) -> None:
        if path := self._answer():
            with path.open("rb") as file:
                self.connection.sendfile(file)

    def handle(self) -> None:
        with suppress(ConnectionError):  # a node that has lost its power, or its patience
            super().handle()

    def _answer(self) -> Path | None:
        """Sends the head, and returns the body."""
        try:
            digest = self._digest() or ""
            path = blob_path(digest)
            status = HTTPStatus.OK if path else HTTPStatus.NOT_FOUND
        except SimError as error:
            _log.warning("%s: %s", self.path, error)
            digest, path, status = "", None, HTTPStatus.SERVICE_UNAVAILABLE
        self.send_response(status)
        self.send_header("Content-Type", MANIFEST_TYPE if "/manifests/" in self.path else "application/octet-stream")
        self.send_header("Content-Length", str(path.stat().st_size if path else 0))
        self.send_header("Docker-Content-Digest", digest)
        self.end_headers()
        return path

    def _digest(self) -> str | None:
        url = urlsplit(self.path)
        asked = _PATH.fullmatch(url.path)
        if asked is None or ":" in asked["name"]:
            return asked and asked["name"]
        registry = parse_qs(url.query).get("ns", [""])[0]  # containerd tells a mirror whom it would have asked
        manifest = self.find(reference_of(registry, asked["repository"], asked["name"]))
        if manifest:
            self.announce(self.headers.get(NODE_HEADER, ""), manifest)
        return manifest

    def log_message(self, *_arguments: Any) -> None:
        """Logs nothing: each start of a container asks."""
