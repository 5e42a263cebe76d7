"""An application for the tests of load and of lasting connections. ``DEFECTS`` chooses what it does, well or badly."""

import collections
import itertools
import os
import queue
import socket
import tempfile
import threading
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

DOES = set(os.environ["DEFECTS"].split())
KEPT = collections.deque(maxlen=None if DOES & {"leaks", "leaks-files"} else 2000)
JOBS, STORED = queue.Queue(16), set()
BREAKER, ONE_AT_A_TIME = threading.Event(), threading.Lock()
PAGES = itertools.count(1)
HEARD = {"at_s": time.monotonic()}


def page():
    if DOES & {"leaks", "caches"}:
        KEPT.append(os.urandom(8192))
    if "leaks-files" in DOES and time.monotonic_ns() % 7 == 0:
        KEPT.append(os.open(os.devnull, os.O_RDONLY))
    if "litters" in DOES:
        with tempfile.NamedTemporaryFile(delete=False) as file:
            file.write(b"x")
    if DOES & {"jams", "sheds"}:
        return in_turn()
    if "queues" in DOES:
        with ONE_AT_A_TIME:
            time.sleep(0.05)
    return 503 if "needs-feed" in DOES and time.monotonic() - HEARD["at_s"] > 5 else 200


def in_turn():
    """Its circuit breaker opens at the first timeout. The defect is that it never closes."""
    if BREAKER.is_set() and "jams" in DOES:
        return 503
    if not ONE_AT_A_TIME.acquire(timeout=0.6):  # longer than the few clients wait that sim tries before the load
        BREAKER.set()
        return 503
    time.sleep(0.05)
    ONE_AT_A_TIME.release()
    return 200


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/feed":
            with suppress(OSError):
                while self.wfile.write(b"tick\n"):
                    time.sleep(0.5)
        elif self.path.startswith("/notes/"):
            self.answer(200 if self.path in STORED else 404)
        elif "awaits-upgrade" in DOES and self.headers["Upgrade"]:
            os.dup(self.connection.fileno())
        elif self.path == "/healthz":
            self.answer(200)
        elif DOES & {"hangs-up", "limits"} and next(PAGES) % 300 == 0:
            if "limits" in DOES:
                self.answer(503)
        else:
            self.answer(404 if DOES & {"drops", "refuses"} else page())

    def do_POST(self):
        try:
            JOBS.put_nowait(self.path)
        except queue.Full:
            self.answer(200 if "drops" in DOES else 503)
        else:
            self.answer(200)

    def answer(self, status):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(self.path.encode())

    def log_message(self, *_):
        pass


def store():
    while True:
        note = JOBS.get()
        time.sleep(0.05)
        STORED.add(note)


def follow():
    has_connected = False
    while "resumes" in DOES or not has_connected:
        with suppress(OSError), socket.create_connection((os.environ["FEED_HOST"], 8080)) as feed:
            has_connected = True
            feed.settimeout(3 if "times-out" in DOES else None)
            feed.sendall(b"" if "idles" in DOES else b"GET /feed HTTP/1.0\r\n\r\n")
            while feed.recv(100):
                HEARD["at_s"] = time.monotonic()
        time.sleep(1)


if __name__ == "__main__":
    threading.Thread(target=follow if "FEED_HOST" in os.environ else store, daemon=True).start()
    ThreadingHTTPServer.request_queue_size = 256
    ThreadingHTTPServer(("", 8080), Handler).serve_forever()
