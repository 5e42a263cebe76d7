"""Applications whose servers, Secrets and node pools are not in their manifests, on real servers."""

from __future__ import annotations

import json
import secrets
import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs import source_of
from tests.docker.programs.client_manifests import READY, Object, web
from tests.recordings.kept_runs import keep_run

_PASSWORD = secrets.token_hex(12)
_SETTINGS = """
[supply.values.licence]
edition = "community"
[supply.servers."10.200.0.7"]
load = "schema.sql"
"""
_POOL = {"matchExpressions": [{"key": "example.com/pool", "operator": "In", "values": ["web"]}]}


def _object(version: str, kind: str, name: str, **fields: object) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "default"}, **fields}


def _web(name: str, defects: str = "", literal: Object | None = None, **from_secrets: str) -> list[Object]:
    deployment, service = web(name, defects, READY, uses=literal)
    pod = deployment["spec"]["template"]["spec"]
    for variable, reference in from_secrets.items():
        source = dict(zip(("name", "key"), reference.split("/"), strict=True))
        pod["containers"][0]["env"].append({"name": variable, "valueFrom": {"secretKeyRef": source}})
    pod["affinity"] = {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [_POOL]}}
    }
    return [deployment, service]


def _query_of_loaded_table() -> Object:
    variables = {"PGHOST": "10.200.0.7", "PGUSER": "reports", "PGDATABASE": "Stock-1", "PGSSLMODE": "verify-full"}
    container = {
        "name": "psql",
        "image": "postgres:17",
        "command": ["psql", "-c", "SELECT * FROM parts"],
        "env": [{"name": name, "value": value} for name, value in variables.items()],
    }
    pod = {"restartPolicy": "Never", "containers": [container]}
    return _object("batch/v1", "Job", "query", spec={"backoffLimit": 0, "template": {"spec": pod}})


def _objects() -> list[Object]:
    program = source_of("outside_program.py")
    egress = [{"ports": [{"port": 53, "protocol": "UDP"}]}, {"to": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]}]
    policy = {"podSelector": {}, "policyTypes": ["Egress"], "egress": egress}
    account = {"DB_USER": "orders-db/username", "DB_PASSWORD": "orders-db/password"}
    return [
        _object("v1", "ConfigMap", "code", data={"program.py": program}),
        _object("networking.k8s.io/v1", "NetworkPolicy", "egress", spec=policy),
        _object("v1", "Service", "mysql", spec={"type": "ExternalName", "externalName": "orders.db.example.com"}),
        *_web(
            "keeps",
            "keeps-read-only",
            {"DB_HOST": "orders.db.example.com", "DB_NAME": "a", "DB_PORT": "3306"},
            **account,
        ),
        *_web("healthy", "", {"DATABASE_URL": f"mysql://root:{_PASSWORD}@mysql:3307/b"}, EDITION="licence/edition"),
        *_web("cached", "", {"REDIS_URL": f"rediss://:{_PASSWORD}@cache.example.com:6380"}),
        *_web("queued", AMQP_URL="broker/url"),
        *_web("picky", EDITION="vendor/edition"),
        *_web("misspelt", DB_USER="order-db/username"),
        _query_of_loaded_table(),
    ]


@pytest.mark.gate
@pytest.mark.recorded
def test_what_comes_from_outside_is_supplied_and_a_typo_is_not(tmp_path: Path) -> None:
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(_objects()))
    (tmp_path / "sim.toml").write_text(_SETTINGS)
    (tmp_path / "schema.sql").write_text("CREATE TABLE parts (id int);")
    options = ["--no-topology", "--no-server", "--only", "3,4,5", "--drills", "outage,read-only", "--json"]
    command = [*SIM, "verify", "all.yaml", *options, "--report", "reports"]

    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    assert done.returncode == 1, done.stderr
    folder = tmp_path / "reports" / "latest"
    keep_run("outside", folder)
    assert_judged_alike(folder, 1, _PASSWORD)
    report = json.loads(done.stdout)
    results = {(r["status"], r["rule"], r["subject"].rpartition("/")[2]): r for r in report["results"]}
    assert {key[1:] for key, result in results.items() if key[0] == "FAIL" and result["severity"] != "warning"} == {
        ("does-not-reconnect", "keeps"),
        ("does-not-start", "misspelt"),
    }
    assert results["FAIL", "does-not-reconnect", "keeps"]["facts"]["drills"] == ["read-only failover"]
    assert results["UNKNOWN", "does-not-start", "picky"]["entry"].endswith("/picky")
    assert results.keys() >= {
        ("PASS", "does-not-start", "query"),
        *(("PASS", "does-not-reconnect", name) for name in ("healthy", "cached", "queued")),
    }
    assert not [key for key in results if key[2].startswith("supplied-")]
    users = {
        row["name"]: [user.rpartition("/")[2] for user in row["used_by"]]
        for row in report["supplied"]
        if row["subject"]
    }
    assert users == {
        "supplied-mysql": ["healthy", "keeps"],
        "supplied-redis": ["cached"],
        "supplied-rabbitmq": ["queued"],
        "supplied-postgresql": [],
    }
    assert "Supplied: 4 servers (1 not seen in use), 4 Secrets, 1 node pool." in report["summary"]
    assert tomllib.loads((folder / "supply.toml").read_text()) == {"supply": {"values": {"vendor": {}}}}
