"""``kubectl logs``: the engine's log of a container."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator
from datetime import datetime

from sim.backends.kubernetes.node.endpoint.engine_streams import EngineStreams, output_of
from sim.backends.kubernetes.node.endpoint.exchange import Exchange
from sim.backends.kubernetes.node.endpoint.tasks import first_of


async def send_log(exchange: Exchange, engine: EngineStreams, container: str) -> None:
    """The API server has validated the parameters."""
    query = {
        "stdout": True,
        "stderr": True,
        "follow": exchange.flag("follow"),
        "timestamps": exchange.flag("timestamps"),
        "tail": exchange.parameter("tailLines") or "all",
        "since": f"{_since_s(exchange):.6f}",
    }
    limit_bytes = int(exchange.parameter("limitBytes") or 0) or None
    raw = await engine.has_terminal(container)
    async with engine.open("GET", f"/containers/{container}/logs", query) as (log, _):
        # The client sends nothing more, so the read ends only when it has gone.
        await first_of(exchange.stream(_chunks(log, limit_bytes, raw=raw)), exchange.reader.read())


def _since_s(exchange: Exchange) -> float:
    if seconds := exchange.parameter("sinceSeconds"):
        return max(0.0, time.time() - int(seconds))
    if moment := exchange.parameter("sinceTime"):
        return max(0.0, datetime.fromisoformat(moment).timestamp())
    return 0.0


async def _chunks(log: asyncio.StreamReader, left_bytes: int | None, *, raw: bool) -> AsyncIterator[bytes]:
    async for _, chunk in output_of(log, raw=raw):
        yield chunk[:left_bytes]
        if left_bytes is not None:
            left_bytes -= len(chunk)
            if left_bytes <= 0:
                return
