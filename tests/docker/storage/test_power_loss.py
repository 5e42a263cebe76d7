"""A real power loss and a really full cache: in ``sim verify``, and on a stack that has to outlive them."""

from __future__ import annotations

import json
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest
import yaml

from sim.clock import SystemClock
from sim.engine import labels
from sim.engine.connection import connect
from sim.stacks.loop_disks import disk
from sim.stacks.power_loss import NoDiskError
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM, kept_stack
from tests.recordings.kept_runs import keep_run

_PASSWORD = "opens-nothing-41c7"
_MYSQL = ("mysql:8.0", 3306, "/var/lib/mysql", {"MYSQL_ROOT_PASSWORD": _PASSWORD})
_MARIADB = ("mariadb:11", 3306, "/var/lib/mysql", {"MARIADB_ROOT_PASSWORD": _PASSWORD})
_POSTGRES = ("postgres:16", 5432, "/var/lib/postgresql/data", {"POSTGRES_PASSWORD": _PASSWORD})
_REDIS = ("redis:7", 6379, "/data", {})
_RABBITMQ = (
    "rabbitmq:3.12",
    5672,
    "/var/lib/rabbitmq",
    {"RABBITMQ_DEFAULT_USER": "shop", "RABBITMQ_DEFAULT_PASS": _PASSWORD},
)
_MINIO = ("minio/minio", 9000, "/data", {"MINIO_ROOT_USER": "shop", "MINIO_ROOT_PASSWORD": _PASSWORD})
_SERVERS = {
    "mysql": (_MYSQL, ""),
    "mysql-binlog": (_MYSQL, "--sync-binlog=0"),
    "mariadb": (_MARIADB, ""),
    "mariadb-late": (_MARIADB, "--innodb-flush-log-at-trx-commit=2 --innodb-flush-log-at-timeout=600"),
    "postgres": (_POSTGRES, ""),
    "postgres-never": (_POSTGRES, "-c fsync=off"),
    "redis": (_REDIS, "--appendonly yes --appendfsync always --maxmemory 32mb --maxmemory-policy allkeys-lru"),
    "redis-never": (_REDIS, "--appendonly yes --appendfsync no --maxmemory 96mb --maxmemory-policy allkeys-lru"),
    "redis-refusing": (_REDIS, "--maxmemory 32mb"),
    "rabbitmq": (_RABBITMQ, ""),
    "minio": (_MINIO, "server /data"),
}
_FRAGILE = """
find /data -name 'note-*' -empty | grep -q . && echo a note is empty && exit 1
while sleep 0.3; do echo text > /data/new; mv /data/new /data/note-`date +%s%N`; done &
exec redis-server --appendonly yes --appendfsync always --maxmemory 32mb
"""
"""It renames files that it has not synced, and a power loss leaves those empty."""
_STACK = "power-loss"


