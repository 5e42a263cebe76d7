"""A web application whose every request calls each of its URLs, and a server that it may call. They run in pods."""

import http.server
import os
import signal
import socket
import sys
from contextlib import suppress
from urllib.error import HTTPError
from urllib.request import urlopen

import redis

_DEFECTS = os.environ.get("DEFECTS", "")
_has_given_up = False


def _get(url):
    with urlopen(url, timeout=2) as answer:  # noqa: S310
        return answer.read().decode()


def _work(path):
    global _has_given_up  # noqa: PLW0603
    if _has_given_up:
        raise RuntimeError("the provider is switched off")
    try:
        for name in ("PAY_URL", "LOGIN_URL", "SEARCH_URL"):
            if name in os.environ and (answer := _get(os.environ[name])) != os.environ[f"{name}_SAYS"]:
                raise ValueError(answer)
    except HTTPError as error:
        _has_given_up = error.code == 429 and _DEFECTS == "gives-up"
        raise
    if url := os.environ.get("REDIS_URL"):
        with redis.Redis.from_url(url, socket_timeout=2) as client:
            client.incr(path)


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status, body = 200, b""
        try:
            if sys.argv[1] == "echo":
                with open("/site/greeting") as greeting:  # noqa: PTH123
                    body = f"{greeting.read()} {self.headers.get('X-Forwarded-Proto', 'http')}".encode()
            elif self.path != "/healthz":
                _work(self.path)
        except Exception as error:  # noqa: BLE001
            print(repr(error), flush=True)  # noqa: T201
            status = 503
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


def _ask_for_what_is_missing():
    with suppress(OSError):
        _get(f"https://api.pay.example.com/v1/accounts/{os.environ['ACCOUNT']}/balance")
    with suppress(OSError):
        socket.create_connection(("api.pay.example.com", 7000), timeout=1)
    _get("https://licence.example.org/check")


if __name__ == "__main__":
    if _DEFECTS == "lacks":
        _ask_for_what_is_missing()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    http.server.ThreadingHTTPServer(("", 8080), _Handler).serve_forever()
