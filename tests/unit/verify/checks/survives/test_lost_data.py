"""A server whose data is on no PVC: where its volume belongs, and which failures follow from the loss."""

from __future__ import annotations

from dataclasses import replace

import pytest
import yaml

from sim.checks import operations as ledger
from sim.facts import Problem
from sim.history import Outcome
from sim.manifests.audit.storage_advice import persistence_fix
from sim.verify.checks.against import compare_results
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.clients.reconnects import judge_reconnects
from sim.verify.checks.survives.data.durability import predicted_loss
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.events import operations as ops
from sim.verify.report.causes import cause_keys, causes_of
from sim.verify.saved.inventory import Places, reduced
from tests.unit.samples.auditing import audit_manifests
from tests.unit.samples.verifications.verify_live_sample import NOT_READY, Object, deployment, inventory_of, made, seen
from tests.unit.verify.checks.survives.clients_helpers import SERVICE, STORE, WEB, request, stuck, turn
from tests.unit.verify.checks.survives.survives_helpers import with_ledger
from tests.unit.verify.report.formats.last_screen_helpers import report_of, screen


def on_pvcs(name: str, image: str, *paths: str, replicas: int = 1, **container: object) -> Object:
    mounts = [{"name": f"v{number}", "mountPath": path} for number, path in enumerate(paths)]
    volumes = [{"name": mount["name"], "persistentVolumeClaim": {"claimName": mount["name"]}} for mount in mounts]
    return deployment(name, image, replicas, {"volumes": volumes}, volumeMounts=mounts, **container)


def minio(path: str, replicas: int = 1) -> Object:
    return on_pvcs("db", "minio/minio", path, replicas=replicas, args=["server", "/data"])


@pytest.mark.parametrize(
    ("manifest", "advice"),
    [
        (minio("/export"), "Move the mount of its PVC from /export: set that mountPath to /data."),
        (on_pvcs("db", "mysql:8.4", "/mnt/catalog"), "Move the mount of its PVC from /mnt/catalog"),
        (on_pvcs("db", "mysql:8.4", "/backups", "/srv"), "Move the mount of its PVC from /srv"),
        (on_pvcs("db", "mysql:8.4", "/mysql", args=["--datadir=/var/lib/mysql"]), "Move the mount"),
        (on_pvcs("db", "mysql:8.4", "/backups"), "If a PVC at /backups is meant for its data, move that mount"),
        (on_pvcs("db", "mysql:8.4", "/srv", args=["--log-bin=/srv/bin"]), "If a PVC at /srv"),
        (on_pvcs("db", "mysql:8.4", "/a", "/b"), "If a PVC at /a, /b"),
        (on_pvcs("db", "mysql:8.4"), "Mount a PersistentVolumeClaim"),
    ],
)
def test_a_pvc_without_another_purpose_is_to_be_moved_also_in_a_saved_report(manifest: Object, advice: str) -> None:
    inventory = inventory_of(manifest)
    for server in (*inventory.servers, *reduced(inventory, Places()).servers):
        assert persistence_fix(server).startswith(advice)


def test_a_misplaced_pvc_is_no_change_from_a_report_that_did_not_name_it(tmp_path) -> None:
    def audited(path: str) -> list:
        (tmp_path / "db.yaml").write_text(yaml.safe_dump(minio(path)))
        findings = audit_manifests(tmp_path, tmp_path).findings
        return [finding for finding in findings if finding.rule.name == "data-not-persistent"]

    assert audited("/data") == []
    (finding,) = audited("/export")
    assert (
        causes_of(report_of(finding))[0].title == "The PVC of the object store server db is not at its data directory"
    )
    earlier = replace(finding, facts=replace(finding.facts, problem=Problem.NO_PVC, values=()))
    assert compare_results([earlier], [finding]).unchanged == 1


@pytest.mark.parametrize(
    ("directory", "file", "text", "is_lost"),
    [
        ("/docker-entrypoint-initdb.d", "seed.sh", "mongoimport --file /seed.json", True),
        ("/etc/tls", "ca.pem", "a certificate", True),
        ("/run/secrets", "password", "opens-nothing\n", True),
        ("/etc/mongo", "mongod.conf", "storage: {dbPath: /srv}", False),
    ],
)
def test_only_a_configuration_file_leaves_the_data_directory_in_doubt(directory, file, text, is_lost) -> None:
    pod = {"volumes": [{"name": "files", "configMap": {"name": "files"}}]}
    mongo = deployment("db", "mongo:8", pod=pod, volumeMounts=[{"name": "files", "mountPath": directory}])
    inventory = inventory_of(mongo, made("ConfigMap", "files", data={file: text}))
    assert bool(predicted_loss(inventory.servers[0], Subjects(inventory))) is is_lost


