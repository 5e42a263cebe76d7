"""``sim verify`` learns from the servers what workers without HTTP do: each defect is found, and each twin passes."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs import source_of
from tests.docker.programs.client_manifests import Object, _object, _served, _server

_PASSWORD = "opens-nothing-90be"


def _variables(**values: str) -> list[Object]:
    return [{"name": name, "value": value} for name, value in values.items()]


def _worker(name: str, work: str, host: str, defects: str = "") -> Object:
    container = {
        "name": "main",
        "image": "sim/service",
        "command": ["python3", "/code/program.py", work],
        "env": _variables(HOST=host, PASSWORD=_PASSWORD, DEFECTS=defects),
        "volumeMounts": [{"name": "code", "mountPath": "/code"}],
    }
    pod = {"containers": [container], "volumes": [{"name": "code", "configMap": {"name": "code"}}]}
    return _served("Deployment", name, 0, pod)[0]


def _servers() -> list[Object]:
    def ready_at(port: int) -> Object:
        return {"readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 2}}

    redis = {"name": "redis", "image": "redis:7-alpine", "args": ["--requirepass", _PASSWORD]} | ready_at(6379)
    mysql = {"image": "mysql:8.0", "env": _variables(MYSQL_ROOT_PASSWORD=_PASSWORD)} | ready_at(3306)
    account = _variables(RABBITMQ_DEFAULT_USER="till", RABBITMQ_DEFAULT_PASS=_PASSWORD)
    return [
        *(part for name in ("queue", "cache") for part in _served("Deployment", name, 6379, {"containers": [redis]})),
        *_server("db", 3306, "/var/lib/mysql", mysql),
        *_server("broker", 5672, "/var/lib/rabbitmq", {"image": "rabbitmq:3.12", "env": account} | ready_at(5672)),
    ]


def test_the_servers_tell_which_workers_are_rejected_and_which_never_return(tmp_path: Path) -> None:
    program = source_of("worker_program.py")
    objects = [
        _object("v1", "ConfigMap", "code", data={"program.py": program}),
        *_servers(),
        _worker("pops", "pop", "queue", "fails-once"),
        _worker("pops-once", "pop", "queue", "gives-up"),
        _worker("exits", "pop", "queue", "exits"),
        _worker("visits", "visit", "cache"),
        _worker("visits-in-vain", "visit", "cache", "old-password silent"),
        _worker("idles", "idle", "cache"),
        _worker("polls", "poll", "db"),
        _worker("polls-once", "poll", "db", "gives-up"),
        _worker("polls-in-vain", "poll", "db", "old-password"),
        _worker("consumes", "consume", "broker"),
        _worker("consumes-once", "consume", "broker", "gives-up"),
        _worker("consumes-in-vain", "consume", "broker", "old-password silent"),
    ]
    manifests, reports = tmp_path / "all.yaml", tmp_path / "reports"
    manifests.write_text(yaml.safe_dump_all(json.loads(json.dumps(objects))))
    options = ("--no-topology", "--no-server", "--only", "3,5", "--drills", "kill", "--json", "--report", str(reports))

    done = subprocess.run([*SIM, "verify", str(manifests), *options], capture_output=True, text=True, check=False)

    assert done.returncode == 1, done.stderr
    assert_judged_alike(reports / "latest", 1, _PASSWORD)
    results = {(one["rule"], one["subject"].rpartition("/")[2]): one for one in json.loads(done.stdout)["results"]}
    failures = {key: one["severity"] for key, one in results.items() if one["status"] == "FAIL"}
    assert {key: severity for key, severity in failures.items() if severity != "warning"} == {
        **{("login-rejected", f"{name}-in-vain"): "error" for name in ("visits", "polls", "consumes")},
        **{("does-not-reconnect", f"{name}-once"): "error" for name in ("pops", "polls", "consumes")},
        ("writes-lost", "queue"): "critical",
    }
    assert {name for rule, name in failures if rule in {"login-rejected", "does-not-reconnect"}}.isdisjoint(
        {"idles", "visits"}
    )
    assert {results["does-not-reconnect", name]["status"] for name in ("pops", "polls", "consumes", "exits")} == {
        "PASS"
    }
    assert "recovered by restarting" in results["does-not-reconnect", "exits"]["message"]
    assert failures["writes-lost", "cache"] == "warning"
    assert "needs no volume" in results["writes-lost", "cache"]["mend"]
