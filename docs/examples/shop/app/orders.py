"""The shop's API: stores orders in MySQL, caches the latest in Redis, and announces each on RabbitMQ."""

import json
import os
import uuid
from contextlib import suppress

import pika
import pymysql
import redis
from flask import Flask, Response, abort, request

TIMEOUT_S = 2
CACHED_S = 2

app = Flask(__name__)
cache = redis.Redis(
    os.environ["REDIS_HOST"],
    password=os.environ["REDIS_PASSWORD"],
    socket_connect_timeout=0.5,
    socket_timeout=0.5,
    retry=None,
)


def database() -> pymysql.Connection:
    return pymysql.connect(
        host=os.environ["DB_HOST"],
        user=os.environ["DB_USER"],
        password=os.environ["DB_PASSWORD"],
        database=os.environ["DB_NAME"],
        connect_timeout=TIMEOUT_S,
        read_timeout=TIMEOUT_S,
        cursorclass=pymysql.cursors.DictCursor,
    )


def publish(order: dict) -> None:
    """Returns once the broker has confirmed the message."""
    login = pika.PlainCredentials(os.environ["RABBITMQ_USER"], os.environ["RABBITMQ_PASSWORD"])
    broker = pika.ConnectionParameters(os.environ["RABBITMQ_HOST"], credentials=login, socket_timeout=TIMEOUT_S)
    properties = pika.BasicProperties(delivery_mode=2, message_id=str(uuid.uuid4()))
    with pika.BlockingConnection(broker) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.queue_declare("orders", durable=True)
        channel.basic_publish("", "orders", json.dumps(order), properties)


@app.post("/orders")
def place_order() -> tuple[dict, int]:
    item = request.form.get("item", "")
    if not 0 < len(item) <= 100:
        abort(400, "item must have 1 to 100 characters")
    with database() as connection, connection.cursor() as cursor:
        cursor.execute("INSERT INTO orders (item) VALUES (%s)", [item])
        order = {"id": cursor.lastrowid, "item": item}
        publish(order)  # before the commit, so that no order is stored without its message
        connection.commit()
    return order, 201


@app.get("/orders")
def latest_orders() -> Response:
    """Works without the cache, too."""
    with suppress(redis.RedisError):
        if cached := cache.get("orders"):
            return Response(cached, mimetype="application/json")
    with database() as connection, connection.cursor() as cursor:
        cursor.execute("SELECT id, item FROM orders ORDER BY id DESC LIMIT 20")
        orders = json.dumps(cursor.fetchall())
    with suppress(redis.RedisError):
        cache.set("orders", orders, ex=CACHED_S)
    return Response(orders, mimetype="application/json")


@app.get("/ready")
def ready() -> str:
    return "ready"


@app.get("/health")
def health() -> str:
    cache.ping()
    return "healthy"


@app.errorhandler(pika.exceptions.AMQPError)
@app.errorhandler(pymysql.OperationalError)
@app.errorhandler(redis.RedisError)
def unavailable(error: Exception) -> tuple[str, int]:
    app.logger.error("%r", error)
    return "try again later", 503
