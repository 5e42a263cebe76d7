"""Carries many TCP connections over one stream. Both ends of the tunnel use it.

As a program it is the far end: it reads the stream from its input, and connects to ports of the engine's loopback.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import resource
import struct
import sys
from collections.abc import Callable
from contextlib import suppress
from enum import IntEnum
from typing import cast

_HEADER = struct.Struct("!IBI")
"""A connection's number, the kind of frame, and a value: for DATA, how many bytes follow."""
_WINDOW_BYTES = 1 << 19
"""What may be on its way for one connection, so that a server which hangs holds up no other."""
_READ_BYTES = 1 << 18
_OPEN_FILES = 16_384


class _Frame(IntEnum):
    OPEN = 1
    DATA = 2
    END = 3
    RESET = 4
    CREDIT = 5


class Multiplexer:
    """``send`` writes to the stream, and :meth:`feed` gets what has come from it."""

    def __init__(self, send: Callable[[bytes], object]) -> None:
        self.channels: dict[int, _Channel] = {}
        self._send = send
        self._numbers = itertools.count()
        self._unread = bytearray()
        self._connecting: set[asyncio.Task[None]] = set()

    def open(self, port: int) -> asyncio.Protocol:
        """Returns the protocol for a client's connection that is to lead to that port at the far end."""
        number = next(self._numbers) % 2**32
        self.channels[number] = _Channel(self, number)
        self.send(number, _Frame.OPEN, port)
        return self.channels[number]

    def send(self, number: int, frame: _Frame, value: int = 0, content: bytes = b"") -> None:
        self._send(_HEADER.pack(number, frame, value) + content)

    def feed(self, data: bytes) -> None:
        self._unread += data
        while len(self._unread) >= _HEADER.size:
            number, frame, value = _HEADER.unpack_from(self._unread)
            end = _HEADER.size + (value if frame == _Frame.DATA else 0)
            if len(self._unread) < end:
                return
            content = bytes(self._unread[_HEADER.size : end])
            del self._unread[:end]
            if frame == _Frame.OPEN:
                self.channels[number] = _Channel(self, number)
                task = asyncio.create_task(self.channels[number].connect(value))
                self._connecting.add(task)
                task.add_done_callback(self._connecting.discard)
            elif channel := self.channels.get(number):
                channel.receive(frame, value, content)

    def close(self) -> None:
        for channel in list(self.channels.values()):
            channel.receive(_Frame.RESET, 0, b"")


class _Channel(asyncio.Protocol):
    """One connection at one end. ``_early``: the frames that have come while it was connecting."""

    def __init__(self, multiplexer: Multiplexer, number: int) -> None:
        self._multiplexer, self._number = multiplexer, number
        self._transport: asyncio.Transport | None = None
        self._early: list[tuple[int, int, bytes]] = []
        self._credit_bytes, self._uncredited_bytes = _WINDOW_BYTES, 0
        self._is_congested = self._has_sent_end = self._has_got_end = False

    async def connect(self, port: int) -> None:
        try:
            await asyncio.get_running_loop().create_connection(lambda: self, "127.0.0.1", port)
        except OSError as error:
            self.connection_lost(error)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)
        while self._early:
            self.receive(*self._early.pop(0))

    def data_received(self, data: bytes) -> None:
        self._multiplexer.send(self._number, _Frame.DATA, len(data), data)
        self._credit_bytes -= len(data)
        if self._transport and self._credit_bytes <= 0:
            self._transport.pause_reading()

    def eof_received(self) -> bool:
        self._has_sent_end = True
        self._multiplexer.send(self._number, _Frame.END)
        return not self._has_got_end

    def connection_lost(self, _error: Exception | None) -> None:
        is_known = self._multiplexer.channels.pop(self._number, None)
        if is_known and not (self._has_sent_end and self._has_got_end):
            self._multiplexer.send(self._number, _Frame.RESET)

    def pause_writing(self) -> None:
        self._is_congested = True

    def resume_writing(self) -> None:
        self._is_congested = False
        self._give_credit()

    def receive(self, frame: int, value: int, content: bytes) -> None:
        if (transport := self._transport) is None:
            self._early.append((frame, value, content))
        elif frame == _Frame.DATA:
            transport.write(content)
            self._uncredited_bytes += value
            self._give_credit()
        elif frame == _Frame.CREDIT:
            self._credit_bytes += value
            if self._credit_bytes > 0 and not self._has_sent_end:
                transport.resume_reading()
        elif frame == _Frame.END and not self._has_sent_end:
            self._has_got_end = True
            with suppress(OSError):  # its reader learns of the reset
                transport.write_eof()
        else:
            self._multiplexer.channels.pop(self._number, None)
            transport.close()

    def _give_credit(self) -> None:
        if not self._is_congested and self._uncredited_bytes >= _WINDOW_BYTES // 4:
            self._multiplexer.send(self._number, _Frame.CREDIT, self._uncredited_bytes)
            self._uncredited_bytes = 0


def allow_many_connections() -> None:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    with suppress(ValueError):  # macOS has a lower limit than it says
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, _OPEN_FILES), most))


async def _serve() -> None:
    loop, reader = asyncio.get_running_loop(), asyncio.StreamReader(limit=_READ_BYTES)
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin.buffer)
    output, _ = await loop.connect_write_pipe(asyncio.Protocol, sys.stdout.buffer)
    multiplexer = Multiplexer(output.write)
    while data := await reader.read(_READ_BYTES):
        multiplexer.feed(data)
    os._exit(0)


if __name__ == "__main__":
    allow_many_connections()
    asyncio.run(_serve())
