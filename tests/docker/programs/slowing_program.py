"""A service that stores ids in MySQL. While ``/tmp/slow`` exists, each write takes three times as long."""

import json
import os
import time
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pymysql


def _execute(statement: str, entry_id: str) -> int:
    """Returns the number of rows. It connects anew each time, as PHP does."""
    with (
        pymysql.connect(
            host=os.environ["DB_HOST"],
            user=os.environ["DB_USERNAME"],
            password=os.environ["DB_PASSWORD"],
            database=os.environ["DB_DATABASE"],
            autocommit=True,
        ) as connection,
        connection.cursor() as cursor,
    ):
        cursor.execute("CREATE TABLE IF NOT EXISTS entries (id VARCHAR(80) PRIMARY KEY)")
        return cursor.execute(statement, (entry_id,))


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        is_there = self.path == "/up" or _execute("SELECT 1 FROM entries WHERE id = %s", self.path.rpartition("/")[2])
        self._answer(HTTPStatus.OK if is_there else HTTPStatus.NOT_FOUND)

    def do_POST(self) -> None:
        began_s = time.monotonic()
        _execute(
            "INSERT INTO entries VALUES (%s)", json.loads(self.rfile.read(int(self.headers["Content-Length"])))["id"]
        )
        if Path("/tmp/slow").exists():  # noqa: S108 - in its container
            time.sleep(2 * (time.monotonic() - began_s))
        self._answer(HTTPStatus.CREATED)

    def _answer(self, status: HTTPStatus) -> None:
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


if __name__ == "__main__":
    ThreadingHTTPServer(("", 8000), _Handler).serve_forever()
