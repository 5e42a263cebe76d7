"""Container restarts, counted by the control groups that the kernel creates, even for processes that exit at once."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from pathlib import Path

from sim.services.alert_sink.restarts import METRIC, Restarts

_REDIS, _LATER, _UNRELATED = "a" * 64, "b" * 64, "c" * 64
_WITHIN_S = 10.0


def _write_pods_file(pods: Path, **containers: str) -> None:
    """Replaces the file atomically, so that no incomplete one is read."""
    names = {container: {"namespace": "shop", "pod": pod, "container": pod} for pod, container in containers.items()}
    draft = pods.with_suffix(".new")
    draft.write_text(json.dumps(names))
    draft.replace(pods)


def _start_and_exit(groups: Path, name: str) -> None:
    """Creates and removes a control group, as for a process that exits at once."""
    (groups / name).mkdir()
    (groups / name).rmdir()


def _eventually(condition: Callable[[], bool]) -> None:
    ends_s = time.monotonic() + _WITHIN_S
    while not condition():
        assert time.monotonic() < ends_s
        time.sleep(0.01)


def _count(restarts: Restarts, pod: str) -> str:
    return next((line.rpartition(" ")[2] for line in restarts.text().splitlines() if f'pod="{pod}"' in line), "")


def test_each_restart_of_a_container_of_the_stack_is_counted(tmp_path: Path) -> None:
    """The first start of a container that was added later is not a restart. Other containers are ignored."""
    groups, pods = tmp_path / "cgroup" / "memory" / "docker", tmp_path / "pods.json"
    (groups / _REDIS).mkdir(parents=True)
    _write_pods_file(pods, redis=_REDIS)
    restarts = Restarts(tmp_path / "cgroup", pods)
    restarts.watch()
    _eventually(lambda: _count(restarts, "redis") == "0")
    # Before the restarts, whose count then shows that this event was read: the kernel merges equal unread events.
    _start_and_exit(groups, _LATER)
    for _ in range(3):
        _start_and_exit(groups, f"docker-{_REDIS}.scope")
        _start_and_exit(groups, _UNRELATED)
    _write_pods_file(pods, redis=_REDIS, later=_LATER)
    _eventually(lambda: _count(restarts, "redis") == "3")
    _eventually(lambda: _count(restarts, "later") == "0")
    _start_and_exit(groups, _LATER)
    _eventually(lambda: _count(restarts, "later") == "1")
    assert _UNRELATED not in restarts.text()


def test_restart_metric_is_missing_without_control_groups(tmp_path: Path) -> None:
    """A value of 0 would claim that nothing restarted."""
    pods = tmp_path / "pods.json"
    _write_pods_file(pods, redis=_REDIS)
    restarts = Restarts(tmp_path / "nowhere", pods)
    restarts.watch()
    assert [line for line in restarts.text().splitlines() if line.startswith(METRIC)] == []
