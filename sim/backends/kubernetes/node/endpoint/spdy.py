"""The server's side of SPDY/3.1, on which the API server sends exec, attach and port-forward to a kubelet.

kubectl speaks WebSocket, and the API server translates. Kubernetes' SPDY has no flow control, and only the client
opens streams.
"""

from __future__ import annotations

import asyncio
import struct
from collections.abc import AsyncIterator, Mapping
from contextlib import suppress
from http import HTTPStatus

from sim.backends.kubernetes.node.endpoint.exchange import Exchange, HttpError
from sim.backends.kubernetes.node.endpoint.spdy_headers import HeaderCodec

_CONTROL = 0x8003_0000
"""The first word of a control frame of version 3, without its type. That of a data frame is its stream's id."""
SYN_STREAM, SYN_REPLY, RST_STREAM, PING, HEADERS = (_CONTROL | kind for kind in (1, 2, 3, 6, 8))
FIN = 1
_SYN_FIELDS_BYTES = 10
_QUEUED_FRAMES = 64
_PROTOCOL_HEADER = "X-Stream-Protocol-Version"


def frame(first_word: int, flags: int, payload: bytes) -> bytes:
    return struct.pack(">II", first_word, flags << 24 | len(payload)) + payload


async def read_frame(reader: asyncio.StreamReader) -> tuple[int, int, bytes]:
    """First word, flags and payload. Raises EOFError at the end."""
    first_word, second_word = struct.unpack(">II", await reader.readexactly(8))
    return first_word, second_word >> 24, await reader.readexactly(second_word & 0xFF_FFFF)


class Stream:
    def __init__(self, stream_id: int, headers: Mapping[str, str], writer: asyncio.StreamWriter) -> None:
        self.id = stream_id
        self.headers = headers
        self.reset = asyncio.Event()
        """Set when the client has aborted the stream."""
        self._writer = writer
        self._incoming: asyncio.Queue[bytes] = asyncio.Queue(_QUEUED_FRAMES)
        self._discarding = False

    @property
    def kind(self) -> str:
        return self.headers.get("streamtype", "")

    async def chunks(self) -> AsyncIterator[bytes]:
        """Until the client has closed its direction."""
        while chunk := await self._incoming.get():
            yield chunk

    async def receive(self, chunk: bytes) -> None:
        """An empty chunk is the end. Waits while the queue is full, which slows the client down."""
        if not self._discarding:
            await self._incoming.put(chunk)

    async def send(self, chunk: bytes) -> None:
        self._writer.write(frame(self.id, 0, chunk))
        await self._writer.drain()

    def discard_input(self) -> None:
        """For a stream that nobody reads any more: its full queue would block all other streams."""
        self._discarding = True
        while not self._incoming.empty():
            self._incoming.get_nowait()

    def close(self) -> None:
        self.discard_input()
        if not self._writer.is_closing():
            self._writer.write(frame(self.id, FIN, b""))


class Connection:
    """``receive`` must run for as long as the streams are used."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self._codec = HeaderCodec()
        self._streams: dict[int, Stream] = {}
        self._opened: asyncio.Queue[Stream] = asyncio.Queue()

    async def accept(self) -> Stream:
        return await self._opened.get()

    def close_stream(self, stream: Stream) -> None:
        stream.close()
        self._streams.pop(stream.id, None)

    async def receive(self) -> None:
        """Returns when the client has closed the connection."""
        with suppress(EOFError, OSError):
            while True:
                await self._dispatch(*await read_frame(self._reader))

    async def _dispatch(self, first_word: int, flags: int, payload: bytes) -> None:
        if first_word == SYN_STREAM:
            opened = Stream(int.from_bytes(payload[:4]), self._codec.decode(payload[_SYN_FIELDS_BYTES:]), self._writer)
            self._streams[opened.id] = opened
            self._writer.write(frame(SYN_REPLY, 0, payload[:4] + self._codec.encode({})))
            self._opened.put_nowait(opened)
        elif first_word == HEADERS:
            self._codec.decode(payload[4:])  # later blocks may refer to this one
        elif first_word == PING:
            self._writer.write(frame(PING, 0, payload))
        elif first_word == RST_STREAM and (aborted := self._streams.get(int.from_bytes(payload[:4]))):
            aborted.reset.set()
            await aborted.receive(b"")
        elif stream := self._streams.get(first_word):
            if payload:
                await stream.receive(payload)
            if flags & FIN:
                await stream.receive(b"")


def upgrade(exchange: Exchange, protocol: str) -> Connection:
    """Switch to SPDY. Raises HttpError when the client asks for something else."""
    offered = {name.strip() for line in exchange.headers.get_all(_PROTOCOL_HEADER, []) for name in line.split(",")}
    if exchange.headers.get("Upgrade", "").upper() != "SPDY/3.1" or protocol not in offered:
        raise HttpError(
            HTTPStatus.BAD_REQUEST, f"sim's stand-in for the kubelet speaks only {protocol} over SPDY/3.1; use kubectl"
        )
    headers = {"Connection": "Upgrade", "Upgrade": "SPDY/3.1", _PROTOCOL_HEADER: protocol}
    exchange.begin(HTTPStatus.SWITCHING_PROTOCOLS, headers)
    return Connection(exchange.reader, exchange.writer)
