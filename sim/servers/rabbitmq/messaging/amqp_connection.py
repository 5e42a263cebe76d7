"""One AMQP 0-9-1 connection with one channel, driven step by step, with a deadline for every step.

pika's BlockingConnection waits for a confirm without a deadline, so this module drives pika's asynchronous connection
itself: I/O happens only while :meth:`AmqpConnection.pump` runs. That includes heartbeats: the broker closes a link
that is not pumped for more than two heartbeat intervals, and the next ``pump`` detects it.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pika
from pika import spec
from pika.adapters.select_connection import IOLoop, SelectConnection
from pika.exceptions import AMQPError

from sim.errors import Refused, Unreachable
from sim.servers.protocols.messaging_protocol import Tuning
from sim.servers.rabbitmq.messaging.amqp_errors import as_error, text_of

_CLOSE_TIMEOUT_S = 1.0


class AmqpConnection:
    """A connection with its channel.

    Methods raise Refused when the broker closed the channel with a code, Unreachable when the connection was lost or no
    answer came in time; after either, the link cannot be used any more.
    """

    def __init__(self, name: str, ioloop: IOLoop) -> None:
        self.name = name
        self.tuning: Tuning | None = None
        self.blocked: str | None = None
        self._ioloop = ioloop
        self._connection: Any = None
        self._channel: Any = None
        self._lost: BaseException | None = None
        self._channel_closed: BaseException | None = None

    @property
    def is_open(self) -> bool:
        return self._lost is None and self._channel_closed is None and self._connection is not None

    @property
    def server_version(self) -> str:
        return text_of((self._connection.server_properties or {}).get("version", ""))

    def connect(self, parameters: pika.ConnectionParameters, timeout_s: float) -> None:
        """Log in and open a channel; the connection is aborted when that fails."""
        self._ioloop.activate_poller()
        deadline_s = time.monotonic() + timeout_s
        opened: list[Any] = []

        def on_opened(connection: Any) -> None:
            connection.add_on_connection_blocked_callback(self._on_blocked)
            connection.add_on_connection_unblocked_callback(self._on_unblocked)
            opened.append(connection)

        self._connection = SelectConnection(
            parameters,
            on_open_callback=on_opened,
            on_open_error_callback=self._on_lost,
            on_close_callback=self._on_lost,
            custom_ioloop=self._ioloop,
        )
        self._connection.callbacks.add(0, spec.Connection.Tune, self._on_tune)
        try:
            self._wait(lambda: bool(opened), timeout_s, "AMQP handshake")
            self.open_channel(max(deadline_s - time.monotonic(), 0.1))
        except BaseException:
            self.abort()
            raise

    def pump(self, until: Callable[[], bool], timeout_s: float) -> bool:
        """Process I/O until ``until()`` is true; False after ``timeout_s``.

        Zero reads only what has already arrived.
        """
        deadline_s = time.monotonic() + timeout_s
        while not until():
            left_s = deadline_s - time.monotonic()
            if left_s < 0:
                return False
            # The timer bounds the poll, which otherwise blocks for as long as the socket is silent.
            timer = self._ioloop.call_later(max(left_s, 0.0), _nothing)
            self._ioloop.poll()
            self._ioloop.process_timeouts()
            self._ioloop.remove_timeout(timer)
            if timeout_s <= 0:
                return until()
        return True

    def open_channel(self, timeout_s: float) -> None:
        opened: list[Any] = []
        with self._map_driver_errors():
            self._channel = self._connection.channel(on_open_callback=opened.append)
        self._channel.add_on_close_callback(self._on_channel_closed)
        self._wait(lambda: bool(opened), timeout_s, "open a channel")

    def reopen_channel(self, timeout_s: float) -> None:
        """Open a new channel on the same connection after the broker closed the last one with an error."""
        self._channel_closed = None
        self.open_channel(timeout_s)

    def close(self) -> None:
        """Close the connection cleanly, so that the broker processes what was sent; abort it if no answer comes."""
        if self._connection is None:
            return
        if self.is_open and self._connection.is_open:
            self._connection.close()
            self.pump(lambda: self._lost is not None, _CLOSE_TIMEOUT_S)
        self.abort()

    def abort(self) -> None:
        """Drop the connection without closing it cleanly."""
        connection, self._connection = self._connection, None
        if connection is None:
            return
        if not connection.is_closed:
            connection._terminate_stream(AMQPError("given up"))  # noqa: SLF001 - pika has no public method to drop an unresponsive peer
            self.pump(lambda: connection.is_closed, _CLOSE_TIMEOUT_S)
        self._ioloop.deactivate_poller()
        self._ioloop.close()

    def refusal(self) -> tuple[str, str]:
        """(code, text) the broker closed this link with; the code is empty when it closed without one."""
        lost = self._channel_closed or self._lost
        if lost is None:
            return "", ""
        error = as_error(self.name, lost)
        return (error.code if isinstance(error, Refused) else ""), error.evidence

    @contextmanager
    def _map_driver_errors(self) -> Iterator[None]:
        """Wrap a write. A connection that is closing makes pika raise errors of its own: map them to ours."""
        self._require_open()
        try:
            yield
        except AMQPError as error:
            raise as_error(self.name, error) from error

    def _call(self, what: str, timeout_s: float, start: Callable[[Callable[[Any], None]], Any]) -> Any:
        answers: list[Any] = []
        with self._map_driver_errors():
            start(answers.append)
        self._wait(lambda: bool(answers), timeout_s, what)
        return answers[0]

    def _wait(self, until: Callable[[], bool], timeout_s: float, what: str) -> None:
        answered = self.pump(lambda: until() or not self.is_open, timeout_s)
        if until():
            return
        self._require_open()
        if not answered:
            raise Unreachable(
                f"{self.name} did not answer within {timeout_s:g} s: {what}.", evidence=self.blocked or ""
            )

    def _require_open(self) -> None:
        if self._channel_closed is not None:
            raise as_error(self.name, self._channel_closed)
        if self._lost is not None:
            raise as_error(self.name, self._lost)

    def _on_lost(self, _connection: Any, error: BaseException) -> None:
        self._lost = error

    def _on_tune(self, frame: Any) -> None:
        method = frame.method
        self.tuning = Tuning(method.heartbeat, method.frame_max, method.channel_max)

    def _on_blocked(self, _connection: Any, frame: Any) -> None:
        self.blocked = text_of(frame.method.reason) or "blocked"

    def _on_unblocked(self, _connection: Any, _frame: Any) -> None:
        self.blocked = None

    def _on_channel_closed(self, _channel: Any, error: BaseException) -> None:
        self._channel_closed = error


def _nothing() -> None:
    """Timer callback that does nothing: the timer only has to end a poll."""
