"""Locks are those of ``flock``, so they also hold against processes of earlier releases."""

from __future__ import annotations

import fcntl
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from sim.support.locks import try_lock_file, wait_for_lock


@pytest.mark.parametrize("is_held_shared", [False, True])
@pytest.mark.parametrize("shared", [False, True])
def test_only_shared_locks_go_together(tmp_path: Path, is_held_shared: bool, shared: bool) -> None:
    path = tmp_path / "lock"
    with wait_for_lock(path, shared=is_held_shared), path.open() as file:
        assert try_lock_file(file, shared=shared) == (is_held_shared and shared)


def test_a_lock_is_awaited_until_its_holder_closes_the_file(tmp_path: Path) -> None:
    path = tmp_path / "lock"
    path.write_text("content")
    with ThreadPoolExecutor() as pool:
        with path.open() as holder:
            fcntl.flock(holder, fcntl.LOCK_EX)
            waiting = pool.submit(wait_for_lock, path)
            with pytest.raises(TimeoutError):
                waiting.result(timeout=0.05)
        waiting.result(timeout=30).close()
    assert path.read_text() == "content"
