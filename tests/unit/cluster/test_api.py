"""The Kubernetes API for kube-state-metrics: containers from control groups, as objects to list and watch."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from sim.services.alert_sink.kubernetes_api import KubernetesApi
from sim.services.alert_sink.kubernetes_objects import kubernetes_objects
from sim.services.alert_sink.pod_state import ContainerState, ContainerStates
from sim.services.alert_sink.restarts import Restarts

_PODS = "/api/v1/pods"
_REDIS = ContainerState("a", "shop", "redis-0", "redis", "Deployment", "redis", 2, running=True, ready=True)
_CGROUPS: Mapping[str, tuple[Mapping[str, str], tuple[str, str]]] = {
    "v1": (
        {
            "memory/docker/a/memory.limit_in_bytes": "1048576\n",
            "cpu/docker/a/cpu.cfs_quota_us": "25000\n",
            "cpu/docker/a/cpu.cfs_period_us": "100000\n",
            "freezer/docker/a/freezer.state": "THAWED\n",
        },
        ("freezer/docker/a/freezer.state", "FROZEN\n"),
    ),
    "v2": (
        {
            "system.slice/docker-a.scope/memory.max": "1048576\n",
            "system.slice/docker-a.scope/cpu.max": "25000 100000\n",
            "system.slice/docker-a.scope/cgroup.freeze": "0\n",
        },
        ("system.slice/docker-a.scope/cgroup.freeze", "1\n"),
    ),
}
"""Version → the files of a running container, and the change when it is frozen."""


def _states(folder: Path, counts: Mapping[str, int]) -> ContainerStates:
    (folder / "owners.json").write_text(json.dumps({"redis-0": {"kind": "Deployment", "name": "redis"}}))
    names = {"a": {"namespace": "shop", "pod": "redis-0", "container": "redis"}}
    restarts = SimpleNamespace(containers=lambda: names, counts=lambda: counts)
    return ContainerStates(cast("Restarts", restarts), folder / "cgroup", folder / "owners.json")


@pytest.mark.parametrize("version", _CGROUPS)
def test_container_is_read_running_frozen_and_stopped(tmp_path: Path, version: str) -> None:
    """It keeps its limits while it is stopped, and its state while the rig rewrites a file."""
    files, (freezer, frozen) = _CGROUPS[version]
    root, states = tmp_path / "cgroup", _states(tmp_path, {"a": 2})
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    running = replace(_REDIS, memory_limit_bytes=2**20, cpu_limit_cores=0.25)
    assert states.read() == (running,)
    (root / freezer).write_text(frozen)
    assert states.read() == (replace(running, ready=False),)
    root.rename(tmp_path / "gone")
    stopped = replace(running, running=False, ready=False)
    assert states.read() == (stopped,)
    (tmp_path / "owners.json").write_text("{")
    assert states.read() == (stopped,)


def test_no_container_is_reported_while_restarts_are_not_counted(tmp_path: Path) -> None:
    assert _states(tmp_path, {}).read() == ()


def test_pod_with_a_sidecar_is_one_replica_and_ready_only_with_both_containers() -> None:
    pod, deployment = kubernetes_objects((_REDIS, replace(_REDIS, id="b", name="sidecar", ready=False)))
    assert pod["status"]["conditions"] == [{"type": "Ready", "status": "False"}]
    assert (deployment["spec"]["replicas"], deployment["status"]["readyReplicas"]) == (1, 0)


def test_watch_has_the_changes_since_the_list() -> None:
    containers = [_REDIS, replace(_REDIS, id="b", pod="redis-1"), replace(_REDIS, id="c", pod="redis-2")]
    api = KubernetesApi(lambda: containers, refresh_s=0.0)
    listed: Any = api.get(_PODS, {})[1]
    assert (listed["kind"], len(listed["items"])) == ("PodList", 3)
    containers[:2] = [replace(_REDIS, restarts=3), replace(_REDIS, id="new", pod="redis-1")]
    since = {"watch": "true", "resourceVersion": listed["metadata"]["resourceVersion"], "timeoutSeconds": "0"}
    events = list(cast("Iterator[Any]", api.get(_PODS, since)[1]))
    changes = [(event["type"], event["object"]["metadata"]["uid"]) for event in events]
    assert changes == [("DELETED", "b"), ("MODIFIED", "a"), ("ADDED", "new")]
    resumed = since | {"resourceVersion": events[-1]["object"]["metadata"]["resourceVersion"]}
    assert list(api.get(_PODS, resumed)[1]) == []


def test_watch_that_cannot_be_served_makes_the_client_list() -> None:
    api = KubernetesApi(lambda: (_REDIS,))
    assert api.get(_PODS, {"watch": "true", "resourceVersion": "1"})[0] is HTTPStatus.GONE
    assert api.get(_PODS, {"watch": "true", "sendInitialEvents": "true"})[0] is HTTPStatus.UNPROCESSABLE_ENTITY
