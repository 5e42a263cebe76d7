"""What ``sim env`` prints is all that ordinary clients need; ``sim shell`` logs in by itself."""

from __future__ import annotations

import io
import json
import subprocess
import sys

import minio
import pika
import pymysql
import redis
import requests

from sim.documented.containers.stack import DocumentedStack
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S


def _sim(*words: str, stdin: str = "") -> str:
    done = subprocess.run(
        [sys.executable, "-m", "sim", *words],
        check=False,
        capture_output=True,
        text=True,
        input=stdin,
        timeout=DEADLINE_S,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_ordinary_clients_connect_with_the_printed_variables(platform: DocumentedStack) -> None:
    """As products-service: its rows, its keys, its bucket, its broker user."""
    given = json.loads(_sim("env", "products", "--stack", platform.id, "--format", "json"))
    with (
        pymysql.connect(
            host=given["DB_HOST"],
            port=int(given["DB_PORT"]),
            user=given["DB_USERNAME"],
            password=given["DB_PASSWORD"],
            database=given["DB_DATABASE"],
        ) as database,
        database.cursor() as cursor,
    ):
        cursor.execute("SELECT DATABASE()")
        assert cursor.fetchone() == ("products_db",)
    cache = redis.Redis.from_url(given["REDIS_URL"])
    key = f"{given['REDIS_PREFIX']}connecting"
    cache.set(key, "here", ex=60)
    assert cache.get(key) == b"here"
    broker = pika.BlockingConnection(pika.URLParameters(given["RABBITMQ_URL"]))
    assert broker.is_open
    broker.close()
    store = minio.Minio(
        endpoint=given["AWS_ENDPOINT_URL"].removeprefix("http://"),
        access_key=given["AWS_ACCESS_KEY_ID"],
        secret_key=given["AWS_SECRET_ACCESS_KEY"],
        region=given["AWS_DEFAULT_REGION"],
        secure=False,
    )
    store.put_object(given["AWS_BUCKET"], "connecting", io.BytesIO(b"here"), 4)
    store.remove_object(given["AWS_BUCKET"], "connecting")


def test_the_operator_signs_in_at_the_gateway(platform: DocumentedStack) -> None:
    given = json.loads(_sim("env", "--stack", platform.id, "--format", "json"))
    login = {"email": given["ADMIN_EMAIL"], "password": given["ADMIN_PASSWORD"]}
    assert requests.post(f"{given['GATEWAY_URL']}/api/auth/login", json=login, timeout=DEADLINE_S).status_code == 200


def test_a_shell_logs_in_and_takes_a_pipe(platform: DocumentedStack) -> None:
    said = _sim("shell", "--stack", platform.id, "orders-service-mysql", stdin="SELECT CURRENT_USER(), DATABASE();")
    assert said.splitlines()[1].split("\t") == ["orders_user@%", "orders_db"]
    assert _sim("shell", "--stack", platform.id, "redis", "PING").strip() == "PONG"


def test_one_request_is_followed_through_all_logs_by_its_trace(platform: DocumentedStack) -> None:
    """The gateway and the service that answered, and no line of another request."""
    given = json.loads(_sim("env", "--stack", platform.id, "--format", "json"))
    trace = "0af7651916cd43dd8448eb211c80319c"
    header = {"traceparent": f"00-{trace}-b7ad6b7169203331-01"}
    requests.get(f"{given['GATEWAY_URL']}/api/products?limit=1", headers=header, timeout=DEADLINE_S)

    def whole(lines: list[str]) -> bool:
        return {line.split()[0] for line in lines} >= {"api-gateway", "products-service"}

    # A request is logged after it was answered.
    lines = poll(
        lambda: _sim("logs", "--stack", platform.id, "--trace", trace).splitlines(),
        platform.clock,
        deadline_s=DEADLINE_S,
        satisfied=whole,
    )
    assert whole(lines), lines
    assert all(trace in line for line in lines)
