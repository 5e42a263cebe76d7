"""Opens sim's connections from inside the cluster. It listens on its pod's loopback, which only a port-forward reaches.

Given a token, it listens on its pod's address too, and each connection must first send that as a line.

A connection begins with the line ``join ADDRESS PORT``, and is then joined with one to there. Or it has any number of
lines ``try ADDRESS PORT``, each answered by a line with the reason why no connection could be opened.

Or it is the line ``get`` and a line of JSON with HTTP clients. They send their GET requests from here, until each has
sent its count or the connection ends. Their answers come back several times a second, as lines of JSON.

Or it is the line ``send`` and any number of lines of JSON, each a whole HTTP request. Each is sent once, on a new
connection, and its answer comes back as a line of JSON.
"""

from __future__ import annotations

import base64
import hmac
import http.client
import json
import queue
import socket
import struct
import sys
import threading
import time
from contextlib import closing, suppress
from typing import Any

_JOIN_S, _TRY_S = 5.0, 1.0
_CHUNK_BYTES = 1 << 16
_RESET_ON_CLOSE = struct.pack("ii", 1, 0)
_CONNECT_S = 3.0
_KEPT_S = 15.0
"""As a pool renews its connections: one that never ends would keep a server from shutting down."""
_MOST_CHUNKS = 16
_REPORT_S = 0.2


