"""The drill ``upgrade`` on real servers: each harmful change is found, and its harmless twin is not."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.recordings.kept_runs import keep_run

Object = dict[str, Any]
_OLD_PASSWORD, _NEW_PASSWORD = "opens-nothing-3b1f", "opens-nothing-77ac"
_DURABLE = ("--appendonly", "yes")


def _made(kind: str, name: str, version: str = "v1", **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "shop"}, **fields}


def _service(name: str, port: int, **selector: str) -> Object:
    return _made("Service", name, spec={"selector": {"app": name, **selector}, "ports": [{"port": port}]})


def _workload(kind: str, name: str, port: int, container: Object, labels: Object, **spec: Any) -> Object:
    container = {"name": "main", "ports": [{"containerPort": port}], **container}
    container.setdefault("readinessProbe", {"tcpSocket": {"port": port}, "periodSeconds": 1, "timeoutSeconds": 5})
    template = {"metadata": {"labels": {"app": name, **labels}}, "spec": {"containers": [container]}}
    return _made(kind, name, "apps/v1", spec={"selector": {"matchLabels": {"app": name}}, "template": template, **spec})


def _server(name: str, port: int, container: Object, *, claim: str = "data", **mount: str) -> list[Object]:
    container["volumeMounts"] = [{"name": claim, "mountPath": "/data", **mount}]
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}
    claims = [{"metadata": {"name": claim}, "spec": storage}]
    stateful = _workload("StatefulSet", name, port, container, {}, serviceName=name, volumeClaimTemplates=claims)
    return [_service(name, port), stateful]


def _redis(name: str, *args: str, **volume: str) -> list[Object]:
    return _server(name, 6379, {"image": "redis:7", "args": list(args)}, **volume)


def _variables(**values: str) -> list[Object]:
    return [{"name": name, "value": value} for name, value in values.items()]


def _web(name: str, version: str, *, selects_version: bool = False, env: list[Object] | None = None) -> list[Object]:
    probe = {"tcpSocket": {"port": 8080}, "initialDelaySeconds": 2, "periodSeconds": 1, "timeoutSeconds": 5}
    container = {"image": f"shop.invalid/web:{version}", "env": env or [], "readinessProbe": probe}
    selector = {"version": version} if selects_version else {}
    return [_service(name, 8080, **selector), _workload("Deployment", name, 8080, container, {"version": version})]


def manifests(*, is_new: bool) -> list[Object]:
    def side(old: str, new: str) -> str:
        return new if is_new else old

    password, version = side(_OLD_PASSWORD, _NEW_PASSWORD), side("1", "2")
    postgres = {"image": "postgres:16", "env": _variables(POSTGRES_PASSWORD=password, PGDATA="/data/own")}
    from_secret = {"name": "REDIS_PASSWORD", "valueFrom": {"secretKeyRef": {"name": "rotated", "key": "password"}}}
    closed = {"podSelector": {"matchLabels": {"app": "resized"}}, "policyTypes": ["Ingress"]}
    return [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}},
        *_redis("resized", *_DURABLE, "--maxmemory", side("32mb", "64mb")),
        *[_made("NetworkPolicy", "closed", "networking.k8s.io/v1", spec=closed)] * (not is_new),
        *_redis("moved", *_DURABLE, subPath=side("", "redis")),
        *_redis("renamed", *_DURABLE, claim=side("data", "storage")),
        *_redis("converted", "--appendonly", side("no", "yes")),
        *_server("database", 5432, postgres),
        _made("Secret", "rotated", stringData={"password": password}),
        *_redis("rotated", *_DURABLE, "--requirepass", password),
        *_web("forgotten", "1", env=[*_variables(REDIS_HOST="rotated"), from_secret]),
        *_web("pinned", version, selects_version=True),
        *_web("rolling", version),
    ]


@pytest.mark.gate
@pytest.mark.recorded
def test_each_harmful_change_is_found_and_no_other(tmp_path: Path) -> None:
    old, new, reports = tmp_path / "old.yaml", tmp_path / "new.yaml", tmp_path / "reports"
    for file in (old, new):
        file.write_text(yaml.safe_dump_all(manifests(is_new=file is new)))
    options = ("--no-topology", "--only", "1,5", "--no-server", "--drills", "upgrade", "--json")

    done = subprocess.run(
        [*SIM, "verify", str(new), "--against", str(old), "--report", str(reports), *options],
        capture_output=True,
        text=True,
        check=False,
    )

    assert done.returncode == 1, done.stderr
    keep_run("upgrade", reports / "latest")
    results = [each for each in json.loads(done.stdout)["results"] if each["rule"].startswith("upgrade-")]

    def named(status: str) -> set[tuple[str, str]]:
        own = (each for each in results if each["status"] == status)
        return {(each["rule"].removeprefix("upgrade-"), each["subject"].rpartition("/")[2]) for each in own}

    assert named("FAIL") == {
        *(("loses-data", name) for name in ("moved", "renamed", "converted")),
        ("rejected", "renamed"),
        ("breaks-login", "database"),
        ("breaks-login", "rotated"),
        ("leaves-old-settings", "forgotten"),
        ("downtime", "pinned"),
    }
    assert named("PASS") >= {("downtime", "rolling"), *(("loses-data", e) for e in ("resized", "database", "rotated"))}
    assert all(each["step"] == "survives" for each in results), "a prediction was not settled"
    written = [done.stdout, done.stderr, *(path.read_text("latin-1") for path in reports.rglob("*") if path.is_file())]
    assert not any(each in text for text in written for each in (_OLD_PASSWORD, _NEW_PASSWORD))
    assert_judged_alike(reports / "latest", 1, _NEW_PASSWORD)
