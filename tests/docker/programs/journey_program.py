"""A shop that runs in the cluster: ``web`` takes orders, and ``worker`` stores them. ``DEFECT`` names its mistake."""

from __future__ import annotations

import json
import os
import signal
import sqlite3
import sys
import threading
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

DEFECT = os.environ["DEFECT"]
QUEUE = os.environ.get("REDIS_HOST")
JOB_S = float(os.environ.get("JOB_S", "0.15"))
_HAS_FAILED = threading.Event()
_ENQUEUE_KEY = """local key = redis.call('INCR', 'last')
redis.call('HSET', 'notes', key, ARGV[1]) redis.call('SADD', 'all', key) return redis.call('RPUSH', 'jobs', key)"""
_TAKE_KEY = """local key = redis.call('LPOP', 'jobs')
if key and ARGV[1] == 'by-key-with-leases' then redis.call('ZADD', 'leases', 0, key) end return key"""
_FINISH_KEY = (
    "redis.call('RPUSH', 'orders', redis.call('HGET', 'notes', ARGV[1])) redis.call('ZREM', 'leases', ARGV[1])"
)


def _redis() -> redis.Redis:
    return redis.Redis(QUEUE, socket_timeout=3, socket_connect_timeout=1, retry=None, decode_responses=True)


def _enqueue(note: str) -> int:
    try:
        if DEFECT == "gives-up" and _HAS_FAILED.is_set():
            raise redis.ConnectionError  # as a client that stays closed does
        if DEFECT.startswith("by-key"):
            return _redis().eval(_ENQUEUE_KEY, 0, note)
        if DEFECT == "stores-then-publishes":
            _redis().rpush("placed", note)
        elif DEFECT == "has-an-outbox":
            return _redis().pipeline().rpush("placed", note).rpush("outbox", note).execute()[0]
        return _redis().rpush("jobs", note)
    except redis.RedisError:
        _HAS_FAILED.set()
        raise


def _sql(statement: str, *values: str) -> list[tuple[str]]:
    with closing(sqlite3.connect("/data/shop.db")) as database, database:
        return database.execute(statement, values).fetchall()


class _Handler(BaseHTTPRequestHandler):
    timeout = 5

    def do_POST(self) -> None:
        note = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["note"]
        self._answer(lambda: _enqueue(note) if QUEUE else _sql("INSERT INTO orders VALUES (?)", note))

    def do_GET(self) -> None:
        note = self.path.partition("?note=")[2]
        self._answer(lambda: [order for order in _redis().lrange("orders", 0, -1) if order == note] if note else "ok")

    def _answer(self, work) -> None:
        try:
            status, body = 200, json.dumps(work()).encode()
        except redis.RedisError:
            status, body = 503, b""
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_) -> None:
        pass


def web() -> None:
    if not QUEUE:
        _sql("CREATE TABLE IF NOT EXISTS orders (note TEXT)")
    with ThreadingHTTPServer(("", 8080), _Handler) as server:
        server.daemon_threads = False
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        server.serve_forever()


def _do_a_job(queue: redis.Redis) -> None:
    if DEFECT == "takes-jobs-early":
        if job := queue.blpop(["jobs"], 1):
            time.sleep(JOB_S)
            queue.rpush("orders", job[1])
    elif DEFECT.startswith("by-key"):
        key = queue.eval(_TAKE_KEY, 0, DEFECT)
        time.sleep(2 * JOB_S)
        if key:
            queue.eval(_FINISH_KEY, 0, key)
    elif not (note := queue.lindex("jobs", 0)) or queue.exists("paused"):
        time.sleep(0.05)
    elif DEFECT == "is-not-idempotent":
        queue.rpush("orders", note)
        time.sleep(JOB_S)
        queue.lrem("jobs", 1, note)
    else:
        time.sleep(JOB_S)
        queue.eval(
            "if redis.call('LREM', 'jobs', 1, ARGV[1]) == 1 then redis.call('RPUSH', 'orders', ARGV[1]) end", 0, note
        )


def worker() -> None:
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    queue = _redis()
    while True:
        try:
            if DEFECT == "pauses-for-good" and _HAS_FAILED.is_set():
                queue.set("paused", 1)  # so no restart helps
            if DEFECT == "has-an-outbox":
                queue.lmove("outbox", "jobs")
            _do_a_job(queue)
        except redis.RedisError as error:
            if isinstance(error, redis.ConnectionError):
                _HAS_FAILED.set()
            time.sleep(0.5)


{"web": web, "worker": worker}[sys.argv[1]]()
