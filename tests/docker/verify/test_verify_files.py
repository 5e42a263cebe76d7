"""An application's own files on a real cluster: each loss is found, and its healthy twin has none."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs import source_of

Object = dict[str, Any]
_STORAGE = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def _made(kind: str, name: str, version: str = "v1", **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "default"}, **fields}


def _application(name: str, *does: str, on: str = "", version: str = "1", **mount: str) -> list[Object]:
    """``on``: ``emptyDir``, the name of a PVC, or empty for no volume at /data."""
    volumes: list[Object] = [{"name": "code", "configMap": {"name": "code"}}]
    container = {
        "name": "main",
        "image": "sim/service",
        "command": ["python3", "/code/program.py", *does],
        "env": [{"name": "VERSION", "value": version}],
        "ports": [{"containerPort": 8080}],
        "readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1, "timeoutSeconds": 5},
        "securityContext": {"runAsUser": 0},
        "volumeMounts": [{"name": "code", "mountPath": "/code"}],
    }
    objects = []
    if on:
        source = {"emptyDir": {}} if on == "emptyDir" else {"persistentVolumeClaim": {"claimName": on}}
        volumes.append({"name": "data", **source})
        container["volumeMounts"].append({"name": "data", "mountPath": "/data", **mount})
    if on not in {"", "emptyDir"}:
        objects.append(_made("PersistentVolumeClaim", on, spec=_STORAGE))
    if "worker" not in does:
        objects.append(_made("Service", name, spec={"selector": {"app": name}, "ports": [{"port": 8080}]}))
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], "volumes": volumes}}
    spec = {"selector": {"matchLabels": {"app": name}}, "strategy": {"type": "Recreate"}, "template": template}
    return [*objects, _made("Deployment", name, "apps/v1", spec=spec)]


def _redis(name: str, before_start: str) -> list[Object]:
    objects = _application(name, on=name)
    container = objects[-1]["spec"]["template"]["spec"]["containers"][0]
    container["image"] = "redis:7"
    container["command"] = ["sh", "-c", f"{before_start}; exec redis-server --port 8080 --appendonly yes"]
    container["readinessProbe"] = {"tcpSocket": {"port": 8080}, "periodSeconds": 1}
    return objects


def manifests(*, is_new: bool) -> list[Object]:
    def side(old: str, new: str) -> str:
        return new if is_new else old

    program = source_of("files_program.py")
    return [
        _made("ConfigMap", "code", data={"program.py": program}),
        *_application("forgetful", "database", on="emptyDir"),
        *_application("gallery", "upload", "redirect"),
        *_application("stateless", "worker", on="emptyDir"),
        *_application("unused", "nothing", on="emptyDir"),
        *_redis("wiped", side("true", "rm -rf /data/*")),
        *_application("careful", "database", "upload", on="careful", version=side("1", "2")),
        *_application("renamed", "database", on=side("renamed", "renamed-main")),
        *_application("moved", "upload", on="moved", subPath=side("", "app")),
    ]


def test_each_loss_of_files_is_found_and_no_other(tmp_path: Path) -> None:
    old, new, reports = tmp_path / "old.yaml", tmp_path / "new.yaml", tmp_path / "reports"
    for file in (old, new):
        file.write_text(yaml.safe_dump_all(manifests(is_new=file is new)))
    options = ("--no-topology", "--only", "1,5", "--no-server", "--drills", "delete,upgrade", "--json")

    command = [*SIM, "verify", str(new), "--against", str(old), "--report", str(reports), *options]
    done = subprocess.run(command, capture_output=True, text=True, check=False)

    assert done.returncode == 1, done.stderr
    report = json.loads(done.stdout)

    def results_of(rule: str) -> dict[str, Object]:
        return {result["subject"].rpartition("/")[2]: result for result in report["results"] if result["rule"] == rule}

    def outcomes_of(rule: str) -> dict[str, str]:
        results = results_of(rule).items()
        return {name: result["severity" if result["status"] == "FAIL" else "status"] for name, result in results}

    kept = dict.fromkeys(("careful", "renamed", "moved"), "PASS")
    assert outcomes_of("files-lost") == {"forgetful": "warning", "gallery": "warning", "unused": "warning", **kept}
    assert "It lost the database /data/shop.db when" in results_of("files-lost")["forgetful"]["message"]
    assert "It lost 1 file in /data/uploads when" in results_of("files-lost")["gallery"]["message"]
    upgraded = {"careful": "PASS", "renamed": "critical", "moved": "critical", "wiped": "error"}
    assert outcomes_of("upgrade-loses-data") == upgraded
    assert "the command of container main, which now deletes data" in results_of("upgrade-loses-data")["wiped"]["mend"]
    assert "No write was sent through an application." in report["summary"]
    assert "Not tested: gallery only redirected; stateless only started." in report["summary"]
    assert report["coverage"]["tested_applications"] == 5
    assert_judged_alike(reports / "latest", 1, "no password is used")
