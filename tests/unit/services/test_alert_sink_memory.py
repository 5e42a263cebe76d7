"""Container memory metrics, read from control groups of version 1 and 2."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.services.alert_sink.memory import LIMIT, USED, memory_metrics

_ID, _GONE = "a" * 64, "b" * 64
_LABELS = {"namespace": "shop", "pod": "redis-0", "container": "redis"}
_VERSION_1 = {"memory.usage_in_bytes": "1048576\n", "memory.stat": "inactive_file 1\ntotal_inactive_file 48576\n"}
_VERSION_2 = {"memory.current": "1048576\n", "memory.stat": "anon 7\ninactive_file 48576\n"}


@pytest.mark.parametrize(
    ("group", "files", "limit_bytes"),
    [
        (f"memory/docker/{_ID}", {**_VERSION_1, "memory.limit_in_bytes": "2000000\n"}, 2000000),
        (f"memory/docker/{_ID}", {**_VERSION_1, "memory.limit_in_bytes": "9223372036854771712\n"}, 0),
        (f"system.slice/docker-{_ID}.scope", {**_VERSION_2, "memory.max": "2000000\n"}, 2000000),
        (f"system.slice/docker-{_ID}.scope", {**_VERSION_2, "memory.max": "max\n"}, 0),
    ],
    ids=["cgroup v1", "cgroup v1 without limit", "cgroup v2", "cgroup v2 without limit"],
)
def test_running_container_has_working_set_and_limit_metrics(
    tmp_path: Path, group: str, files: dict[str, str], limit_bytes: int
) -> None:
    """The inactive file cache is not counted. A limit of 0 means that there is none."""
    (tmp_path / group).mkdir(parents=True)
    for name, text in files.items():
        (tmp_path / group / name).write_text(text)
    page = memory_metrics(tmp_path, {_ID: _LABELS, _GONE: {**_LABELS, "pod": "gone-0"}})
    labels = '{namespace="shop",pod="redis-0",container="redis"}'
    assert [line for line in page.splitlines() if not line.startswith("#")] == [
        f"{USED}{labels} 1000000",
        f"{LIMIT}{labels} {limit_bytes}",
    ]
