"""An application that writes the files which its arguments name, and leaves what every program leaves."""

import http.server
import os
import secrets
import signal
import sqlite3
import sys
from pathlib import Path


def _write(path: str) -> None:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(secrets.token_hex(20))


def _open_database(path: str) -> sqlite3.Connection:
    """It stays open, so its rows are only in the write-ahead log."""
    database = sqlite3.connect(path, isolation_level=None)
    database.executescript("PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS orders (note TEXT)")
    return database


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        redirects = "redirect" in sys.argv and self.path != "/healthz"
        self.send_response(302 if redirects else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()


def _write_files() -> list[sqlite3.Connection]:
    for leftover in ("/data/cache/{}", "/data/app-{}.log", "/data/app.pid", "/data/settings-{}.ini", "/tmp/{}"):  # noqa: S108
        _write(leftover.format(secrets.token_hex(8)))
    databases = [_open_database("/data/celerybeat-schedule")]
    if "database" in sys.argv:
        databases.append(_open_database("/data/shop.db"))
    if "upload" in sys.argv:
        _write(f"/data/uploads/2026/{secrets.token_hex(8)}.png")
    return databases


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    open_databases = [] if "nothing" in sys.argv else _write_files()
    http.server.ThreadingHTTPServer(("", 8080), _Handler).serve_forever()
