"""Applications that run in the cluster, for the drills with two faults. ``DEFECTS`` names how each behaves."""

from __future__ import annotations

import json
import os
import signal
import ssl
import threading
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.error import URLError
from urllib.request import Request, urlopen

DEFECTS = os.environ["DEFECTS"].split()
# No variable has its address, so only its connections show whom it needs.
BACKEND = f"http://{os.environ['NAME'].partition('-')[0]}-backend:8080"
_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
_ONE_AT_A_TIME = threading.Lock()


def _call_backend() -> None:
    attempts = 5 if "retries" in DEFECTS else 1
    for attempts_left in reversed(range(attempts)):
        try:
            urlopen(f"{BACKEND}/work", timeout=0.5).close()  # noqa: S310
        except OSError:
            if not attempts_left:
                raise
        else:
            return


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        status = 200
        if self.path == "/work" and "has-one-thread" in DEFECTS:
            with _ONE_AT_A_TIME:
                time.sleep(0.02)
        elif self.path == "/items":
            try:
                _call_backend()
            except OSError:
                status = 200 if "falls-back" in DEFECTS else 503
        elif self.path not in {"/healthz", "/live", "/work"}:
            status = 404
        with suppress(OSError):
            self.send_response(status)
            self.send_header("Content-Length", "0")
            self.end_headers()

    def log_message(self, *_) -> None:
        pass


def _await_backend() -> None:
    while True:
        with suppress(OSError):
            return _call_backend()
        print("waiting for the backend: connection refused", flush=True)  # noqa: T201
        time.sleep(0.5)


def _use_the_api_server() -> None:
    """Follows a ConfigMap that it changes itself, so that the watch keeps receiving data."""
    context = ssl.create_default_context(cafile=_ACCOUNT / "ca.crt")
    headers = {"Authorization": f"Bearer {(_ACCOUNT / 'token').read_text()}"}
    url = "https://kubernetes.default/api/v1/namespaces/default/configmaps"

    def keep_changing() -> None:
        while True:
            time.sleep(1)
            body = json.dumps({"data": {"at": str(time.time())}}).encode()
            patch = headers | {"Content-Type": "application/merge-patch+json"}
            with suppress(OSError):
                urlopen(Request(f"{url}/news", body, patch, method="PATCH"), timeout=2, context=context).close()  # noqa: S310

    threading.Thread(target=keep_changing, daemon=True).start()
    while True:
        try:
            with urlopen(Request(f"{url}?watch=1", headers=headers), timeout=10, context=context) as watch:  # noqa: S310
                for _ in watch:
                    pass
        except URLError as error:
            if "gives-up" in DEFECTS and isinstance(error.reason, ConnectionRefusedError):
                return
        except OSError:
            pass
        time.sleep(0.2)


class _Server(ThreadingHTTPServer):
    request_queue_size = 1024


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
if "awaits-backend" in DEFECTS:
    _await_backend()
if "watches" in DEFECTS:
    threading.Thread(target=_use_the_api_server, daemon=True).start()
_Server(("", 8080), _Handler).serve_forever()
