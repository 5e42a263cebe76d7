"""A container's CPU and memory use, read from control groups of versions 1 and 2."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.engine.on_host.cgroups import Cgroup
from sim.services.alert_sink.memory import working_set_bytes

_POD = "pods/one"


def _write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def test_usage_is_read_from_cgroup_version_1(tmp_path: Path) -> None:
    """CPU time is in nanoseconds there. Memory is what is used without the inactive file cache."""
    _write(
        tmp_path,
        {
            f"cpuacct/{_POD}/cpuacct.usage": "2500000000\n",
            f"cpu/{_POD}/cpu.stat": "nr_periods 40\nnr_throttled 7\nthrottled_time 123456\n",
            f"memory/{_POD}/memory.usage_in_bytes": "1048576\n",
            f"memory/{_POD}/memory.stat": "cache 9\ninactive_file 1\ntotal_cache 9\ntotal_inactive_file 48576\n",
        },
    )
    assert Cgroup(tmp_path, _POD).usage() == (7, 1000000, 40, 2.5)


def test_usage_is_read_from_cgroup_version_2(tmp_path: Path) -> None:
    """CPU time is in microseconds there."""
    _write(
        tmp_path,
        {
            f"{_POD}/cpu.stat": "usage_usec 2500000\nuser_usec 1\nnr_periods 40\nnr_throttled 7\n",
            f"{_POD}/memory.current": "1048576\n",
            f"{_POD}/memory.stat": "anon 7\nfile 900000\ninactive_file 48576\nactive_file 1\n",
        },
    )
    assert Cgroup(tmp_path, _POD).usage() == (7, 1000000, 40, 2.5)


@pytest.mark.parametrize("counters", ["", "anon 7\nfile 900000\n"])
def test_usage_without_a_counter_of_inactive_file_cache_is_none(tmp_path: Path, counters: str) -> None:
    """The working set cannot be computed then, so the container engine is asked."""
    files = {"cpu.stat": "usage_usec 1\n", "memory.current": "1048576\n", "memory.stat": counters}
    _write(tmp_path, {f"{_POD}/{name}": text for name, text in files.items()})
    assert Cgroup(tmp_path, _POD).usage() is None


def test_working_set_is_zero_if_the_file_cache_exceeds_the_memory_used() -> None:
    """They are read one after the other, and the cache may have grown in between."""
    assert working_set_bytes(10, {"inactive_file": 11}) == 0


def test_usage_of_missing_or_invalid_counters_is_none(tmp_path: Path) -> None:
    """The container engine is asked then."""
    assert Cgroup(tmp_path, _POD).usage() is None
    _write(tmp_path, {f"{_POD}/cpu.stat": "usage_usec many\n", f"{_POD}/memory.current": "1\n"})
    assert Cgroup(tmp_path, _POD).usage() is None
