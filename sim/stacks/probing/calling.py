"""Sends HTTPS requests from the network namespace in which it is run, and prints the result of each.

A program of its own, which needs nothing but Python: :mod:`sim.stacks.probing.calls` passes its text to the pod's
network.
"""

from __future__ import annotations

import json
import ssl
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException
from typing import Any

_KEPT_BYTES = 64


class _Connection(HTTPConnection):
    """Sends ``server_name`` as SNI and accepts any certificate, like the abusive client that it simulates."""

    def __init__(self, address: str, port: int, server_name: str) -> None:
        super().__init__(address, port)
        self._server_name = server_name

    def connect(self) -> None:
        super().connect()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        self.sock = context.wrap_socket(self.sock, server_hostname=self._server_name)


class Caller:
    """One client. It keeps its connection while it gets answers."""

    def __init__(self, address: str, port: int, host: str) -> None:
        self._host = host
        self._connection = _Connection(address, port, host)

    def call(self, series: Mapping[str, Any]) -> tuple[int, str]:
        """The status and the answer's beginning; status 0 and the reason where none came."""
        if series["afresh"]:
            self._connection.close()
        self._connection.timeout = series["timeout_s"]
        if self._connection.sock is not None:
            self._connection.sock.settimeout(series["timeout_s"])
        headers = {"Host": self._host, "Content-Type": "application/json", **series["headers"]}
        try:
            self._connection.request(series["method"], series["path"], series["body"] or None, headers)
            answer = self._connection.getresponse()
            return answer.status, answer.read()[:_KEPT_BYTES].decode("latin-1")
        except (HTTPException, OSError) as error:
            self._connection.close()
            return 0, f"{type(error).__name__}: {error}"


Answer = tuple[float, int, float, str]
"""(when it was sent, status, seconds, text)."""


def answers(caller: Caller, series: Mapping[str, Any]) -> Iterator[Answer]:
    """The result of each request of a :class:`sim.stacks.probing.calls.Series`."""
    began_s = time.monotonic()
    for number in range(series["times"]):
        sent_s = time.monotonic()
        status, text = caller.call(series)
        yield sent_s, status, time.monotonic() - sent_s, text
        if status in series["until"] or time.monotonic() - began_s > series["lasts_s"]:
            return
        if number + 1 < series["times"]:
            time.sleep(series["every_s"])


def crowd(target: Sequence[Any], series: Mapping[str, Any]) -> list[Answer]:
    """The same from several connections at once, in the order in which the requests were sent."""
    with ThreadPoolExecutor(series["at_once"]) as pool:
        callers = [Caller(*target) for _ in range(series["at_once"])]
        return sorted(answer for found in pool.map(lambda one: list(answers(one, series)), callers) for answer in found)


def main() -> None:
    asked = json.loads(sys.argv[1])
    began_s, caller = time.monotonic(), Caller(*asked["to"])
    found = [
        [
            (sent_s - began_s, status, took_s, text)
            for sent_s, status, took_s, text in (
                answers(caller, series) if series["at_once"] == 1 else crowd(asked["to"], series)
            )
        ]
        for series in asked["series"]
    ]
    sys.stdout.write(json.dumps(found))


if __name__ == "__main__":
    main()
