"""The memory and the disk space that a long game day takes: how they are kept from growing, and measured."""

from __future__ import annotations

import ctypes
import gc
import platform
from collections import Counter
from contextlib import suppress
from typing import Any

import psutil

from sim.documented.servers.mysql_cluster.plan import ROUTER_KIND
from sim.errors import SimError
from sim.faults.rolling import Rolling
from sim.scenario import ScenarioContext

from ...recovery.mysql_ledger import cluster_of

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
_THRESHOLD_BYTES = 128 * 1024


def restart_databases(context: ScenarioContext, deadline_s: float) -> None:
    """Restart the single MySQL servers and the cluster's members: from its second start on, each takes 48 MiB more.

    Left to the faults, these steps would be spread over hours, look like a leak, and exhaust a small machine late.
    """
    singles = tuple(server.name for server in context.plan.of_kind("mysql"))
    restarts = [Rolling(singles, context.control.ready, deadline_s=deadline_s)]
    if context.plan.of_kind(ROUTER_KIND):
        cluster = cluster_of(context)
        primary = cluster.primary()
        # With the primary last there is one election only.
        members = tuple(sorted(cluster.members, key=lambda member: member == primary))
        restarts.append(Rolling(members, cluster.is_online, lambda _: cluster.is_complete(), deadline_s=deadline_s))
    for restart in restarts:
        with restart.inject(context):
            """They are restarted when the block begins."""


def return_large_blocks_at_once() -> None:
    """Left alone, glibc raises its thresholds to the largest block yet, and each thread's arena keeps that much.

    ``malloc_trim`` does not reach that memory. Setting a threshold, here to its first value, stops the raising.
    """
    _call_glibc("mallopt", _M_TRIM_THRESHOLD, _THRESHOLD_BYTES)
    _call_glibc("mallopt", _M_MMAP_THRESHOLD, _THRESHOLD_BYTES)


def release_freed_memory() -> None:
    gc.collect()
    _call_glibc("malloc_trim", 0)


def _call_glibc(function: str, *arguments: int) -> None:
    """Does nothing with another C library."""
    if platform.libc_ver()[0] == "glibc":
        getattr(ctypes.CDLL(None), function)(*arguments)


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
