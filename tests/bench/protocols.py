"""The gateway's HTTP protocol beside uvicorn's own, under the same small application: what its limits cost."""

from __future__ import annotations

import asyncio
import multiprocessing
import socket
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import uvloop
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol

from sim.services.framework.http import listening, pages
from sim.services.gateway.protocol import BoundedProtocol
from tests.bench.gateway import _process_cpu_s
from tests.bench.http_load import Target, http_rate
from tests.bench.measuring import Figure, keep

_PATH = "/api/payments/ping"
_BODY = b'{"service": "bench", "pod": "bench-0"}'
_UNDER_WAY = 32
_ROUND_S, _START_S = 4.0, 20.0
_OURS, _PLAIN = "gateway", "uvicorn"
_PROTOCOLS: Mapping[str, type[HttpToolsProtocol]] = {_OURS: BoundedProtocol, _PLAIN: HttpToolsProtocol}


def measure(rounds: int, reports: Path) -> None:
    """Needs no engine: one process serves and this one asks, ``rounds`` of each protocol in turn."""
    found: list[dict[str, float]] = []
    for number in range(rounds):
        order = (_OURS, _PLAIN) if number % 2 == 0 else (_PLAIN, _OURS)
        found.append({name: _cost_s(name) for name in order})
        print({name: f"{1e6 * cost:.0f} µs" for name, cost in found[-1].items()}, flush=True)
    ratio = Figure("CPU a request, gateway's protocol ÷ uvicorn's own", "≤", 1, [f[_OURS] / f[_PLAIN] for f in found])
    keep("HTTP protocols", (ratio,), {"cpu_s": found}, reports)


def _cost_s(name: str) -> float:
    """CPU seconds of the server and its client for one request."""
    context = multiprocessing.get_context("spawn")
    ready = context.Event()
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = int(free.getsockname()[1])
    server = context.Process(target=_serve, args=(name, port, ready), daemon=True)
    server.start()
    try:
        if not ready.wait(_START_S):
            raise SystemExit(f"the server with {name}'s protocol did not start within {_START_S:g} s")
        before_s = time.process_time() + _process_cpu_s(int(server.pid or 0))
        rate, refused = http_rate(Target("127.0.0.1", port, _PATH), _UNDER_WAY, _ROUND_S)
        if refused:
            raise SystemExit(f"{refused} requests were refused with {name}'s protocol")
        return (time.process_time() + _process_cpu_s(int(server.pid or 0)) - before_s) / (rate * _ROUND_S)
    finally:
        server.kill()
        server.join(5)


def _serve(name: str, port: int, ready: Any) -> None:
    async def page() -> tuple[int, str, bytes]:
        return 200, "application/json", _BODY

    async def serve() -> None:
        async with listening(pages({_PATH: page}), "127.0.0.1", port, protocol=_PROTOCOLS[name]):
            ready.set()
            await asyncio.Event().wait()

    uvloop.run(serve())
