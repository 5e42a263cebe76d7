"""``python -m sim.services.trace_store COLLECTOR_PORT QUERY_PORT``: serves until SIGTERM."""

from __future__ import annotations

import asyncio
import signal
import sys
from typing import Final

import uvloop

from sim.services.framework.http import listening
from sim.services.trace_store.endpoints import collector, query
from sim.services.trace_store.store import TraceStore

VERSION: Final = "1.0.0"
_EVERY_ADDRESS: Final = "0.0.0.0"  # noqa: S104 - inside its own pod; the stack decides which ports to publish


def main(arguments: list[str]) -> int:
    """Returns the exit code: 2 for wrong arguments."""
    if arguments == ["--version"]:
        sys.stdout.write(f"trace-store {VERSION}\n")
        return 0
    if len(arguments) != 2 or not all(port.isdigit() and 0 < int(port) < 2**16 for port in arguments):
        sys.stderr.write("Usage: python -m sim.services.trace_store COLLECTOR_PORT QUERY_PORT\n")
        return 2
    uvloop.run(_serve(int(arguments[0]), int(arguments[1])))
    return 0


async def _serve(collector_port: int, query_port: int) -> None:
    stop, store = asyncio.Event(), TraceStore()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    async with (
        listening(collector(store), _EVERY_ADDRESS, collector_port),
        listening(query(store), _EVERY_ADDRESS, query_port),
    ):
        await stop.wait()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
