"""Memory that the threads of a long game day have freed goes back to the system."""

from __future__ import annotations

import multiprocessing
import platform
import threading
from concurrent.futures import ProcessPoolExecutor

import psutil
import pytest
from sim.scenarios.failover.game_days.game_day_footprint import release_freed_memory, return_large_blocks_at_once

_THREADS = 8
_BLOCK_BYTES = 4 * 2**20


def _kept_bytes(tuned: bool) -> int:
    """What stays resident after threads have each used a block at the same time, as in a backup."""
    bytearray(3 * _BLOCK_BYTES)  # freeing it raises glibc's thresholds
    if tuned:
        return_large_blocks_at_once()
    together = threading.Barrier(_THREADS)

    def use_a_block() -> None:
        block = b"x" * _BLOCK_BYTES
        together.wait(60)
        del block

    release_freed_memory()
    before_bytes = psutil.Process().memory_info().rss
    threads = [threading.Thread(target=use_a_block) for _ in range(_THREADS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    release_freed_memory()
    return psutil.Process().memory_info().rss - before_bytes


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="the settings are glibc's")
def test_blocks_that_threads_have_freed_are_not_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    """In new processes, because the settings last. Without them the blocks stay."""
    monkeypatch.delenv("MALLOC_ARENA_MAX", raising=False)
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn"), max_tasks_per_child=1) as pool:
        untuned_bytes, tuned_bytes = pool.map(_kept_bytes, (False, True))
    assert tuned_bytes < _BLOCK_BYTES < untuned_bytes
