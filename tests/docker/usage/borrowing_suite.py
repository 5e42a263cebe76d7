"""A developer's data on a documented stack, and a suite that destroys it. Tests copy this file into a project."""

from __future__ import annotations

import io
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import minio
import pika
import pymysql
import pytest
import redis

_QUEUE = "parked"
pytestmark = pytest.mark.sim("products")


class Data:
    """Reads and writes with the variables of ``sim env``, and so without the plugin."""

    def __init__(self, stack: str) -> None:
        self._operator = self._variables("--stack", stack)
        self._service = self._variables("--stack", stack, "products")

    @staticmethod
    def _variables(*arguments: str) -> dict[str, str]:
        command = [sys.executable, "-m", "sim", "env", "--format", "json", *arguments]
        return json.loads(subprocess.run(command, capture_output=True, check=True).stdout)

    def sql(self, *statements: str) -> list[list]:
        given = self._service
        login = {"user": given["DB_USERNAME"], "password": given["DB_PASSWORD"], "database": given["DB_DATABASE"]}
        with pymysql.connect(host=given["DB_HOST"], port=int(given["DB_PORT"]), autocommit=True, **login) as database:
            cursor = database.cursor()
            for statement in statements:
                cursor.execute(statement)
            return list(map(list, cursor.fetchall()))

    def cache(self) -> redis.Redis:
        return redis.Redis.from_url(self._operator["REDIS_URL"], decode_responses=True)

    def broker(self) -> pika.BlockingConnection:
        return pika.BlockingConnection(pika.URLParameters(self._operator["RABBITMQ_URL"]))

    def store(self) -> minio.Minio:
        given = self._operator
        keys = {"access_key": given["AWS_ACCESS_KEY_ID"], "secret_key": given["AWS_SECRET_ACCESS_KEY"]}
        return minio.Minio(given["AWS_ENDPOINT_URL"].removeprefix("http://"), secure=False, **keys)

    def write(self) -> None:
        self.sql(
            "CREATE TABLE notes (text VARCHAR(20))",
            "INSERT INTO notes VALUES ('mine')",
            "CREATE TABLE scratch (text VARCHAR(20)) ENGINE=MEMORY",
            "INSERT INTO scratch VALUES ('in memory')",
        )
        self.cache().set("mine", "kept")
        self.cache().config_set("slowlog-max-len", "77")
        self.store().put_object("products", "mine", io.BytesIO(b"kept"), 4)

    def park_message(self, *, persistent: bool = True) -> None:
        with self.broker() as broker:
            channel = broker.channel()
            channel.confirm_delivery()
            channel.queue_declare(_QUEUE, durable=True, arguments={"x-queue-type": "classic"})
            channel.basic_publish("", _QUEUE, b"mine", pika.BasicProperties(delivery_mode=2 if persistent else 1))

    def delete_queue(self) -> None:
        with self.broker() as broker:
            broker.channel().queue_delete(_QUEUE)

    def read(self) -> dict[str, object]:
        with self.broker() as broker:
            try:
                parked = broker.channel().queue_declare(_QUEUE, passive=True).method.message_count
            except pika.exceptions.ChannelClosedByBroker:
                parked = None
        objects = {}
        for each in self.store().list_objects("products", recursive=True):
            objects[each.object_name] = self.store().get_object("products", each.object_name).data.decode()
        return {
            "tables": self.sql("SHOW TABLES"),
            "rows": self.sql("SELECT * FROM notes UNION ALL SELECT * FROM scratch"),
            "keys": {key: self.cache().get(key) for key in ("mine", "of a test")},
            "setting": self.cache().config_get("slowlog-max-len"),
            "objects": objects,
            "parked": parked,
        }

    def damage(self) -> None:
        self.sql("UPDATE notes SET text = 'of a test'", "DELETE FROM scratch")
        self.cache().flushall()
        self.cache().set("of a test", "1")
        self.cache().config_set("slowlog-max-len", "5")
        self.store().remove_object("products", "mine")
        self.store().put_object("products", "of a test", io.BytesIO(b"1"), 1)
        self.delete_queue()


@pytest.fixture
def data(sim_platform) -> Data:
    """Each test begins with what the developer had."""
    found = Data(sim_platform.name)
    assert found.read() == json.loads(Path("expected.json").read_text())
    return found


def test_rows(data: Data, sim_platform) -> None:
    assert "Ready to accept connections" not in sim_platform.logs("redis")
    assert "Ready to accept connections" in sim_platform.logs("redis", since_start=True)
    data.cache().save()
    assert "DB saved on disk" in sim_platform.logs("redis", until="DB saved on disk")
    data.damage()


def test_schema_and_a_fault(data: Data, sim_faults) -> None:
    data.damage()
    data.sql("DROP TABLE notes", "CREATE TABLE of_a_test (id INT)")
    sim_faults.kill("redis")


def test_last(data: Data) -> None:
    data.damage()
    data.sql("DROP TABLE notes")


@pytest.mark.sim("orders")
def test_of_another_service(sim_service) -> None:
    pytest.fail(f"{sim_service} does not run")


def test_until_it_is_ended(data: Data, sim_faults) -> None:
    data.damage()
    sim_faults.pause("mysql")
    Path("damaged").write_text(str(os.getpid()))
    time.sleep(600)
