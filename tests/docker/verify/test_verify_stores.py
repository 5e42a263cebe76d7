"""``sim verify`` on a real server of each kind: writes on emptyDir are reported lost, and on a PVC none is."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from sim.servers.stores import STORES
from tests.docker.kept import SIM
from tests.docker.server_samples import PASSWORD, SAMPLES
from tests.docker.shared_cluster import skip_without_cluster


def _objects(software, volume):
    image, directory, variables, arguments = SAMPLES[software]
    name, port = f"on-{volume.lower()}", STORES[software].port
    container = {
        "name": "server",
        "image": image,
        "args": arguments,
        "env": [{"name": key, "value": value} for key, value in variables.items()],
        "ports": [{"containerPort": port}],
        "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1},
        "volumeMounts": [{"name": "data", "mountPath": directory}],
    }
    pod = {"containers": [container], "securityContext": {} if STORES[software].starts_as_root else {"fsGroup": 1000}}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"serviceName": name, "selector": {"matchLabels": {"app": name}}, "template": template}
    if volume == "pvc":
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        spec["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
    else:
        pod["volumes"] = [{"name": "data", "emptyDir": {}}]
    metadata = {"name": name, "namespace": software}
    yield {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec}
    service = {"selector": {"app": name}, "ports": [{"port": port}]}
    yield {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": service}


def _client_that_waits_for_the_journal():
    """Without one, a killed MongoDB may lose what it has acknowledged last. Only the connection string matters."""
    url = f"mongodb://shop:{PASSWORD}@on-pvc:27017/?journal=true"
    container = {"name": "shop", "image": "example.invalid/shop:1", "env": [{"name": "MONGO_URL", "value": url}]}
    template = {"metadata": {"labels": {"app": "shop"}}, "spec": {"containers": [container]}}
    spec = {"selector": {"matchLabels": {"app": "shop"}}, "template": template}
    metadata = {"name": "shop", "namespace": "mongodb"}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}


def _verified(manifests, reports):
    command = [*SIM, "verify", str(manifests), "--no-topology", "--only", "starts,survives", "--json"]
    command += ["--drills", "kill,drain,delete,rollout"]
    done = subprocess.run([*command, "--report", str(reports)], capture_output=True, text=True, check=False)
    assert done.stdout, done.stderr
    assert PASSWORD not in done.stdout + done.stderr
    return done.returncode, json.loads(done.stdout)["results"]


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    """One cluster for all: its start takes longer than a drill."""
    folder = tmp_path_factory.mktemp("stores")
    objects = [each for software in SAMPLES for volume in ("emptyDir", "pvc") for each in _objects(software, volume)]
    objects.append(_client_that_waits_for_the_journal())
    (folder / "stores.yaml").write_text(yaml.safe_dump_all(json.loads(json.dumps(objects))))
    return _verified(folder / "stores.yaml", folder / "reports")[1]


@pytest.mark.parametrize("software", [name for name, store in STORES.items() if store.ledger])
def test_writes_are_lost_on_empty_dir_and_kept_on_a_pvc(results, software):
    def writes(name):
        own = (each for each in results if each["subject"] == f"StatefulSet {software}/{name}")
        return {each["aspect"]: each for each in own if each["rule"] == "writes-lost"}

    lost, kept = writes("on-emptydir")["node drained"], writes("on-pvc")
    assert lost["status"] == "FAIL"
    assert lost["numbers"]["lost"] > 0
    assert {drill: each["status"] for drill, each in kept.items()} == dict.fromkeys(
        ("pod killed", "node drained", "rollout"), "PASS"
    )
    assert all(each["numbers"]["acknowledged"] > 0 == each["numbers"]["lost"] for each in kept.values())


def test_sentinel_fails_over_without_an_error(tmp_path):
    code, found = _verified(Path(__file__).with_name("sentinel.yaml"), tmp_path)

    assert [each for each in found if each["status"] == "FAIL" and each["severity"] != "warning"] == []
    assert code == 0
    written = {
        each["aspect"] for each in found if each["rule"] == "writes-lost" and each["numbers"].get("acknowledged")
    }
    assert written == {"pod killed", "node drained", "pod deleted", "rollout"}
    history = map(json.loads, (tmp_path / "latest" / "history.jsonl").read_text().splitlines())
    primaries = {each["detail"]["primary"] for each in history if each["detail"].get("primary")}
    assert len(primaries) > 1, "no other pod ever became the primary"


def test_the_quick_run_finds_what_the_complete_one_does(tmp_path):
    """Two caches of one shape, with a readiness delay, whose rollout waits for the old pod's volume."""
    skip_without_cluster()
    container = {
        "name": "redis",
        "image": "redis:7",
        "args": ["--appendonly", "yes"],
        "readinessProbe": {"tcpSocket": {"port": 6379}, "initialDelaySeconds": 15, "periodSeconds": 1},
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    objects = []
    for name in ("first", "second"):
        pod = {"containers": [container], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]}
        labels = {"app": name}
        specs = {
            "Deployment": {
                "selector": {"matchLabels": labels},
                "template": {"metadata": {"labels": labels}, "spec": pod},
            },
            "Service": {"selector": labels, "ports": [{"port": 6379}]},
            "PersistentVolumeClaim": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
        }
        objects += (
            {
                "apiVersion": "apps/v1" if kind == "Deployment" else "v1",
                "kind": kind,
                "metadata": {"name": name},
                "spec": spec,
            }
            for kind, spec in specs.items()
        )
    (tmp_path / "all.yaml").write_text("\n---\n".join(map(json.dumps, objects)))

    def failures(*options):
        words = [*SIM, "verify", "all.yaml", "--no-topology", "--only", "5", "--drills", "kill,rollout,power-loss"]
        done = subprocess.run([*words, "--json", *options], cwd=tmp_path, capture_output=True, text=True, check=False)
        failed = (each for each in json.loads(done.stdout)["results"] if each["status"] == "FAIL")
        return {(each["rule"], each["subject"].split()[-1], each["severity"]): each for each in failed}

    quick, complete = failures(), failures("--complete")
    assert quick.keys() == complete.keys()
    assert quick.keys() >= {("does-not-recover", "second", "error"), ("unsafe-flush", "second", "warning")}
    assert {key[1] for key, each in quick.items() if each["same_as"]} == {"second"}
    assert not any(each["same_as"] for each in complete.values())
    assert quick["single-point-of-failure", "first", "warning"]["numbers"]["outage_s"] >= 14
