"""A connection that one thread reads while others write to it or close it."""

from __future__ import annotations

import select
import socket
import ssl
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

_Result = TypeVar("_Result")


class DuplexSocket:
    """Takes over a socket, with TLS or without, and has those of its methods that a WebSocket uses.

    OpenSSL keeps one state for both directions. When a write overlaps a read, the read can report the end of a
    connection that is open. So the calls take turns and never block, and a thread waits outside its turn.
    """

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self._timeout_s = connection.gettimeout()
        self._turn = threading.Lock()
        self._waiting_threads = 0
        self._is_closed = False
        connection.settimeout(0)

    def gettimeout(self) -> float | None:
        return self._timeout_s

    def settimeout(self, timeout_s: float | None) -> None:
        self._timeout_s = timeout_s

    def recv(self, most_bytes: int) -> bytes:
        """Empty once either side has closed."""
        return self._when_ready(lambda: self._connection.recv(most_bytes), select.POLLIN) or b""

    def send(self, data: bytes) -> int:
        sent_bytes = self._when_ready(lambda: self._connection.send(data), select.POLLOUT)
        if sent_bytes is None:
            raise BrokenPipeError("the connection is closed")
        return sent_bytes

    def close(self) -> None:
        with self._turn:
            self._is_closed = True
            with suppress(OSError):  # it wakes the threads that wait
                self._connection.shutdown(socket.SHUT_RDWR)
            self._free_descriptor_if_unused()

    def _when_ready(self, call: Callable[[], _Result], direction: int) -> _Result | None:
        """None once this side has closed. Raises TimeoutError."""
        timeout_s = self._timeout_s
        ends_s = None if timeout_s is None else time.monotonic() + timeout_s
        while True:
            with self._turn:
                if self._is_closed:
                    return None
                try:
                    return call()
                except ssl.SSLWantReadError:
                    event = select.POLLIN
                except ssl.SSLWantWriteError:
                    event = select.POLLOUT
                except BlockingIOError:
                    event = direction
                self._waiting_threads += 1
            try:
                self._wait_for(event, ends_s)
            finally:
                with self._turn:
                    self._waiting_threads -= 1
                    self._free_descriptor_if_unused()

    def _wait_for(self, event: int, ends_s: float | None) -> None:
        events = select.poll()
        events.register(self._connection, event)
        left_ms = None if ends_s is None else max(ends_s - time.monotonic(), 0.0) * 1000
        if not events.poll(left_ms):
            raise TimeoutError("timed out")

    def _free_descriptor_if_unused(self) -> None:
        """The kernel reuses a freed descriptor, so a thread that is about to poll could poll another connection."""
        if self._is_closed and not self._waiting_threads:
            self._connection.close()
