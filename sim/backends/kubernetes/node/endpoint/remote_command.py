"""``kubectl exec``, ``cp`` and ``attach``: connects a client's streams to a process in a container.

Source: Kubernetes, apimachinery/pkg/util/remotecommand/constants.go (v4.channel.k8s.io).
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from typing import Any

from sim.backends.kubernetes.node.endpoint.engine_streams import STDERR, EngineStreams, Pipe, output_of
from sim.backends.kubernetes.node.endpoint.exchange import Exchange, HttpError
from sim.backends.kubernetes.node.endpoint.spdy import Connection, Stream, upgrade
from sim.backends.kubernetes.node.endpoint.tasks import beside, first_of
from sim.backends.kubernetes.resources import Object

_PROTOCOL = "v4.channel.k8s.io"
_CLOSE_DEADLINE_S = 300.0
_Streams = Mapping[str, Stream]
_Run = Callable[[_Streams], Coroutine[Any, Any, int]]


async def execute(exchange: Exchange, engine: EngineStreams, container: str) -> None:
    tty = exchange.flag("tty")

    async def run(streams: _Streams) -> int:
        argv = exchange.query.get("command", [])
        command = await engine.create_command(container, argv, stdin="stdin" in streams, tty=tty)
        async with engine.start_command(command, tty=tty) as pipe:
            await _connect(streams, pipe, engine, f"/exec/{command}/resize", raw=tty)
        return await engine.exit_code(command)

    await _serve(exchange, run)


async def attach(exchange: Exchange, engine: EngineStreams, container: str) -> None:
    async def run(streams: _Streams) -> int:
        query = {"stream": True, "stdin": "stdin" in streams, "stdout": True, "stderr": True}
        raw = await engine.has_terminal(container)
        async with engine.open("POST", f"/containers/{container}/attach", query) as pipe:
            await _connect(streams, pipe, engine, f"/containers/{container}/resize", raw=raw)
        return 0

    await _serve(exchange, run)


async def _serve(exchange: Exchange, run: _Run) -> None:
    connection = upgrade(exchange, _PROTOCOL)
    await first_of(connection.receive(), _session(connection, _expected_streams(exchange), run))


def _expected_streams(exchange: Exchange) -> int:
    """One for the status, and one for each that was asked for. A terminal has one for its size instead of stderr."""
    return 1 + exchange.flag("input") + exchange.flag("output") + (exchange.flag("tty") or exchange.flag("error"))


async def _session(connection: Connection, expected: int, run: _Run) -> None:
    streams = {stream.kind: stream for stream in [await connection.accept() for _ in range(expected)]}
    try:
        status = _status_of(await run(streams))
    except HttpError as error:
        status = {"status": "Failure", "reason": "InternalError", "message": str(error)}
    await streams["error"].send(json.dumps(status).encode())
    for stream in streams.values():
        connection.close_stream(stream)
    # The client closes first: closing with unread input would reset the connection, and lose the last output.
    await asyncio.sleep(_CLOSE_DEADLINE_S)


def _status_of(exit_code: int) -> Object:
    if exit_code == 0:
        return {"status": "Success"}
    return {
        "status": "Failure",
        "reason": "NonZeroExitCode",
        "message": f"command terminated with non-zero exit code: {exit_code}",
        "details": {"causes": [{"reason": "ExitCode", "message": str(exit_code)}]},
    }


async def _connect(streams: _Streams, pipe: Pipe, engine: EngineStreams, resize_path: str, *, raw: bool) -> None:
    """Until the process has closed its output."""
    inputs = [copy_input(streams["stdin"], pipe[1])] if "stdin" in streams else []
    if "resize" in streams:
        inputs.append(_resize(streams["resize"], engine, resize_path))
    async with beside(*inputs):
        async for kind, chunk in output_of(pipe[0], raw=raw):
            if target := streams.get("stderr" if kind == STDERR else "stdout"):
                await target.send(chunk)


async def copy_input(stream: Stream, writer: asyncio.StreamWriter) -> None:
    """Also its end. What the other side does not take any more is dropped."""
    try:
        async for chunk in stream.chunks():
            writer.write(chunk)
            await writer.drain()
        writer.write_eof()
    finally:
        stream.discard_input()


async def _resize(stream: Stream, engine: EngineStreams, path: str) -> None:
    rest = b""
    async for chunk in stream.chunks():
        *lines, rest = (rest + chunk).split(b"\n")
        for size in map(json.loads, lines):
            with suppress(HttpError):  # the process may have ended
                await engine.call("POST", path, {"h": size["Height"], "w": size["Width"]})
