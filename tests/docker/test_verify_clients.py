"""``sim verify`` as a client of real programs: each defect is found by its drill, and its healthy twin passes."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM

Object = dict[str, Any]
_RULES = {
    "requests-dropped",
    "traffic-before-ready",
    "sigterm-ignored",
    "does-not-reconnect",
    "liveness-cascades",
    "job-gives-up",
    "start-up-deadlock",
    "does-not-recover",
}
_READY = {"readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 2, "timeoutSeconds": 5}}
_PAUSE = {"lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}
_LIVE = {
    "startupProbe": _READY["readinessProbe"] | {"failureThreshold": 90},
    "livenessProbe": {"httpGet": {"path": "/live", "port": 8080}, "periodSeconds": 4, "timeoutSeconds": 4},
}


def _object(version: str, kind: str, name: str, **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "default"}, **fields}


def _pod(name: str, role: str, defects: str, more: Object, *, uses_redis: bool) -> Object:
    variables = {"NAME": name, "DEFECTS": defects} | ({"REDIS_HOST": "cache"} if uses_redis else {})
    container = {
        "name": "main",
        "image": "sim/service",
        "command": ["python3", "/code/program.py", role],
        "env": [{"name": key, "value": value} for key, value in variables.items()],
        "resources": {"requests": {"cpu": "100m"}},
        "volumeMounts": [{"name": "code", "mountPath": "/code"}],
    }
    return {"containers": [container | more], "volumes": [{"name": "code", "configMap": {"name": "code"}}]}


def _served(kind: str, name: str, port: int, pod: Object, **spec: Any) -> list[Object]:
    labels = {"app": name}
    spec |= {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    service = _object("v1", "Service", name, spec={"selector": labels, "ports": [{"port": port}]})
    return [_object("apps/v1", kind, name, spec=spec), service]


def _web(
    name: str, defects: str, more: Object, replicas: int = 1, grace_s: int = 30, *, uses_redis: bool = False
) -> list[Object]:
    pod = _pod(name, "serve", defects, more, uses_redis=uses_redis) | {"terminationGracePeriodSeconds": grace_s}
    return _served("Deployment", name, 8080, pod, replicas=replicas)


def _job(name: str, defects: str) -> Object:
    pod = _pod(name, "migrate", defects, {}, uses_redis=True) | {"restartPolicy": "Never"}
    return _object("batch/v1", "Job", name, spec={"backoffLimit": 0, "template": {"spec": pod}})


def _redis() -> list[Object]:
    container = {"name": "redis", "image": "redis:7-alpine", "args": ["redis-server", "--appendonly", "yes"]}
    pod = {"containers": [container | {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}]}
    pvc = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claims = [{"metadata": {"name": "data"}, "spec": pvc}]
    return _served("StatefulSet", "cache", 6379, pod, serviceName="cache", volumeClaimTemplates=claims)


def _verify(folder: Path, drills: str, objects: list[Object]) -> dict[tuple[str, str], str]:
    """By rule and name: a failure's severity, or else the status."""
    program = Path(__file__).with_name("client_program.py").read_text()
    manifests = folder / "all.yaml"
    manifests.write_text(
        yaml.safe_dump_all([_object("v1", "ConfigMap", "code", data={"program.py": program}), *objects])
    )
    options = (
        "--no-topology",
        "--no-server",
        "--only",
        "1,3,5",
        "--drills",
        drills,
        "--json",
        "--report",
        str(folder / "reports"),
    )
    done = subprocess.run([*SIM, "verify", str(manifests), *options], capture_output=True, text=True, check=False)
    assert done.returncode == 1, done.stderr
    assert_judged_alike(folder / "reports" / "latest", 1, "def wait_for_redis")  # nor is a ConfigMap stored
    return {
        (each["rule"], each["subject"].rpartition("/")[2]): each["severity"]
        if each["status"] == "FAIL"
        else each["status"]
        for each in sorted(json.loads(done.stdout)["results"], key=lambda each: each["status"] == "FAIL")
    }


def _failures(found: dict[tuple[str, str], str]) -> dict[tuple[str, str], str]:
    return {key: each for key, each in found.items() if each == "error" or (each == "warning" and key[0] in _RULES)}


def test_a_rollout_under_requests(tmp_path: Path) -> None:
    objects = [
        *_web("abrupt", "exits-at-once", _READY, 2),
        *_web("early", "starts-slowly", _PAUSE, 2),
        *_web("deaf", "ignores-sigterm", _READY | _PAUSE, grace_s=8),
        *_web("healthy", "starts-slowly", _READY | _PAUSE, 2),
    ]

    found = _verify(tmp_path, "rollout", objects)

    found.pop(("requests-dropped", "deaf"), None)  # SIGKILL may cut off a request on a kept connection
    assert _failures(found) == {
        ("requests-dropped", "abrupt"): "error",
        ("traffic-before-ready", "early"): "error",
        ("sigterm-ignored", "deaf"): "warning",
    }
    assert {found[rule, "healthy"] for rule in ("requests-dropped", "traffic-before-ready", "sigterm-ignored")} == {
        "PASS"
    }


def test_a_server_goes_away_hangs_and_starts_last(tmp_path: Path) -> None:
    objects = [
        *_redis(),
        *_web("stuck", "connects-once", _READY, uses_redis=True),
        *_web("probing", "deep-liveness", _READY | _LIVE, uses_redis=True),
        *_web("healthy", "", _READY | _LIVE, uses_redis=True),
        *(_job(name, name) for name in ("impatient", "patient", "runs-once")),
    ]

    found = _verify(tmp_path, "outage,hang,cold-start", objects)

    assert _failures(found) == {
        ("does-not-reconnect", "stuck"): "error",
        ("liveness-cascades", "probing"): "error",
        ("job-gives-up", "impatient"): "error",
    }
    assert {found[rule, "healthy"] for rule in ("does-not-reconnect", "liveness-cascades", "start-up-deadlock")} == {
        "PASS"
    }
    assert found["job-gives-up", "patient"] == found["blast-radius", "cache"] == "PASS"
