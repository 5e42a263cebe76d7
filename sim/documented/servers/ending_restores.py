"""Ends a restore of several database servers alike on all: with the backup's data, or with their own."""

from __future__ import annotations

from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from sim.errors import SimError
from sim.servers.protocols.dump_protocol import DumpClient, RestoreEnd

_AT_ONCE = 4


def end_restores(servers: Collection[DumpClient]) -> dict[str, RestoreEnd | SimError]:
    """Server → how it ended, or why it could not. One server's error does not keep the others closed.

    A restore is committed only when every server has loaded its part. So if one has the commit, all get it.
    """

    def committed(server: DumpClient) -> frozenset[int]:
        with suppress(SimError):
            return server.committed_restores()
        return frozenset()

    def commit(server: DumpClient, restores: Collection[int]) -> SimError | None:
        try:
            for restore_id in restores:
                server.commit_restore(restore_id)
        except SimError as error:
            return error
        return None

    def end(server: DumpClient, failed: SimError | None) -> RestoreEnd | SimError:
        try:
            return failed or server.end_restore()
        except SimError as error:
            return error

    with ThreadPoolExecutor(_AT_ONCE) as pool:
        found = list(pool.map(committed, servers))
        anywhere = frozenset[int]().union(*found)
        failures = list(pool.map(commit, servers, (anywhere - own for own in found)))
        return dict(zip((server.name for server in servers), pool.map(end, servers, failures), strict=True))
