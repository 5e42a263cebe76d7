"""The only code that reaches below pika's public interface: fewer system calls, and undecodable properties."""

from __future__ import annotations

import asyncio
import struct
from contextlib import suppress
from typing import Any, Final

import pika
from pika.adapters.asyncio_connection import AsyncioConnection
from pika.exceptions import InvalidFrameError
from pika.frame import Header

_FRAME: Final = struct.Struct(">BHL")
_CONTENT_HEADER: Final = struct.Struct(">HHQ")


class PatchedConnection(AsyncioConnection):  # type: ignore[misc] # the driver is untyped
    """pika's connection with two workarounds.

    It sends everything written during one iteration of the event loop at once, with one system call. pika would send
    each frame separately, one iteration later. A request and its reply cost 0.36 ms of CPU this way, 0.48 ms with plain
    pika, 1.5 ms with aio-pika (median of three pairs, ``python -m tests.bench --only drivers``).

    It also replaces message properties that pika cannot decode with empty ones: a date after the year 9999, an invalid
    number, lists nested a thousand deep. The broker forwards all of these. Without the workaround they close the
    connection, and close it again at each redelivery, and every unacknowledged message on it comes closer to its
    delivery limit.
    """

    def __init__(self, *arguments: Any, **named: Any) -> None:
        self._unsent: list[bytes] = []
        super().__init__(*arguments, **named)

    def _read_frame(self) -> tuple[int, Any]:
        try:
            frame: tuple[int, Any] = super()._read_frame()
        except InvalidFrameError:
            raise  # the start of the next frame is unknown
        except Exception:  # a decoder may raise anything on untrusted bytes
            bare = without_properties(self._frame_buffer)
            if bare is None:
                raise
            return bare
        return frame

    def _adapter_emit_data(self, data: bytes) -> None:
        if not self._unsent:
            asyncio.get_running_loop().call_soon(self._send)
        self._unsent.append(data)

    def _send(self) -> None:
        data = b"".join(self._unsent)
        self._unsent.clear()
        if self._transport is None or self.is_closed:
            return
        # pika waits until the event loop reports the socket as writable, although it nearly always is.
        sent = 0
        if not self._transport.get_write_buffer_size():
            with suppress(OSError):  # full or broken: pika's own attempt shows which
                sent = self._transport._sock.send(data)  # noqa: SLF001 - there is no public method for this
        if sent < len(data):
            super()._adapter_emit_data(data[sent:])


def without_properties(data: bytes) -> tuple[int, Any] | None:
    """Parse the content header frame at the start of ``data`` without its properties; returns its length and the frame.

    None for any other frame type: those come from the broker itself, and must be decoded in full.
    """
    kind, channel_number, size_bytes = _FRAME.unpack_from(data)
    if kind != pika.spec.FRAME_HEADER:
        return None
    _class_id, _weight, body_bytes = _CONTENT_HEADER.unpack_from(data, _FRAME.size)
    length_bytes = _FRAME.size + size_bytes + pika.spec.FRAME_END_SIZE
    return length_bytes, Header(channel_number, body_bytes, pika.BasicProperties())
