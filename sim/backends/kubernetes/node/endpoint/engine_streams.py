"""Calls the engine on its Unix socket with asyncio, so that a followed log or an open shell needs no thread."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from sim.backends.kubernetes.node.endpoint.exchange import HttpError

STDOUT, STDERR = 1, 2
CHUNK_BYTES = 32_768
_POLL_S = 0.05
Pipe = tuple[asyncio.StreamReader, asyncio.StreamWriter]


@dataclass(frozen=True, slots=True)
class EngineStreams:
    """Raises HttpError with the engine's own words."""

    socket: Path
    api_version: str

    async def call(self, method: str, path: str, query: Mapping[str, Any] | None = None, body: Any = None) -> Any:
        async with self.open(method, path, query, body) as (reader, _):
            return json.loads(await reader.read() or "null")

    @asynccontextmanager
    async def open(
        self, method: str, path: str, query: Mapping[str, Any] | None = None, body: Any = None
    ) -> AsyncIterator[Pipe]:
        """The connection, after the answer's head. With HTTP/1.0, what follows has no chunks and ends with it."""
        content = b"" if body is None else json.dumps(body).encode()
        head = (
            f"{method} /v{self.api_version}{path}?{urlencode(query or {})} HTTP/1.0\r\n"
            f"Host: engine\r\nContent-Type: application/json\r\nContent-Length: {len(content)}\r\n\r\n"
        )
        reader, writer = await asyncio.open_unix_connection(self.socket)
        try:
            writer.write(head.encode() + content)
            status = HTTPStatus(int((await reader.readuntil(b"\r\n\r\n")).split()[1]))
            if status >= HTTPStatus.BAD_REQUEST:
                raise HttpError(HTTPStatus.BAD_REQUEST, _message_of(await reader.read()))
            yield reader, writer
        finally:
            writer.transport.abort()

    async def create_command(self, container: str, command: Sequence[str], *, stdin: bool, tty: bool) -> str:
        options = {"Cmd": list(command), "AttachStdin": stdin, "AttachStdout": True, "AttachStderr": True, "Tty": tty}
        return str((await self.call("POST", f"/containers/{container}/exec", body=options))["Id"])

    def start_command(self, command_id: str, *, tty: bool) -> AbstractAsyncContextManager[Pipe]:
        return self.open("POST", f"/exec/{command_id}/start", body={"Tty": tty})

    async def exit_code(self, command_id: str) -> int:
        """Waits for the command's end, which may come long after the end of its output."""
        while (code := (await self.call("GET", f"/exec/{command_id}/json"))["ExitCode"]) is None:  # noqa: ASYNC110 - the engine offers no wait
            await asyncio.sleep(_POLL_S)
        return int(code)

    async def has_terminal(self, container: str) -> bool:
        return bool((await self.call("GET", f"/containers/{container}/json"))["Config"]["Tty"])


async def output_of(reader: asyncio.StreamReader, *, raw: bool) -> AsyncIterator[tuple[int, bytes]]:
    """STDOUT or STDERR, and a chunk. A terminal's output is ``raw``: it has no frames that tell the two apart."""
    # The engine resets the connection when a command ends without having read all its input.
    with suppress(asyncio.IncompleteReadError, ConnectionError):
        while raw and (chunk := await reader.read(CHUNK_BYTES)):
            yield STDOUT, chunk
        while not raw:
            head = await reader.readexactly(8)
            yield head[0], await reader.readexactly(int.from_bytes(head[4:]))


def _message_of(body: bytes) -> str:
    with suppress(ValueError, KeyError, TypeError):
        return str(json.loads(body)["message"])
    return body.decode(errors="replace")[:500]
