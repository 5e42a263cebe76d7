"""As much of HTTP/1.1 as the API server uses: requests without a body; plain, streamed and upgraded answers."""

from __future__ import annotations

import asyncio
import io
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from email.message import Message
from http import HTTPStatus
from http.client import parse_headers
from urllib.parse import parse_qs, unquote, urlsplit


class HttpError(Exception):
    """Is sent as the answer; kubectl shows the message."""

    def __init__(self, status: HTTPStatus, message: str) -> None:
        super().__init__(message)
        self.status = status


@dataclass(slots=True)
class Exchange:
    """One request, and the connection to answer it on. ``streaming``: the answer has begun, and ends the connection."""

    path: tuple[str, ...]
    query: Mapping[str, list[str]]
    headers: Message
    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter
    streaming: bool = False

    def parameter(self, name: str) -> str:
        return self.query.get(name, [""])[0]

    def flag(self, name: str) -> bool:
        return self.parameter(name) in {"1", "true"}

    async def answer(self, status: HTTPStatus, content_type: str, body: bytes) -> None:
        self.writer.write(_head(status, {"Content-Type": content_type, "Content-Length": str(len(body))}) + body)
        await self.writer.drain()

    async def stream(self, chunks: AsyncIterator[bytes]) -> None:
        self.begin(HTTPStatus.OK, {"Content-Type": "text/plain", "Transfer-Encoding": "chunked", "Connection": "close"})
        async for chunk in chunks:
            if chunk:  # an empty one would end the answer
                self.writer.write(b"%x\r\n%b\r\n" % (len(chunk), chunk))
                await self.writer.drain()
        self.writer.write(b"0\r\n\r\n")
        await self.writer.drain()

    def begin(self, status: HTTPStatus, headers: Mapping[str, str]) -> None:
        self.streaming = True
        self.writer.write(_head(status, headers))


async def read_request(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Exchange:
    """Raises EOFError when the client has closed the connection."""
    first, _, rest = (await reader.readuntil(b"\r\n\r\n")).partition(b"\r\n")
    target = urlsplit(first.decode().split(" ")[1])
    path = tuple(unquote(part) for part in target.path.split("/") if part)
    headers = parse_headers(io.BytesIO(rest))
    await reader.readexactly(int(headers.get("Content-Length", "0")))
    return Exchange(path, parse_qs(target.query, keep_blank_values=True), headers, reader, writer)


def _head(status: HTTPStatus, headers: Mapping[str, str]) -> bytes:
    lines = [f"HTTP/1.1 {status.value} {status.phrase}", *(f"{name}: {value}" for name, value in headers.items())]
    return "\r\n".join([*lines, "", ""]).encode()
