"""A web program or Job for ``client_manifests.py``. Each word of ``DEFECTS`` switches one defect on."""

from __future__ import annotations

import http.server
import itertools
import os
import signal
import socket
import struct
import sys
import threading
import time
from contextlib import suppress

DEFECTS = os.environ.get("DEFECTS", "").split()
_KEPT: list[socket.socket] = []
_LOCK = threading.Lock()
_REQUESTS = itertools.count()
_STARTED_S = time.monotonic()
_MONGO_PING = struct.pack("<5ibi", 51, 1, 0, 2013, 0, 0, 30) + b"\x10ping\0\1\0\0\0\2$db\0\6\0\0\0admin\0\0"
"""MongoDB sends no greeting. This is an OP_MSG with ``{ping: 1, $db: "admin"}``."""


def ask(command: str, link: socket.socket | None = None) -> bytes:
    if link is None:
        with socket.create_connection((os.environ["REDIS_HOST"], 6379), 1) as new:
            return ask(command, new)
    link.sendall(f"{command}\r\n".encode())
    if not (answer := link.recv(100)):
        raise ConnectionResetError
    return answer


def wait_for_redis() -> None:
    while True:
        with suppress(OSError):
            ask("PING")
            return
        time.sleep(0.5)


def work() -> None:
    if "stalls-at-first" in DEFECTS and time.monotonic() - _STARTED_S < 8:
        time.sleep(12)
    gets_a_new_connection = "pool-of-three" in DEFECTS and next(_REQUESTS) % 3 != 0
    if _KEPT and not gets_a_new_connection:
        with _LOCK:
            ask("PING", _KEPT[0])
    elif "REDIS_HOST" in os.environ:
        ask("PING")
    elif "MYSQL_HOST" in os.environ:
        with socket.create_connection((os.environ["MYSQL_HOST"], 3306), 1) as link:
            link.recv(100)  # the server's greeting
    elif "MONGO_HOST" in os.environ:
        with socket.create_connection((os.environ["MONGO_HOST"], 27017), 1) as link:
            link.sendall(_MONGO_PING)
            link.recv(100)
    else:
        time.sleep(0.7)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, timeout = "HTTP/1.1", 5

    def do_GET(self) -> None:
        status = 200
        try:
            if self.path == "/" or (self.path == "/live" and "deep-liveness" in DEFECTS):
                work()
        except OSError:
            status = 503
        self.send_response(status)
        self.send_header("Content-Length", "0")
        if "ignores-sigterm" in DEFECTS:  # or SIGKILL might cut off a request on a kept connection, a second defect
            self.send_header("Connection", "close")
        self.end_headers()


class Server(http.server.ThreadingHTTPServer):
    daemon_threads, request_queue_size = False, 128


def serve() -> None:
    if "connects-once" in DEFECTS:
        wait_for_redis()
        _KEPT.append(socket.create_connection((os.environ["REDIS_HOST"], 6379)))
    time.sleep(10 * ("starts-slowly" in DEFECTS))
    with Server(("", 8080), Handler) as server:
        if "exits-at-once" in DEFECTS:
            signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
        elif "ignores-sigterm" not in DEFECTS:
            signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        server.serve_forever()


def migrate() -> None:
    if "impatient" not in DEFECTS:
        wait_for_redis()
    if ask(f"INCR {os.environ['NAME']}") != b":1\r\n" and "runs-once" in DEFECTS:
        sys.exit("the table already exists")


if __name__ == "__main__":
    {"serve": serve, "migrate": migrate}[sys.argv[1]]()
