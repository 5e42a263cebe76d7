"""Applications that hang, lose the API server, or meet two faults at a time: each defect beside its healthy twin."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

import pytest

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import READY, Object, web, write_manifests
from tests.recordings.kept_runs import keep_run

_LATEST = "reports/verify/latest"


def _verify(folder: Path, applications: list[list[Object]], exit_code: int, *options: str) -> Object:
    write_manifests(folder, [each for objects in applications for each in objects], "pairs_program.py")
    command = [*SIM, "verify", "all.yaml", "--no-topology", "--no-server", "--only=3,5", "--jobs=1", "--json", *options]
    environment = {name: value for name, value in os.environ.items() if name != "SIM_PROJECT"}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == exit_code, done.stderr
    assert_judged_alike(folder / _LATEST, exit_code, "BEGIN PRIVATE KEY")
    return json.loads(done.stdout)


def _verdicts(report: Object, rule: str) -> dict[str, str]:
    return {
        each["subject"].partition("/")[2]: each["severity"] if each["status"] == "FAIL" else each["status"]
        for each in report["results"]
        if each["rule"] == rule and not each["not_checked"]
    }


def _name_items(folder: Path, *names: str, more: str = "") -> None:
    (folder / "sim.toml").write_text(f"urls = {[f'http://{name}:8080/items' for name in names]}\n{more}")


def _liveness(**probe: Object) -> Object:
    return {"livenessProbe": probe | {"periodSeconds": 2, "timeoutSeconds": 2}}


@pytest.mark.recorded
def test_only_a_probe_that_the_process_answers_restarts_it_when_it_hangs(tmp_path: Path) -> None:
    ready_soon = {"readinessProbe": READY["readinessProbe"] | {"timeoutSeconds": 2}}
    applications = [
        web("asked", "", READY | _liveness(httpGet={"path": "/live", "port": 8080})),
        web("knocked", "", READY | _liveness(tcpSocket={"port": 8080})),
        web("unprobed", "", READY),
        web("spare", "", ready_soon, replicas=2),
    ]

    report = _verify(tmp_path, applications, 0, "--drills=freeze")
    keep_run("freeze", tmp_path / _LATEST)

    expected = {"asked": "PASS", "knocked": "warning", "unprobed": "warning", "spare": "note"}
    assert _verdicts(report, "hang-not-restarted") == expected


@pytest.mark.recorded
def test_a_watch_must_return_after_the_api_server_has_refused_it(tmp_path: Path) -> None:
    rbac = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "news", "namespace": "default"}}
    rules = [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["watch", "patch"]}]
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "news"}
    access = [
        rbac | {"apiVersion": "v1", "kind": "ConfigMap"},
        rbac | {"kind": "Role", "rules": rules},
        rbac | {"kind": "RoleBinding", "roleRef": role, "subjects": [{"kind": "ServiceAccount", "name": "default"}]},
    ]
    applications = [access, web("quitter", "watches gives-up", READY), web("stayer", "watches", READY)]

    report = _verify(tmp_path, applications, 0, "--drills=cut,silence,api-outage")
    keep_run("api-outage", tmp_path / _LATEST)

    failures = [(each["subject"], each["aspect"]) for each in report["results"] if each["status"] == "FAIL"]
    assert failures == [("Deployment default/quitter", "refused connection to the API server")]
    assert _verdicts(report, "does-not-reconnect")["stayer"] == "PASS"


@pytest.mark.recorded
def test_one_that_serves_without_its_backend_must_start_without_it(tmp_path: Path) -> None:
    clients = {"a-waits": "falls-back awaits-backend", "a-starts": "falls-back", "a-needs": "awaits-backend"}
    _name_items(tmp_path, *clients)
    applications = [web("a-backend", "", READY), *(web(name, how, READY) for name, how in clients.items())]

    report = _verify(tmp_path, applications, 1, "--drills=outage+delete")
    keep_run("outage-and-delete", tmp_path / _LATEST)

    assert _verdicts(report, "cannot-start-without") == {"a-waits": "error", "a-starts": "PASS"}
    assert set(_verdicts(report, "does-not-recover").values()) == {"PASS"}


@pytest.mark.recorded
@pytest.mark.alone
def test_retries_multiply_the_calls_and_keep_a_backend_overloaded(tmp_path: Path) -> None:
    applications = [
        *(web(f"{group}-backend", "has-one-thread", READY) for group in "ab"),
        web("a-eager", "retries", READY),
        web("b-calm", "", READY),
    ]
    objective = "{p99_ms = 500, rate_per_s = 20}"
    _name_items(tmp_path, "a-eager", "b-calm", more=f"[objectives]\na-eager = {objective}\nb-calm = {objective}")

    report = _verify(tmp_path, applications, 1, "--drills=slow+load")
    keep_run("slow-under-load", tmp_path / _LATEST)

    assert _verdicts(report, "retries-multiply-calls") == {"a-eager": "warning", "b-calm": "PASS"}
    assert _verdicts(report, "outage-outlasts-its-cause") == {"a-eager": "error", "b-calm": "PASS"}


def test_a_time_budget_lists_what_it_has_left(tmp_path: Path) -> None:
    report = _verify(tmp_path, [web("alone", "", READY)], 0, "--minutes=0.1", "--drills=freeze,rollout,delete")

    (left,) = (each for each in report["results"] if each["rule"] == "drill-out-of-time")
    assert left["message"] == "No time was left for: rollout, freeze."
    assert "--minutes left no time for rollout (alone), freeze (alone)" in report["notes"]


def test_time_to_spare_goes_to_further_pairs(tmp_path: Path) -> None:
    _name_items(tmp_path, "a-client")
    applications = [web("a-backend", "", READY), web("a-client", "falls-back", READY)]

    report = _verify(tmp_path, applications, 0, "--minutes=30")

    assert "with time to spare, sim also ran outage+kill (a-backend, a-client)" in report["notes"]
    assert not [each for each in report["results"] if each["rule"] == "drill-out-of-time"]
