"""Measures the memory and the disk space that a long game day takes."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from typing import Any

import psutil

from sim.errors import SimError
from sim.scenario import ScenarioContext


def footprint(context: ScenarioContext) -> dict[str, Any]:
    """Bytes of sim's process and history, and of the servers' memory and data directories by kind.

    A kind is left out unless all its servers were measured: a partial sum would look like a decrease.
    """
    memory: Counter[str] = Counter()
    data: Counter[str] = Counter()
    no_memory, no_data = set(), set()
    for server in context.plan.servers:
        try:
            memory[server.kind] += context.control.usage(server.name).memory_bytes
        except SimError:
            no_memory.add(server.kind)
        if server.data_path:
            size_bytes = _data_bytes(context, server.name, server.data_path)
            data[server.kind] += size_bytes or 0
            if size_bytes is None:
                no_data.add(server.kind)
    return {
        "sim_memory_bytes": psutil.Process().memory_info().rss,
        "history_bytes": context.history.size_bytes(),
        "memory_bytes": {kind: size for kind, size in memory.items() if kind not in no_memory},
        "data_bytes": {kind: size for kind, size in data.items() if kind not in no_data},
    }


def _data_bytes(context: ScenarioContext, server: str, path: str) -> int | None:
    with suppress(SimError, ValueError, IndexError):
        # The exit code is ignored: du complains of files that vanish meanwhile, and still prints the total last.
        _, output = context.control.execute(server, ("sh", "-c", 'du -sk "$0" 2>/dev/null', path))
        return int(output.split()[0]) * 1024
    return None
