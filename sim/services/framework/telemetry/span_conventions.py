"""Names and attributes of spans, by OpenTelemetry's semantic conventions for HTTP, messaging, databases and S3.

They contain no private data: no bound SQL values, keys, bodies, or paths with ids.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Any, Final

from sim.services.framework.telemetry.spans import Description

_TARGET: Final = re.compile(r"\b(?:FROM|INTO|UPDATE|TABLE)\s+(?:IF NOT EXISTS\s+)?`?(\w+)", re.IGNORECASE)
_LONGEST_STATEMENT: Final = 1000
_STATEMENTS: Final = 512
"""How many statements' span names are cached; the services have fewer statements."""


def http_request(method: str, route: str, status: int) -> Description:
    """``route`` is the path's template, empty where no route matched; ``status`` 0 where nothing was answered."""
    attributes: dict[str, str | int] = {"http.request.method": method, "url.scheme": "http"}
    if route:
        attributes |= {"http.route": route, "url.path": route}
    if status:
        attributes["http.response.status_code"] = status
    return f"{method} {route}".rstrip(), attributes


def published(exchange: str, routing_key: str, properties: Any, address: str) -> Description:
    """``address`` is the broker node's ``host:port``, where it is known."""
    destination = _joined(exchange, routing_key)
    attributes = _message("publish", "send", destination, routing_key, str(properties.message_id))
    host, _, port = address.rpartition(":")
    if host:
        attributes |= {"server.address": host, "server.port": int(port)}
    return f"publish {destination}", attributes


def processed(exchange: str, routing_key: str, queue: str, message_id: str) -> Description:
    destination = _joined(exchange, routing_key, queue)
    return f"process {destination}", _message("process", "process", destination, routing_key, message_id)


def _joined(*places: str) -> str:
    """Exchange, routing key and queue, each name once."""
    return ":".join(dict.fromkeys(place for place in places if place)) or "amq.default"


def _message(name: str, kind: str, destination: str, routing_key: str, message_id: str) -> dict[str, str | int]:
    return {
        "messaging.system": "rabbitmq",
        "messaging.operation.name": name,
        "messaging.operation.type": kind,
        "messaging.destination.name": destination,
        "messaging.rabbitmq.destination.routing_key": routing_key,
        "messaging.message.id": message_id,
    }


def sql(statement: str, connection: Any) -> Description:
    """``statement`` has placeholders in place of its values."""
    operation, table, text = _statement(statement)
    attributes: dict[str, str | int] = {
        "db.system.name": "mysql",
        "db.namespace": str(connection.db),
        "db.operation.name": operation,
        "db.query.text": text,
        "server.address": connection.host,
        "server.port": connection.port,
    }
    if table:
        attributes["db.collection.name"] = table
    return f"{operation} {table}".rstrip(), attributes


def sql_connect(host: str, port: int, database: str) -> Description:
    attributes: dict[str, str | int] = {"db.system.name": "mysql", "db.namespace": database}
    return f"connect {host}", attributes | {"server.address": host, "server.port": port}


@lru_cache(maxsize=_STATEMENTS)
def _statement(statement: str) -> tuple[str, str, str]:
    """Operation, first table, and the text on one line."""
    text = " ".join(statement.split())
    table = _TARGET.search(text)
    return text.partition(" ")[0].upper(), table[1] if table else "", text[:_LONGEST_STATEMENT]


def redis_command(command: str, host: str, port: int) -> Description:
    return command, {
        "db.system.name": "redis",
        "db.operation.name": command,
        "server.address": host,
        "server.port": port,
    }


def s3_call(method: str, bucket: str, host: str) -> Description:
    return f"S3.{method}", {
        "rpc.system": "aws-api",
        "rpc.service": "S3",
        "rpc.method": method,
        "aws.s3.bucket": bucket,
        "server.address": host,
    }
