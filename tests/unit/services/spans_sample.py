"""The rig's trace store on loopback, served in the test's own process."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from contextlib import AsyncExitStack, contextmanager
from typing import NamedTuple

from sim.services.framework.http import listening
from sim.services.trace_store.endpoints import collector, query
from sim.services.trace_store.store import MOST_BYTES, TraceStore
from tests.unit.samples.reserved_ports import reserved_port


class Site(NamedTuple):
    """Base URLs of the collector and of the query API."""

    collector: str
    query: str


@contextmanager
def trace_store(most_bytes: int = MOST_BYTES) -> Iterator[Site]:
    with reserved_port() as collecting, reserved_port() as querying, _serving((collecting, querying), most_bytes):
        yield Site(f"http://127.0.0.1:{collecting}", f"http://127.0.0.1:{querying}")


@contextmanager
def _serving(ports: tuple[int, int], most_bytes: int) -> Iterator[None]:
    loop, started, stop = asyncio.new_event_loop(), threading.Event(), asyncio.Event()

    async def serve() -> None:
        store = TraceStore(most_bytes)
        async with AsyncExitStack() as stack:
            for app, port in zip((collector(store), query(store)), ports, strict=True):
                await stack.enter_async_context(listening(app, "127.0.0.1", port))
            started.set()
            await stop.wait()

    thread = threading.Thread(target=loop.run_until_complete, args=(serve(),), daemon=True)
    thread.start()
    assert started.wait(60)
    try:
        yield
    finally:
        loop.call_soon_threadsafe(stop.set)
        thread.join(60)
        loop.close()
