"""The stand-in on nodes that are not sim's: it answers 200 on the ports that are its arguments."""

from __future__ import annotations

import signal
import sys
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(b"stand-in\n")

    def log_message(self, *_arguments: object) -> None:
        """Probes would fill the log."""


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    for port in sys.argv[1:]:
        threading.Thread(target=ThreadingHTTPServer(("", int(port)), _Handler).serve_forever, daemon=True).start()
    signal.pause()
