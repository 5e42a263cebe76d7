"""A web program for ``test_verify_failover.py``: ``/`` uses Redis, and ``/healthz`` pings ``PROBED_HOST``, if any.

With ``READ_TIMEOUT_S`` it keeps one connection, and opens another after an error. 0 is no timeout.
"""

from __future__ import annotations

import http.server
import os
import socket
import threading

_PAGE = b'<form method="post" action="/notes"><textarea name="text"></textarea></form>'
_KEPT: list[socket.socket] = []
_LOCK = threading.Lock()


def ping(link: socket.socket) -> None:
    link.sendall(b"PING\r\n")
    if not link.recv(100):
        raise ConnectionResetError


def ping_once(host: str) -> None:
    with socket.create_connection((host, 6379), 1) as link:
        ping(link)


def ping_on_kept_connection(host: str, timeout_s: float) -> None:
    if not _LOCK.acquire(timeout=1):
        raise TimeoutError
    try:
        if not _KEPT:
            _KEPT.append(socket.create_connection((host, 6379), 1))
            _KEPT[0].settimeout(timeout_s or None)
        ping(_KEPT[0])
    except OSError:
        while _KEPT:
            _KEPT.pop().close()
        raise
    finally:
        _LOCK.release()


def answer(path: str) -> int:
    if path == "/" and "READ_TIMEOUT_S" in os.environ:
        ping_on_kept_connection(os.environ["REDIS_HOST"], float(os.environ["READ_TIMEOUT_S"]))
    elif path == "/":
        ping_once(os.environ["REDIS_HOST"])
    elif path != "/healthz":
        return 404
    elif "PROBED_HOST" in os.environ:
        ping_once(os.environ["PROBED_HOST"])
    return 200


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            status = answer(self.path)
        except OSError:
            status = 503
        self.send_response(status)
        self.send_header("Content-Length", str(len(_PAGE)))
        self.end_headers()
        self.wfile.write(_PAGE)


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
