"""Takes orders into SQLite. Version 1 reads a column that later versions do without."""

import os
import sqlite3
import sys
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

COLUMNS = "item, note" if os.environ["VERSION"] == "1" else "item"


def run(statement, *values):
    with closing(sqlite3.connect("/data/orders.db", timeout=20)) as database, database:
        return database.execute(statement, values).fetchall()


class Web(BaseHTTPRequestHandler):
    def do_GET(self):
        busy_until_s = time.thread_time() + int(os.environ["BUSY_MS"]) / 1000
        while time.thread_time() < busy_until_s:
            pass
        self.answer("SELECT 1" if self.path == "/healthz" else f"SELECT {COLUMNS} FROM orders LIMIT 1")  # noqa: S608

    def do_POST(self):
        self.answer(
            "INSERT INTO orders (item) VALUES (?)", self.rfile.read(int(self.headers["Content-Length"])).decode()
        )

    def answer(self, statement, *values):
        try:
            run(statement, *values)
            self.send_response(200)
        except sqlite3.Error as error:
            sys.stderr.write(f"ERROR {error}\n")
            self.send_response(500)
        self.end_headers()

    def log_message(self, *_):
        pass


if sys.argv[1] == "migrate":
    run("CREATE TABLE IF NOT EXISTS orders (item TEXT, note TEXT)")
    run("CREATE TABLE IF NOT EXISTS migrations (revision TEXT)")
    run("INSERT INTO migrations VALUES (?)", os.environ["REVISION"])
    run(os.environ["MIGRATION"] or "SELECT 1")
else:
    ThreadingHTTPServer(("", 8080), Web).serve_forever()