def _objects(name):
    (image, port, directory, variables), arguments = _SERVERS[name]
    container = {
        "name": "server",
        "image": image,
        "args": arguments.split(),
        "env": [{"name": key, "value": value} for key, value in variables.items()],
        "ports": [{"containerPort": port}],
        "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1},
        "resources": {"limits": {"memory": "96Mi"}} if name.startswith("redis") else {},
        "volumeMounts": [{"name": "data", "mountPath": directory, "subPath": "own" * name.startswith("postgres")}],
    }
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = {
        "serviceName": "store",
        "selector": {"matchLabels": {"app": "store"}},
        "template": {"metadata": {"labels": {"app": "store"}}, "spec": {"containers": [container]}},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    metadata = {"name": "store", "namespace": name}
    yield {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec}
    service = {"selector": {"app": "store"}, "ports": [{"port": port}]}
    yield {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": service}


def _loop_devices():
    """By their backing files: other runs on this machine use the same numbers."""
    found = set()
    for each in Path("/sys/block").glob("loop*/loop/backing_file"):
        with suppress(OSError):  # it has just been detached
            found.add(each.read_text())
    return found - {""}


def _are_gone(before):
    return poll(lambda: _loop_devices() <= before, SystemClock(), deadline_s=DEADLINE_S)


def _verify(folder, names, drills):
    objects = json.loads(json.dumps([each for name in names for each in _objects(name)]))
    (folder / "stores.yaml").write_text(yaml.safe_dump_all(objects))
    command = [*SIM, "verify", str(folder / "stores.yaml"), "--no-topology", "--no-server", "--only", "1,3,5"]
    return [*command, "--drills", drills, "--report", str(folder / "reports")]


@pytest.fixture(scope="module")
def found(tmp_path_factory):
    """By a server's name and a rule. One cluster for all: its start takes longer than a drill."""
    folder, before = tmp_path_factory.mktemp("power"), _loop_devices()
    command = [*_verify(folder, _SERVERS, "power-loss,memory"), "--json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.stdout, done.stderr
    keep_run("power-loss", folder / "reports" / "latest")
    assert _are_gone(before)
    assert_judged_alike(folder / "reports" / "latest", done.returncode, _PASSWORD)
    results = json.loads(done.stdout)["results"]
    return lambda name, rule: [e for e in results if (e["subject"], e["rule"]) == (f"StatefulSet {name}/store", rule)]


@pytest.mark.gate
@pytest.mark.recorded
@pytest.mark.parametrize("name", ["mysql", "mariadb", "postgres", "redis", "rabbitmq"])
def test_a_server_that_syncs_loses_nothing(found, name):
    (kept,) = found(name, "writes-lost")
    assert (kept["status"], kept["aspect"], kept["numbers"]["lost"]) == ("PASS", "power lost", 0)
    assert "an unsynced one was lost" in " ".join(kept["evidence"])
    assert {each["status"] for each in found(name, "unsafe-flush")} <= {"PASS"}


@pytest.mark.gate
@pytest.mark.parametrize(("name", "severity"), [("mariadb-late", "warning"), ("postgres-never", "critical")])
def test_one_that_does_not_has_one_finding_with_the_count(found, name, severity):
    (lost,) = found(name, "unsafe-flush")
    assert (lost["status"], lost["severity"]) == ("FAIL", severity)
    assert 0 < lost["numbers"]["lost"] < lost["numbers"]["acknowledged"]
    assert found(name, "writes-lost") == []


@pytest.mark.gate
@pytest.mark.parametrize(
    ("name", "setting", "instead"),
    [
        # InnoDB syncs each commit's mark with the next write, so only the latest commits need the binary log.
        ("mysql-binlog", "sync_binlog=0", "none were lost in this drill"),
        # The kernel may have written back a part of the append-only file.
        ("redis-never", "appendfsync no", "Bad file format reading the append only file"),
    ],
)
def test_where_the_moment_of_the_cut_decides_the_finding_says_what_happened(found, name, setting, instead):
    (unsafe,) = found(name, "unsafe-flush")
    assert (unsafe["status"], unsafe["severity"], setting in unsafe["message"]) == ("FAIL", "warning", True)
    if numbers := unsafe["numbers"]:
        assert 0 < numbers["lost"] < numbers["acknowledged"]
    assert (instead in " ".join(unsafe["evidence"])) == (not numbers)
    assert found(name, "writes-lost") == []


@pytest.mark.gate
def test_a_cache_is_killed_only_if_its_bound_is_not_below_its_limit_and_comes_back(found):
    (evicting,), (refusing,), (killed,) = (
        found(name, "cache-outgrows-limit") for name in ("redis", "redis-refusing", "redis-never")
    )
    assert (evicting["status"], refusing["status"], killed["status"]) == ("PASS", "PASS", "FAIL")
    assert evicting["numbers"]["evicted"] > 0
    assert "refused" in refusing["message"]
    assert (killed["severity"], "OOMKilled after" in killed["message"]) == ("error", True)
    assert [each["status"] for each in found("redis-never", "does-not-recover")] == ["PASS"]


@pytest.mark.gate
def test_the_object_store_may_lose_its_latest_uploads_by_design(found):
    assert [each["severity"] for each in found("minio", "unsafe-flush")] == ["warning"]
    assert found("minio", "writes-lost") == []


def test_a_server_that_cannot_start_on_what_is_left_is_an_error_and_gets_its_files_back(tmp_path):
    command = _verify(tmp_path, ["redis"], "power-loss")
    server, service = yaml.safe_load_all((tmp_path / "stores.yaml").read_text())
    server["spec"]["template"]["spec"]["containers"][0] |= {"command": ["sh", "-c", _FRAGILE], "args": []}
    (tmp_path / "stores.yaml").write_text(yaml.safe_dump_all([server, service]))

    done = subprocess.run([*command, "--json"], capture_output=True, text=True, check=False)

    (down,) = (each for each in json.loads(done.stdout)["results"] if each["rule"] == "does-not-recover")
    assert (done.returncode, down["status"], down["aspect"]) == (1, "FAIL", "power lost")
    assert "a note is empty" in " ".join(down["evidence"])
    history = map(json.loads, (tmp_path / "reports" / "latest" / "history.jsonl").read_text().splitlines())
    assert [each["detail"]["change"] for each in history if each["op"] == "pod"][-1] == "ready"


@pytest.mark.parametrize("sent", [signal.SIGKILL, signal.SIGINT], ids=["kill", "ctrl-c"])
def test_no_loop_device_outlives_a_verification_that_gets_a_signal(tmp_path, sent):
    before = _loop_devices()
    with subprocess.Popen(_verify(tmp_path, ["redis"], "power-loss"), stderr=subprocess.PIPE, text=True) as process:
        assert any("power lost: " in line for line in process.stderr), "it ended before its drill"
        assert poll(lambda: bool(_loop_devices() - before), SystemClock(), deadline_s=DEADLINE_S)
        process.send_signal(sent)
        assert "Traceback" not in process.stderr.read()
    assert _are_gone(before)


@pytest.fixture(scope="module")
def stack(tmp_path_factory):
    options = ("--env", "staging", "--only", "questions-service-mysql,contacts-service-mysql")
    with kept_stack(tmp_path_factory.mktemp("state"), _STACK, *options) as started:
        yield started


def test_a_kept_stack_is_not_touched_where_loop_devices_are_denied(stack, monkeypatch):
    monkeypatch.setattr(disk, "_LOOP_DEVICES", ())
    server = stack.plan.of_kind("mysql")[0].name
    before = stack.control.state(server)
    with pytest.raises(NoDiskError, match=r"loop device .*not permitted"):
        stack.control.volatile_disks([server])
    assert stack.control.state(server) == before


@pytest.mark.parametrize("ending", [signal.SIGINT, signal.SIGKILL, None], ids=["ctrl-c", "kill", "to its end"])
def test_a_kept_stack_has_its_data_and_no_disk_however_the_drill_ends(stack, tmp_path, ending):
    client, before, servers = connect(), _loop_devices(), stack.plan.of_kind("mysql")
    ours, on_disk = f"{labels.STACK}={_STACK}", f"{labels.ROLE}={labels.ROLE_ON_DISK}"

    def parts():
        containers = {each["Id"]: each["State"] for each in client.api.containers(all=True, filters={"label": ours})}
        return containers, {each.name for each in client.volumes.list(filters={"label": ours})}

    def ledger(server):
        return stack.servers.sql(server.name).ledger_store(server.facts["schema"], f"kept_{ending and int(ending)}")

    at_first = parts()
    assert [ledger(each).write("mine").outcome for each in servers] == ["OK", "OK"]
    command = [*SIM, "run", "failover/mysql-power-loss", "--stack", _STACK, "--report", str(tmp_path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as run:
        if ending:
            running = {"label": [ours, on_disk]}
            assert poll(lambda: len(client.api.containers(filters=running)) == 2, SystemClock(), deadline_s=DEADLINE_S)
            assert _loop_devices() - before
            run.send_signal(ending)
        said = run.communicate()[0]
    assert run.returncode == {signal.SIGINT: 130, signal.SIGKILL: -9, None: 0}[ending], said
    assert poll(lambda: parts() == at_first, SystemClock(), deadline_s=DEADLINE_S), parts()
    assert _are_gone(before)
    for each in servers:
        stack.wait_ready(each.name)
        assert ledger(each).inventory() == {"mine": True}
