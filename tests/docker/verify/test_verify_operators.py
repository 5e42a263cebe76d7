"""Databases that a real operator runs: CloudNativePG, which sim installs, and one that the manifests bring."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs import source_of
from tests.docker.programs.client_manifests import Object, web

_SYNCHRONOUS = {"synchronous": {"method": "any", "number": 1}}
_WRITE, _READ = "INSERT INTO visits DEFAULT VALUES", "SELECT count(*) FROM visits"


def _object(version: str, kind: str, name: str, **fields: object) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "default"}, **fields}


def _cluster(name: str, instances: int, **more: object) -> Object:
    table = ["CREATE TABLE visits (id serial)", "ALTER TABLE visits OWNER TO app"]
    spec = {
        "instances": instances,
        "storage": {"size": "1Gi", "storageClass": "gp3"},
        "bootstrap": {"initdb": {"postInitApplicationSQL": table}},
    }
    return _object("postgresql.cnpg.io/v1", "Cluster", name, spec=spec | more)


def _client(name: str, service: str, statement: str) -> Object:
    secret = {"name": f"{service.rpartition('-')[0]}-app", "key": "password"}
    script = f"trap exit TERM; while sleep 1; do psql -h $DB_HOST -U app -c '{statement}'; done"
    variables = [
        {"name": "DB_HOST", "value": service},
        {"name": "PGCONNECT_TIMEOUT", "value": "2"},
        {"name": "PGPASSWORD", "valueFrom": {"secretKeyRef": secret}},
    ]
    container = {"name": "client", "image": "postgres:17", "command": ["sh", "-c", script], "env": variables}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    return _object(
        "apps/v1", "Deployment", name, spec={"selector": {"matchLabels": {"app": name}}, "template": template}
    )


def _verify(folder: Path, objects: list[Object], exit_code: int, *options: str) -> Object:
    (folder / "k8s").mkdir()
    for body in objects:
        (folder / "k8s" / f"{body['kind']}-{body['metadata']['name']}.yaml").write_text(yaml.safe_dump(body))
    command = [*SIM, "verify", "k8s", "--no-topology", "--json", "--report", "reports", *options]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == exit_code, done.stderr
    assert_judged_alike(folder / "reports" / "latest", exit_code, "PRIVATE KEY")
    return json.loads(done.stdout)


def _results(report: Object, status: str) -> dict[tuple[str, str, str], Object]:
    return {
        (result["rule"], result["subject"].rpartition("/")[2], result["aspect"]): result
        for result in report["results"]
        if result["status"] == status
    }


def _errors(report: Object) -> dict[tuple[str, str, str], Object]:
    return {key: each for key, each in _results(report, "FAIL").items() if each["severity"] in {"error", "critical"}}


def test_asynchronous_replicas_lose_writes_in_a_partition_and_synchronous_ones_do_not(tmp_path: Path) -> None:
    objects = [_cluster("lagging", 2), _cluster("waiting", 3, postgresql=_SYNCHRONOUS)]

    report = _verify(tmp_path, objects, 1, "--only", "3,5", "--drills", "partition")

    errors, passed = _errors(report), _results(report, "PASS")
    assert errors.keys() == {("writes-lost", "lagging", "partition")}
    (loss,) = errors.values()
    assert loss["numbers"]["lost"] > 0
    assert loss["file"].endswith("Cluster-lagging.yaml")
    assert "spec.postgresql.synchronous" in loss["mend"]
    assert passed["writes-lost", "waiting", "partition"]["numbers"]["acknowledged"] > 0
    assert passed["no-failover", "waiting", ""]["numbers"]["failover_s"] > 0
    assert any("sim installed CloudNativePG" in note for note in report["notes"])


def test_a_healthy_cluster_passes_every_drill(tmp_path: Path) -> None:
    objects = [
        _cluster("orders-db", 3, postgresql=_SYNCHRONOUS),
        _client("writer", "orders-db-rw", _WRITE),
        _client("reports", "orders-db-r", _READ),
    ]

    report = _verify(tmp_path, objects, 0)

    passed = _results(report, "PASS")
    for drill in ("pod killed", "node drained", "pod deleted", "partition"):
        assert passed["writes-lost", "orders-db", drill]["numbers"]["acknowledged"] > 0
    assert passed["service-interrupted", "orders-db", "node drained"]["numbers"]["failover_s"] > 0
    assert ("writes-reach-replicas", "orders-db-rw", "") in passed
    assert "1 of 1 stateful server was drilled" in report["summary"]


def test_one_instance_is_a_single_point_of_failure_and_its_pdb_blocks_a_drain(tmp_path: Path) -> None:
    objects = [_cluster("alone", 1), _cluster("drainable", 1, enablePDB=False)]

    report = _verify(tmp_path, objects, 1, "--only", "3,5", "--drills", "kill,drain")

    assert _errors(report).keys() == {("drain-blocked", "alone", "node drained")}
    single = _results(report, "FAIL")["single-point-of-failure", "alone", ""]
    assert (tmp_path / single["file"]).read_text().splitlines()[single["line"] - 1].strip() == "instances: 1"
    assert "spec.instances" in single["mend"]
    assert ("writes-lost", "drainable", "node drained") in _results(report, "PASS")


def test_an_application_that_writes_to_the_service_for_reading(tmp_path: Path) -> None:
    """One is its database's only client. The other is told from a reader only by the replica's log."""
    objects = [
        _cluster("first", 2),
        _client("only", "first-r", _WRITE),
        _cluster("second", 2),
        _client("right", "second-rw", _WRITE),
        _client("wrong", "second-r", _WRITE),
        _client("reports", "second-ro", _READ),
    ]

    errors = _errors(_verify(tmp_path, objects, 1, "--only", "3,5", "--drills", "outage"))

    assert errors.keys() == {("writes-reach-replicas", "first-r", ""), ("writes-reach-replicas", "second-r", "")}
    wrong = errors["writes-reach-replicas", "second-r", ""]
    assert wrong["file"].endswith("Cluster-second.yaml")
    assert wrong["mend"] == "Point DB_HOST of wrong at the Service second-rw."


def test_what_the_operator_rejects_fails_and_what_does_not_start_is_unknown(tmp_path: Path) -> None:
    recovery = {"recovery": {"source": "old", "owner": "shop", "secret": {"name": "from-terraform"}}}
    store = {"destinationPath": "s3://backups", "s3Credentials": {"inheritFromIAMRole": True}}
    pooler = {"cluster": {"name": "restored"}, "instances": 1, "pgbouncer": {}}
    objects = [
        _cluster("impossible", 1, postgresql=_SYNCHRONOUS),
        _cluster("custom", 1, imageName="example.invalid/postgres-with-extras:17"),
        _cluster("broken", 1, bootstrap={"initdb": {"postInitSQL": ["SELEKT"]}}),
        _cluster("restored", 1, bootstrap=recovery, externalClusters=[{"name": "old", "barmanObjectStore": store}]),
        _object("postgresql.cnpg.io/v1", "Pooler", "pool", spec=pooler),
    ]

    report = _verify(tmp_path, objects, 1, "--only", "1,3")

    assert {subject for _, subject, _ in _errors(report)} == {"impossible"}
    unknown = _results(report, "UNKNOWN")
    assert [unknown["does-not-start", name, ""]["not_checked"] for name in ("custom", "broken")] == [None, None]
    assert _results(report, "PASS").keys() >= {("does-not-start", "restored", ""), ("does-not-start", "pool", "")}


def _with_certificate(name: str, **more: object) -> list[Object]:
    """Its issuer is not in the manifests, and its pod does not start without the Secret."""
    spec = {"secretName": name, "dnsNames": ["shop.example"], "issuerRef": {"kind": "ClusterIssuer", "name": "acme"}}
    script = "grep -q CERTIFICATE /tls/tls.crt && exec sleep 600"
    mount = {"name": "tls", "mountPath": "/tls"}
    deployment, _ = web(name, "", {"command": ["sh", "-c", script], "volumeMounts": [mount]})
    deployment["spec"]["template"]["spec"]["volumes"] = [{"name": "tls", "secret": {"secretName": name}}]
    return [_object("cert-manager.io/v1", "Certificate", name, spec=spec | more), deployment]


def test_cert_manager_issues_a_certificate_and_rejects_one_that_is_too_short_lived(tmp_path: Path) -> None:
    brief, _ = _with_certificate("brief", duration="5m")

    report = _verify(tmp_path, [*_with_certificate("web"), brief], 1, "--only", "1,3")

    assert {subject for _, subject, _ in _errors(report)} == {"brief"}
    assert ("does-not-start", "web", "") in _results(report, "PASS")
    assert any("signed by an authority of sim's" in note for note in report["notes"])


def _own_operator() -> list[Object]:
    rbac = "rbac.authorization.k8s.io"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    definition = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Cache", "plural": "caches"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    rule = {"apiGroups": ["", "apps", "example.com"], "resources": ["*"], "verbs": ["list", "create", "patch"]}
    role = {"apiGroup": rbac, "kind": "ClusterRole", "name": "caches"}
    account = {"kind": "ServiceAccount", "name": "default", "namespace": "default"}
    program = source_of("operator_program.py")
    return [
        _object("apiextensions.k8s.io/v1", "CustomResourceDefinition", "caches.example.com", spec=definition),
        _object(f"{rbac}/v1", "ClusterRole", "caches", rules=[rule]),
        _object(f"{rbac}/v1", "ClusterRoleBinding", "caches", roleRef=role, subjects=[account]),
        _object("v1", "ConfigMap", "code", data={"program.py": program}),
        web("operator", "", {})[0],
    ]


def test_what_the_manifests_own_operator_creates_is_drilled(tmp_path: Path) -> None:
    caches = [
        _object("example.com/v1", "Cache", name, spec={"image": "redis:7-alpine", "persistent": name == "kept"})
        for name in ("kept", "lost")
    ]

    report = _verify(tmp_path, [*_own_operator(), *caches], 0, "--only", "3,5", "--drills", "delete,rollout")

    loss = _results(report, "FAIL")["writes-lost", "lost-redis", "pod deleted"]
    assert loss["file"].endswith("Cache-lost.yaml")
    assert "make the change in Cache default/lost" in loss["mend"]
    assert ("writes-lost", "kept-redis", "pod deleted") in _results(report, "PASS")
