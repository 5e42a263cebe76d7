"""A shop that keeps its orders in S3 and confirms them by mail. With Kafka, a worker takes them from a topic.

``DEFECT``: ``answers-early`` has the web server upload an order after its answer, and only once. ``probes-mail`` has
its liveness probe ask the mail server. The roles ``s3``, ``kafka`` and ``mail`` try one server, and end.
"""

import json
import os
import signal
import smtplib
import ssl
import sys
import threading
import uuid
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

SETTINGS = os.environ


@cache
def s3():
    import boto3  # noqa: PLC0415 - it takes a second
    from botocore.config import Config  # noqa: PLC0415

    style = {"addressing_style": SETTINGS.get("STYLE", "auto")}
    config = Config(connect_timeout=2, read_timeout=3, retries={"total_max_attempts": 1}, s3=style)
    return boto3.client("s3", SETTINGS.get("AWS_REGION"), endpoint_url=SETTINGS.get("S3_ENDPOINT"), config=config)


def kafka_settings():
    names = ("bootstrap.servers", "security.protocol", "sasl.mechanism", "sasl.username", "sasl.password")
    variables = {name: "KAFKA_" + name.upper().replace(".", "_") for name in names}
    return {name: SETTINGS[variable] for name, variable in variables.items() if variable in SETTINGS}


@cache
def producer():
    from confluent_kafka import Producer  # noqa: PLC0415

    # A request cannot wait long. A Job can, and librdkafka alone takes 2 s for a new topic.
    timeout_ms = 5000 if sys.argv[1] == "web" else 60000
    writing = {"acks": "all", "message.timeout.ms": timeout_ms, "reconnect.backoff.max.ms": 500}
    return Producer(kafka_settings() | writing)


def consumer(group):
    from confluent_kafka import Consumer  # noqa: PLC0415

    reading = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    subscribed = Consumer(kafka_settings() | reading | {"session.timeout.ms": 10000, "reconnect.backoff.max.ms": 500})
    subscribed.subscribe([SETTINGS["KAFKA_TOPIC"]])
    return subscribed


def publish(topic, note):
    errors, is_done = [], threading.Event()
    producer().produce(topic, note.encode(), on_delivery=lambda error, _: (errors.append(error), is_done.set()))
    while not is_done.is_set():
        producer().poll(0.02)
    if errors[0]:
        raise OSError(errors[0])


def store(note):
    s3().put_object(Bucket=SETTINGS["S3_BUCKET"], Key=f"orders/{note}", Body=note.encode())


def mail_server():
    host, port, context = SETTINGS["SMTP_HOST"], int(SETTINGS["SMTP_PORT"]), ssl.create_default_context()
    server = (
        smtplib.SMTP_SSL(host, port, timeout=3, context=context) if port == 465 else smtplib.SMTP(host, port, timeout=3)
    )
    if port == 587:
        server.starttls(context=context)
    if "SMTP_USER" in SETTINGS:
        server.login(SETTINGS["SMTP_USER"], SETTINGS["SMTP_PASSWORD"])
    return server


def send_mail():
    with mail_server() as server:
        server.sendmail("shop@example.com", ["customer@example.com"], "Subject: Your order\r\n\r\nThank you.")


class Web(BaseHTTPRequestHandler):
    def do_GET(self):
        probes_mail = self.path == "/live" and SETTINGS.get("DEFECT") == "probes-mail"
        self.answer(lambda: mail_server().quit() if probes_mail else None)

    def do_POST(self):
        note = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["note"]
        if "KAFKA_TOPIC" in SETTINGS:
            self.answer(lambda: publish(SETTINGS["KAFKA_TOPIC"], note))
        elif SETTINGS.get("DEFECT") == "answers-early":
            self.answer(threading.Timer(0.5, store, [note]).start)
        else:
            self.answer(lambda: store(note))
        if "SMTP_HOST" in SETTINGS and uuid.uuid4().int % 20 == 0:
            threading.Thread(target=send_mail).start()

    def answer(self, work):
        try:
            work()
        except Exception as error:  # noqa: BLE001 - of any driver
            print("error:", error, flush=True)  # noqa: T201 - its log
            self.send_response(503)
        else:
            self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


def serve():
    if "S3_BUCKET" in SETTINGS:
        s3()
    ThreadingHTTPServer(("", 8080), Web).serve_forever()


def work():
    orders = consumer("billing")
    while True:
        if (record := orders.poll(1)) and not record.error():
            while not is_stored(record.value().decode()):
                threading.Event().wait(0.2)
            orders.commit(record)


def is_stored(note):
    try:
        store(note)
    except Exception:  # noqa: BLE001 - of the driver
        return False
    return True


def try_s3():
    """Large enough for many TLS records, and encrypted as companies demand."""
    place, body = {"Bucket": SETTINGS["S3_BUCKET"], "Key": uuid.uuid4().hex}, os.urandom(3_000_000)
    s3().put_object(**place, Body=body, ServerSideEncryption="AES256")
    assert s3().get_object(**place)["Body"].read() == body


def try_kafka():
    """The topic of its variable is there before anybody writes to it, and another is created on use."""
    reader, note = consumer(uuid.uuid4().hex), uuid.uuid4().hex
    assert SETTINGS["KAFKA_TOPIC"] in reader.list_topics(timeout=20).topics
    publish(uuid.uuid4().hex, note)
    publish(SETTINGS["KAFKA_TOPIC"], note)
    while reader.poll(30).value() != note.encode():
        pass


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    {"web": serve, "worker": work, "s3": try_s3, "kafka": try_kafka, "mail": send_mail}[sys.argv[1]]()
