"""The reset between two tests, on MySQL, RabbitMQ, Redis and a bucket: after a tidy test, and after a failed one."""

from __future__ import annotations

from io import BytesIO
from pathlib import Path

import docker
import pika
import pymysql
import redis
from minio import Minio

import sim
from sim.testing.platform import Platform
from tests.bench.measuring import Figure, keep, timed

SERVICE = "products"
_TABLES = 10


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    measured = []
    with sim.platform(only=[SERVICE]) as platform:
        for _ in range(pairs):
            figures = {"tidy_s": reset_s(platform, tidy=True), "left_open_s": reset_s(platform, tidy=False)}
            measured.append(figures)
            print({key: round(value, 2) for key, value in figures.items()}, flush=True)
    shown = (
        Figure("reset after a test, seconds", "≤", 1.0, [m["tidy_s"] for m in measured]),
        Figure("reset after a test that left all open, seconds", "≤", 1.0, [m["left_open_s"] for m in measured]),
    )
    keep("Between tests", shown, {"pairs": measured}, reports)


def reset_s(platform: Platform, *, tidy: bool) -> float:
    """The test leaves tables, a view, a message, a key and an object; unless tidy, a transaction and a consumer too."""
    service = platform.service(SERVICE)
    db, bucket = service.mysql, service.bucket
    sql = pymysql.connect(host=db.host, port=db.port, user=db.user, password=db.password, database=db.database)
    with sql.cursor() as cursor:
        for number in range(_TABLES):
            cursor.execute(f"CREATE TABLE t{number} (id INT PRIMARY KEY)")
        cursor.execute("CREATE VIEW ids AS SELECT id FROM t0")
        cursor.execute("INSERT INTO t0 VALUES (1)")
    broker = pika.BlockingConnection(pika.URLParameters(platform.rabbitmq().url))
    channel = broker.channel()
    channel.basic_publish("", service.queue, b"a request")
    next(channel.consume(service.queue))
    with redis.Redis.from_url(service.redis.url) as cache:
        cache.set(f"{service.redis.prefix}key", "value")
    address = bucket.endpoint_url.removeprefix("http://")
    store = Minio(address, bucket.access_key, bucket.secret_key, secure=False, region=bucket.region)
    store.put_object(bucket.name, "object", BytesIO(b"body"), 4)
    if tidy:
        sql.close()
        broker.close()
    return timed(platform.reset).wall_s
