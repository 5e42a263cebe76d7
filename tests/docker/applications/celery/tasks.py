"""Takes orders over HTTP, and has a Celery task store each."""  # noqa: INP001 - it runs in its image

import os
import time

import redis
from celery import Celery
from flask import Flask, request

web = Flask(__name__)
queue = Celery(broker=os.environ["BROKER_URL"])
queue.conf.update(
    task_acks_late=os.environ.get("ACKS_LATE") == "true",
    task_reject_on_worker_lost=True,
    broker_transport_options={"confirm_publish": True},
    worker_enable_remote_control=False,
)


@queue.task(name="store", autoretry_for=(redis.RedisError,), max_retries=None, default_retry_delay=1)
def store(note: str) -> None:
    time.sleep(0.3)
    redis.Redis(os.environ["REDIS_HOST"], socket_timeout=2).hset("orders", note, 1)


@web.post("/orders")
def place_order() -> tuple[str, int]:
    store.delay(request.json["note"])
    return "accepted", 202
