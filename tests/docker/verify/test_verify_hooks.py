"""``sim verify`` installs as Helm and Argo CD do, and a healthy release does not fail for what its cluster lacks."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import Object, _object, _served

_REDIS = "redis:7-alpine"
_REDIS_HOST = {"env": [{"name": "REDIS_HOST", "value": "cache"}]}
_REQUIRE = 'test "$(redis-cli -h cache get {0})" = done || {{ printf "\\033[31m{0} is missing\\033[0m\\n"; exit 1; }}'


def _job(name: str, script: str, annotations: Object, image: str = _REDIS, **spec: Any) -> Object:
    container = {"name": "main", "image": image, "command": ["sh", "-c", script]} | _REDIS_HOST
    template = {"spec": {"restartPolicy": "Never", "containers": [container]}}
    job = _object("batch/v1", "Job", name, spec={"backoffLimit": 0, "template": template, **spec})
    job["metadata"]["annotations"] = annotations
    return job


def _cache() -> list[Object]:
    """Its init container is as common in charts as it is impossible on sim's nodes."""
    tune = {"name": "tune", "image": "busybox", "command": ["sysctl", "-w", "net.core.somaxconn=4096"]}
    pod = {
        "initContainers": [tune | {"securityContext": {"privileged": True}}],
        "containers": [{"name": "redis", "image": _REDIS}],
    }
    return _served("Deployment", "cache", 6379, pod)


def _web() -> list[Object]:
    container = {
        "name": "main",
        "image": "busybox",
        "command": ["sh", "-c", "sleep 3; echo up >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"],
        "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1},
    }
    return _served("Deployment", "web", 8080, {"containers": [container]})


def test_hooks_run_in_their_order_and_jobs_are_seen_before_they_delete_themselves(tmp_path: Path) -> None:
    first, second = ({"helm.sh/hook": "pre-install", "helm.sh/hook-weight": weight} for weight in "12")
    objects = [
        *_cache(),
        *_web(),
        _job("schema", "sleep 3; redis-cli -h cache set schema done", first, ttlSecondsAfterFinished=0),
        _job("seed", _REQUIRE.format("schema"), second),
        _job("broken", _REQUIRE.format("other"), second, ttlSecondsAfterFinished=0),
        _job("smoke", "wget -T 2 -O- http://web:8080/", {"argocd.argoproj.io/hook": "PostSync"}, "busybox"),
        _job("stand-in", "", {}, "shop/absent:1", ttlSecondsAfterFinished=0),
        _job("report", "echo 'no such table: orders'; exit 1", {}),
    ]
    manifests, reports = tmp_path / "all.yaml", tmp_path / "reports"
    manifests.write_text(yaml.safe_dump_all(json.loads(json.dumps(objects))))
    options = ("--no-topology", "--no-server", "--no-pull", "--only", "3", "--json", "--report", str(reports))

    done = subprocess.run([*SIM, "verify", str(manifests), *options], capture_output=True, text=True, check=False)

    assert done.returncode == 1, done.stderr
    assert_judged_alike(reports / "latest", 1, "no-password-here")
    results = [result for result in json.loads(done.stdout)["results"] if result["rule"] == "does-not-start"]
    starts = {result["subject"].rpartition("/")[2]: result for result in results}
    assert {name: result["status"] for name, result in starts.items()} == {
        **dict.fromkeys(("cache", "web", "schema", "seed", "smoke"), "PASS"),
        **dict.fromkeys(("stand-in", "report"), "UNKNOWN"),
        "broken": "FAIL",
    }
    assert "log: other is missing" in starts["broken"]["evidence"]
    assert "Its pod starts" in starts["stand-in"]["message"]
    assert "a stand-in ran for the Job stand-in" in starts["report"]["message"]
