"""``--context`` on Redis servers whose manifests mislead, and on a Redis Cluster: no key is lost, and none is left."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from sim.clock import SystemClock
from sim.cluster.resources import PODS, name_of
from sim.cluster.running import RunningCluster
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kubernetes.cluster_context_helpers import Staging, outcomes_in, planned

_NAMESPACE = "caches"
_KEYS = {f"invoice:{number}" for number in range(30)}
_SCRIPT = """
cp /mounted/common.conf /tmp/common.conf
cp /mounted/primary.conf /tmp/primary.conf
exec redis-server --requirepass "$REDIS_PASSWORD" --include /tmp/common.conf --include /tmp/primary.conf {flags}
"""
_LOGS = 'appendonly yes\nsave ""\n'
_PASSWORD = "opens-nothing-90c4"
_DRILLED = ("healthy", "shards")


def _redis(name: str, files: dict[str, str], start: dict[str, Any], replicas: int = 1, **pod: Any) -> list[Any]:
    """A StatefulSet with a PVC at /data, and its files at /mounted."""
    metadata = {"name": name, "namespace": _NAMESPACE}
    mounts = [{"name": "data", "mountPath": "/data"}, {"name": "files", "mountPath": "/mounted"}]
    probe = {"tcpSocket": {"port": 6379}, "periodSeconds": 1}
    container = {"name": "redis", "image": "redis:7-alpine", "volumeMounts": mounts}
    pod["initContainers"] = [container | init for init in pod.get("initContainers", ())]
    pod["containers"] = [container | {"ports": [{"containerPort": 6379}], "readinessProbe": probe} | start]
    pod["volumes"] = [{"name": "files", "configMap": {"name": name}}]
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = {
        "replicas": replicas,
        "serviceName": name,
        "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": pod},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": storage}],
    }
    return [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": files},
        {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec},
    ]


def _scripted(name: str, common: str, primary: str = "", flags: str = "") -> list[Any]:
    files = {"start.sh": _SCRIPT.format(flags=flags), "common.conf": common, "primary.conf": primary}
    password = {"secretKeyRef": {"name": "redis", "key": "password"}}
    variables = [{"name": variable, "valueFrom": password} for variable in ("REDIS_PASSWORD", "REDISCLI_AUTH")]
    return _redis(name, files, {"command": ["sh", "/mounted/start.sh"], "env": variables})


def _manifests() -> list[Any]:
    copy = {"name": "copy", "command": ["sh", "-c", "mkdir -p /data/conf; cp /mounted/own.conf /data/conf/redis.conf"]}
    secret = {"name": "redis", "namespace": _NAMESPACE}
    return [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": _NAMESPACE}},
        {"apiVersion": "v1", "kind": "Secret", "metadata": secret, "stringData": {"password": _PASSWORD}},
        *_scripted("later-file", _LOGS, primary="appendonly no\n"),
        *_scripted("extra-flags", _LOGS, flags="--appendonly no"),
        *_redis("copied", {"own.conf": 'save ""\n'}, {"args": ["/data/conf/redis.conf"]}, initContainers=[copy]),
        *_scripted("config-set", 'save ""\n'),
        *_scripted("edited", _LOGS),
        *_scripted("no-config", _LOGS, primary='rename-command CONFIG ""\n'),
        *_scripted("healthy", 'save ""\n', flags="--appendonly $(echo yes)"),
        *_redis("shards", {}, {"args": ["--cluster-enabled", "yes", "--appendonly", "yes"]}, replicas=3),
    ]


@pytest.fixture
def caches(shared_cluster: RunningCluster, tmp_path: Path) -> Iterator[Staging]:
    manifests = tmp_path / "caches.yaml"
    manifests.write_text(yaml.safe_dump_all(json.loads(json.dumps(_manifests()))))
    staging = Staging(shared_cluster, tmp_path, _NAMESPACE, manifests)
    try:
        staging.set_up()
        yield staging
    finally:
        shared_cluster.kubectl("delete", "namespace", _NAMESPACE, "--wait=false")


def _in_pod(caches: Staging, pod: str, *command: str) -> str:
    return caches.kubectl("exec", pod, "-c", "redis", "--", *command)


def _pods(caches: Staging) -> dict[str, Any]:
    return {name_of(pod): pod for pod in caches.running.api.items(PODS, _NAMESPACE, labelSelector="app")}


def _form_cluster(caches: Staging) -> None:
    shards = {name: pod for name, pod in _pods(caches).items() if name.startswith("shards")}
    addresses = [f"{pod['status']['podIP']}:6379" for pod in shards.values()]
    _in_pod(caches, "shards-0", "redis-cli", "--cluster", "create", *addresses, "--cluster-yes")

    def is_formed() -> bool:
        return all("cluster_state:ok" in _in_pod(caches, pod, "redis-cli", "cluster", "info") for pod in shards)

    assert poll(is_formed, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0)


def _edit_config_map(caches: Staging) -> None:
    """Switches the append-only file off for the next start. A change of the pod makes the kubelet update its volume."""
    caches.kubectl("patch", "configmap", "edited", "-p", json.dumps({"data": {"primary.conf": "appendonly no\n"}}))

    def has_arrived() -> bool:
        caches.kubectl("annotate", "--overwrite", "pod", "edited-0", f"touched={SystemClock().now_s()}")
        return "appendonly no" in _in_pod(caches, "edited-0", "cat", "/mounted/primary.conf")

    assert poll(has_arrived, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0)


def _keys_by_workload(caches: Staging) -> dict[str, set[str]]:
    keys: dict[str, set[str]] = {}
    for pod in _pods(caches):
        keys.setdefault(pod.rpartition("-")[0], set()).update(_in_pod(caches, pod, "redis-cli", "keys", "*").split())
    return keys


@pytest.mark.gate
def test_every_key_of_the_user_is_there_afterwards_and_none_of_sims(caches: Staging) -> None:
    _form_cluster(caches)
    workloads = [pod.removesuffix("-0") for pod in _pods(caches) if pod.endswith("-0")]
    for name in workloads:
        _in_pod(caches, f"{name}-0", "sh", "-c", f"printf 'set %s 7\\n' {' '.join(_KEYS)} | redis-cli -c")
    _in_pod(caches, "config-set-0", "redis-cli", "config", "set", "appendonly", "yes")
    _edit_config_map(caches)
    assert _keys_by_workload(caches) == dict.fromkeys(workloads, _KEYS)

    _, dry_run = caches.verify("--dry-run", "--only", "survives")
    code, printed = caches.verify("--json", "--only", "survives")

    assert _keys_by_workload(caches) == dict.fromkeys(workloads, _KEYS), printed
    assert code in {0, 1}, printed
    history, outcomes = caches.history(), outcomes_in(printed)
    hit = {(event["scenario"], event["target"]) for event in history if event["detail"].get("phase") == "inject"}
    assert {target.rpartition("/")[2] for _, target in hit} == set(_DRILLED), printed
    assert hit <= planned(dry_run, "hits"), dry_run
    drills = ("pod killed", "pod deleted", "rollout")
    assert outcomes.keys() >= {("PASS", "writes-lost", name, drill) for name in _DRILLED for drill in drills}, printed

    for name in ("later-file", "extra-flags", "copied"):
        for drill in drills[:2]:
            assert 'appendonly no, save ""' in outcomes["FAIL", "writes-lost", name, drill]["evidence"][0]
    for name, why in {"config-set": "CONFIG SET", "edited": "has changed since", "no-config": "DISABLED"}.items():
        assert why in outcomes["UNKNOWN", "survives-left-out", name, ", ".join(drills)]["message"]
    assert_judged_alike(caches.folder / "reports/latest", code, _PASSWORD)