def stays_down(**cause: object) -> list:
    """A drain at 5 s, after which a server with four pods acknowledges no write and cannot be read."""
    history = []
    for observation in with_ledger(loses=False)[:-1]:
        is_healing = observation.detail.get("phase") == "heal"
        detail = {**observation.detail, "wanted": 4, "left": 3}
        if is_healing:
            detail |= NOT_READY | {"reason": "NotAnswering", "message": "", "definite": True} | cause
        fails = is_healing or (observation.op == ledger.WRITE and observation.t_s > 5)
        history.append(replace(observation, detail=detail, outcome=Outcome.FAILED if fails else observation.outcome))
    return history


def test_a_server_that_stays_down_without_its_data_is_one_critical_cause() -> None:
    report = report_of(*judge_survives(stays_down(), inventory_of(minio("/export", replicas=4))))
    (cause,) = causes_of(report)
    assert (cause.key, cause.severity) == ("data-not-persistent/the-object-store", "critical")
    assert [result.rule.name for result in cause.results] == ["writes-lost", "does-not-recover", "service-interrupted"]
    assert cause.fix.startswith("Move the mount")
    assert "does-not-recover/notanswering" in cause_keys(report)(cause.results[1]), "its released key accepts it"


@pytest.mark.parametrize(
    ("manifest", "cause"),
    [
        (minio("/data", replicas=4), {}),
        (minio("/export"), {}),
        (minio("/export", replicas=4), {"reason": "Unschedulable"}),
        (minio("/export", replicas=4), {"doubt": "it is still starting", "definite": False}),
    ],
)
def test_a_server_that_stays_down_for_another_reason_has_lost_nothing(manifest: Object, cause: Object) -> None:
    results = judge_survives(stays_down(**cause), inventory_of(manifest))
    assert {result.rule.name for result in results} == {"does-not-recover", "service-interrupted"}


NO_TABLE = 'PSQLException: ERROR: relation "owners" does not exist'
RECONNECTED = turn(request(7, status=500), seen(ops.WORKS, WEB, at_s=29), drill="failover", hit=[STORE])


@pytest.mark.parametrize(
    ("log", "other_drills", "has_pvc", "follows"),
    [
        (NO_TABLE, [], False, True),
        ("", RECONNECTED, False, True),
        ("", [], False, False),
        ("connection is closed", RECONNECTED, False, False),
        (NO_TABLE, RECONNECTED, True, False),
    ],
)
def test_a_client_that_misses_its_tables_is_listed_under_their_loss(log, other_drills, has_pvc, follows) -> None:
    forgetful = inventory_of(WEB, SERVICE, on_pvcs("store", "postgres:16"))
    careful = inventory_of(WEB, SERVICE, on_pvcs("store", "postgres:16", "/var/lib/postgresql/data"))
    failing = replace(stuck(Outcome.OK), detail={**stuck(Outcome.OK).detail, "log": log})
    history = [*other_drills, *turn(failing, drill="node drained", hit=[STORE])]
    (result,) = judge_reconnects(history, careful if has_pvc else forgetful)
    report = report_of(predicted_loss(forgetful.servers[0], Subjects(forgetful)), result)
    key = "data-not-persistent/postgresql" if follows else "does-not-reconnect"
    assert cause_keys(report)(result) == (key, "does-not-reconnect")
    assert ("reconnect" in result.fix) is not follows


@pytest.mark.parametrize(("last_failure_s", "recovery_s"), [(28, 20.1), (7, None)])
def test_a_pass_has_the_time_for_which_requests_failed_after_the_server_was_back(last_failure_s, recovery_s) -> None:
    failures = [request(at_s, status=500) for at_s in range(6, last_failure_s + 1)]
    back = [seen(ledger.FAULT, STORE, at_s=8, phase="heal"), seen(ops.WORKS, WEB, at_s=29)]
    (result,) = judge_reconnects(turn(*failures, *back, drill="outage", hit=[STORE]), inventory_of(WEB, SERVICE, STORE))
    assert (result.status, result.numbers.get("recovery_s")) == ("PASS", recovery_s)
    assert ("20.1 s, in which 20 requests failed (outage)" in screen(report_of(result))) is bool(recovery_s)
