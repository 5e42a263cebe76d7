"""The shop's worker: takes each order from RabbitMQ, books a parcel for it, and stores the shipment in MySQL."""

import json
import logging
import os
import signal
import time

import pika
import pymysql

TIMEOUT_S = 2
BOOKING_S = 0.2
AUTO_ACK = os.environ.get("AUTO_ACK") == "true"

log = logging.getLogger("shipping")


def store_shipment(message_id: str, item: str) -> None:
    """The message's id is the key, so a redelivered order is not shipped twice."""
    database = pymysql.connect(
        host=os.environ["DB_HOST"],
        user=os.environ["DB_USER"],
        password=os.environ["DB_PASSWORD"],
        database=os.environ["DB_NAME"],
        connect_timeout=TIMEOUT_S,
        read_timeout=TIMEOUT_S,
        autocommit=True,
    )
    with database, database.cursor() as cursor:
        cursor.execute("INSERT IGNORE INTO shipments (message_id, item) VALUES (%s, %s)", [message_id, item])


def ship(message_id: str, order: dict) -> None:
    time.sleep(BOOKING_S)  # a real shop would call its carrier here
    while True:
        try:
            return store_shipment(message_id, order["item"])
        except pymysql.OperationalError as error:
            log.warning("%r", error)
            time.sleep(1)


def consume() -> None:
    login = pika.PlainCredentials(os.environ["RABBITMQ_USER"], os.environ["RABBITMQ_PASSWORD"])
    broker = pika.ConnectionParameters(os.environ["RABBITMQ_HOST"], credentials=login, heartbeat=5)
    with pika.BlockingConnection(broker) as connection:
        channel = connection.channel()
        channel.queue_declare("orders", durable=True)
        for delivery, properties, body in channel.consume("orders", auto_ack=AUTO_ACK):
            ship(properties.message_id, json.loads(body))
            if not AUTO_ACK:
                channel.basic_ack(delivery.delivery_tag)


if __name__ == "__main__":
    # Not sys.exit(): an error from closing the connection would replace it, and the loop would go on.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    while True:
        try:
            consume()
        except (pika.exceptions.AMQPError, OSError) as error:
            log.warning("%r", error)
            time.sleep(1)
