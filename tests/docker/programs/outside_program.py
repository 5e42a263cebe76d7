"""A web application whose every request writes to each server that it has the address of. It runs in a pod."""

import http.server
import os
import signal
import sys
import threading
from urllib.parse import urlsplit

import pika
import pymysql
import redis

_READ_ONLY = 1290
_lock = threading.Lock()
_connection = None


def _connect():
    url = urlsplit(os.environ.get("DATABASE_URL", ""))
    return pymysql.connect(
        host=url.hostname or os.environ["DB_HOST"],
        port=url.port or 3306,
        user=url.username or os.environ["DB_USER"],
        password=url.password or os.environ["DB_PASSWORD"],
        database=url.path[1:] or os.environ["DB_NAME"],
        autocommit=True,
        connect_timeout=2,
        read_timeout=30,  # a timeout on a busy machine would end the connection that its defect is to keep
    )


def _insert():
    global _connection  # noqa: PLW0603
    with _lock:
        try:
            _connection = _connection or _connect()
            with _connection.cursor() as cursor:
                cursor.execute("CREATE TABLE IF NOT EXISTS visits (id SERIAL)")
                cursor.execute("INSERT INTO visits VALUES ()")
        except pymysql.MySQLError as error:
            if not (os.environ["DEFECTS"] == "keeps-read-only" and error.args[0] == _READ_ONLY):
                _connection = None
            raise


def _work():
    if "DB_HOST" in os.environ or "DATABASE_URL" in os.environ:
        _insert()
    if url := os.environ.get("REDIS_URL"):
        with redis.Redis.from_url(url, socket_timeout=2) as client:
            client.incr("visits")
    if url := os.environ.get("AMQP_URL"):
        with pika.BlockingConnection(pika.URLParameters(url)) as connection:
            connection.channel().queue_declare("visits", durable=True)


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status = 200
        try:
            if self.path != "/healthz":
                _work()
        except Exception as error:  # noqa: BLE001
            print(repr(error), flush=True)  # noqa: T201
            status = 503
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


if __name__ == "__main__":
    if os.environ.get("EDITION", "community") != "community":
        sys.exit("EDITION must be community")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    http.server.ThreadingHTTPServer(("", 8080), _Handler).serve_forever()