def pass_on(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(_CHUNK_BYTES):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def _refusal(address: str, port: int) -> str:
    try:
        with socket.create_connection((address, port), _TRY_S) as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
    except OSError as error:
        return error.strerror or str(error)
    return ""


class _Client:
    """One request at a time, so a slow server gets fewer of them. It follows no redirect."""

    def __init__(self, plan: dict[str, Any]) -> None:
        self._plan = plan
        self._connection = http.client.HTTPConnection(plan["address"], plan["port"], timeout=_CONNECT_S)
        self._opened_s = 0.0

    def run(self, number: int, answers: queue.SimpleQueue[dict[str, Any]], stop: threading.Event) -> None:
        plan, pause_s = self._plan, self._plan["after_s"]
        with closing(self._connection):
            for turn in range(plan["count"]):
                if stop.wait(pause_s):
                    return
                index, sent_s = turn % len(plan["requests"]), time.monotonic()
                answer = self._get(*plan["requests"][index])
                latency_s = time.monotonic() - sent_s
                answers.put({"client": number, "request": index, "sent_s": sent_s, "latency_s": latency_s, **answer})
                pause_s = max(0.0, plan["every_s"] - latency_s)

    def _get(self, host: str, path: str) -> dict[str, Any]:
        connection, status = self._connection, 0
        if time.monotonic() - self._opened_s > _KEPT_S:
            connection.close()
        reused, failure = connection.sock is not None, ""
        headers = {"Host": host, "User-Agent": "sim-verify", "Accept": "*/*"}
        if host in self._plan["https_hosts"]:
            headers["X-Forwarded-Proto"] = "https"
        headers["Connection"] = "keep-alive" if self._plan["keeps_alive"] else "close"
        try:
            if not reused:
                self._opened_s = time.monotonic()
                connection.connect()
            ends_s = time.monotonic() + self._plan["timeout_s"]
            connection.sock.settimeout(self._plan["timeout_s"])
            connection.request("GET", path, headers=headers)
            with connection.getresponse() as response:
                status = response.status
                if not _read_whole(response, ends_s) or not self._plan["keeps_alive"]:
                    connection.close()
        except (OSError, ValueError, http.client.HTTPException) as error:
            connection.close()
            failure = _failure(error)
        if reused and failure == "cut" and not status:  # a server may close an idle connection at any time
            return {**self._get(host, path), "retried": True}
        return {"status": status, "failure": failure, "kept_alive": reused, "retried": False}


def _read_whole(response: http.client.HTTPResponse, ends_s: float) -> bool:
    """False for a body that is too long to be worth reading."""
    for _ in range(_MOST_CHUNKS):
        if not response.read1(_CHUNK_BYTES):
            if response.length:
                raise http.client.IncompleteRead(b"")
            return True
        if time.monotonic() > ends_s:
            raise TimeoutError
    return False


def _failure(error: Exception) -> str:
    if isinstance(error, (socket.timeout, TimeoutError)):  # two classes before Python 3.10
        return "timeout"
    if isinstance(error, ConnectionRefusedError):
        return "refused"
    if isinstance(error, (ConnectionError, http.client.IncompleteRead)):
        return "cut"
    return "unreachable" if isinstance(error, OSError) else "not HTTP"


def _request(client: socket.socket, plans: list[dict[str, Any]]) -> None:
    answers: queue.SimpleQueue[dict[str, Any]] = queue.SimpleQueue()
    stop = threading.Event()
    threads = [
        threading.Thread(target=_Client(plan).run, args=(number, answers, stop), daemon=True)
        for number, plan in enumerate(plans)
    ]
    try:
        for thread in threads:
            thread.start()
        while threads:
            threads[0].join(_REPORT_S)
            threads = [thread for thread in threads if thread.is_alive()]
            found = [answers.get() for _ in range(answers.qsize())]
            report = {"now_s": time.monotonic(), "answers": found, "done": not threads}
            client.sendall(json.dumps(report).encode() + b"\n")
    finally:
        stop.set()


def connection_to(address: str, port: int) -> http.client.HTTPConnection:
    return http.client.HTTPConnection(address, port, timeout=_CONNECT_S)


def exchange(connection: http.client.HTTPConnection, request: dict[str, Any]) -> dict[str, Any]:
    """Sends the request once, and returns the answer."""
    answer: dict[str, Any] = {"status": 0, "headers": [], "body": b"", "failure": "", "was_sent": False}
    try:
        if connection.sock is None:
            connection.connect()
        connection.sock.settimeout(request["timeout_s"])
        ends_s = time.monotonic() + request["timeout_s"]
        answer["was_sent"] = True
        connection.request(request["method"], request["target"], request["body"] or None, request["headers"])
        with connection.getresponse() as response:
            answer.update(status=response.status, headers=response.getheaders())
            answer["body"] = _body_of(response, ends_s, request["max_bytes"])
    except _TooLongError:
        answer["failure"] = "too long"
    except (OSError, ValueError, http.client.HTTPException) as error:
        answer["failure"] = _failure(error)
    return answer


def _send_once(request: dict[str, Any]) -> dict[str, Any]:
    with closing(connection_to(request["address"], request["port"])) as connection:
        answer = exchange(connection, {**request, "body": base64.b64decode(request["body"])})
    return {**answer, "body": base64.b64encode(answer["body"]).decode()}


class _TooLongError(Exception):
    pass


def _body_of(response: http.client.HTTPResponse, ends_s: float, max_bytes: int) -> bytes:
    body = bytearray()
    while chunk := response.read1(_CHUNK_BYTES):
        body += chunk
        if len(body) > max_bytes:
            raise _TooLongError
        if time.monotonic() > ends_s:
            raise TimeoutError
    if response.length:
        raise http.client.IncompleteRead(b"")
    return bytes(body)


def _send_each(client: socket.socket) -> None:
    with client.makefile("rb") as requests:
        for request in map(json.loads, requests):
            client.sendall(json.dumps(_send_once(request)).encode() + b"\n")


def _serve(client: socket.socket, token: bytes = b"") -> None:
    with client, client.makefile("rb", buffering=0) as lines, suppress(OSError, ValueError):
        if token and not hmac.compare_digest(lines.readline(len(token) + 1), token + b"\n"):
            return
        for line in lines:
            if line == b"get\n":
                _request(client, json.loads(lines.readline()))
                return
            if line == b"send\n":
                _send_each(client)
                return
            verb, address, port = line.decode().split()
            if verb == "join":
                with socket.create_connection((address, int(port)), _JOIN_S) as server:
                    server.settimeout(None)
                    threading.Thread(target=pass_on, args=(client, server), daemon=True).start()
                    pass_on(server, client)
                return
            client.sendall(f"{_refusal(address, int(port))}\n".encode())


if __name__ == "__main__":
    _token = "".join(sys.argv[2:]).encode()
    _listener = socket.create_server(("" if _token else "127.0.0.1", int(sys.argv[1])), backlog=1024)
    _listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # its connections inherit that
    while True:
        threading.Thread(target=_serve, args=(_listener.accept()[0], _token), daemon=True).start()
