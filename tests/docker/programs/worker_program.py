"""A worker without HTTP for ``test_verify_workers.py``. Its argument names its work, and ``DEFECTS`` its mistakes."""

from __future__ import annotations

import os
import signal
import sys
import time
from collections.abc import Callable

import pika
import pymysql
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

DEFECTS = os.environ["DEFECTS"].split()
_PASSWORDS = ["not-yet"] if "fails-once" in DEFECTS else []


def password() -> str:
    if "old-password" in DEFECTS:
        return "an-old-one"
    return _PASSWORDS.pop() if _PASSWORDS else os.environ["PASSWORD"]


def to_redis() -> redis.Redis:
    return redis.Redis(os.environ["HOST"], password=password(), socket_timeout=10, retry=Retry(NoBackoff(), 0))


def pop() -> None:
    client = to_redis()
    while True:
        client.blpop(["inbound"], 2)


def visit() -> None:
    with to_redis() as client:
        client.set("visited", 1, ex=600)


def idle() -> None:
    client = to_redis()
    client.ping()
    signal.pause()


def poll() -> None:
    cursor = pymysql.connect(host=os.environ["HOST"], user="root", password=password(), read_timeout=10).cursor()
    while True:
        cursor.execute("SELECT 1")
        time.sleep(1)


def consume() -> None:
    account = pika.PlainCredentials("till", password())
    channel = pika.BlockingConnection(
        pika.ConnectionParameters(os.environ["HOST"], credentials=account, heartbeat=10)
    ).channel()
    channel.queue_declare("mails", durable=True)
    channel.basic_consume("mails", lambda *_: None, auto_ack=True)
    channel.start_consuming()


def keep_doing(work: Callable[[], None]) -> None:
    while True:
        try:
            work()
        except Exception as error:  # noqa: BLE001 - as most workers do
            if "silent" not in DEFECTS:
                print(repr(error), flush=True)  # noqa: T201 - its log
            if "exits" in DEFECTS:
                sys.exit(1)
            if "gives-up" in DEFECTS:
                signal.pause()
        time.sleep(1)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    keep_doing({work.__name__: work for work in (pop, visit, idle, poll, consume)}[sys.argv[1]])
