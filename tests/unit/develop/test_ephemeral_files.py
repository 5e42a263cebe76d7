"""Which files of a pod are a developer's data, and which pods an edit ends."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from sim.cluster.drilled import Provided
from sim.cluster.nodes.listing import NodeFile
from sim.develop.ephemeral.pod_files import PodFile
from sim.develop.ephemeral.scratch import is_build_output, is_scratch
from sim.develop.ephemeral.start_files import StartFiles, seems_written_at_start
from sim.develop.ephemeral.start_times import end_of_start_s, has_never_served
from sim.develop.risks import pods_ended_by_change, risks_of_change
from sim.develop.saved import SavedDeployment
from sim.develop.workloads import Workloads
from sim.support.object_id import ObjectId

_CREATED_S, _RESTARTED_S = 1000, 5000


def _stamp(time_s):
    return datetime.fromtimestamp(time_s, UTC).isoformat()


def _pod(*, restarts=0, ready_after_s=0, is_ready=True, name="web-a", **container):
    started_s = _RESTARTED_S if restarts else _CREATED_S + 1
    state = {"running": {"startedAt": _stamp(started_s)}}
    changed_s = started_s + ready_after_s if is_ready or restarts else _CREATED_S
    return {
        "metadata": {"name": name, "uid": name, "creationTimestamp": _stamp(_CREATED_S)},
        "spec": {"containers": [{"name": "main", **container}]},
        "status": {
            "startTime": _stamp(_CREATED_S),
            "conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": _stamp(changed_s)}],
            "containerStatuses": [{"name": "main", "ready": is_ready, "restartCount": restarts, "state": state}],
        },
    }


def _file(pod, modified_s, *, path="/srv/state", size_bytes=10, changed_s=None):
    return PodFile(pod, "main", path, NodeFile("/layer", path[1:], size_bytes, modified_s, changed_s or modified_s))


@pytest.mark.parametrize(
    "path",
    [
        "/app/tmp/uploads/part",
        "/run/secrets/token",
        "/var/cache/nginx/client_temp/1",
        "/app/__pycache__/main.cpython-313.pyc",
        "/srv/app/storage/framework/views/a.php",
        "/srv/app/storage/logs/laravel.log",
        "/app/access.log.1",
        "/app/server.pid",
        "/etc/hosts",
        "/root/.ash_history",
        "/metrics/counter_7.db",
    ],
)
def test_scratch_files(path):
    assert is_scratch(path)


@pytest.mark.parametrize(
    "path",
    [
        "/data/photo.png",
        "/data/catalog/1",
        "/data/blog/template",
        "/app/run/7/result",
        "/app/db.sqlite3",
        "/data/uploads/server.log",
        "/srv/app/storage/app/invoice.pdf",
    ],
)
def test_files_that_may_be_data(path):
    assert not is_scratch(path)


def test_build_output_is_neither_a_database_nor_an_upload():
    paths = ("/app/dist/main.js", "/app/build/app.db", "/app/dist/uploads/a.png", "/app/notes")
    assert list(filter(is_build_output, paths)) == ["/app/dist/main.js"]


@pytest.mark.parametrize(
    ("file", "digest", "is_of_a_start"),
    [
        pytest.param(_file(_pod(), 1002.5), "", True, id="untouched"),
        pytest.param(_file(_pod(restarts=1), 1002), "", True, id="put back without the fraction"),
        pytest.param(_file(_pod(), 3000), "first", True, id="written again with the same content"),
        pytest.param(_file(_pod(restarts=1), 5001), "other", True, id="written again by a restart"),
        pytest.param(_file(_pod(name="web-b"), 1003), "other", True, id="written by another pod's start"),
        pytest.param(_file(_pod(), 1003), "other", False, id="changed right after the record"),
        pytest.param(_file(_pod(restarts=1), 3000), "other", False, id="changed before a checkpoint"),
        pytest.param(_file(_pod(restarts=1), 5001, size_bytes=11), "", False, id="extended, and saved by a restart"),
        pytest.param(_file(_pod(restarts=1), 5001, path="/srv/a.db"), "other", False, id="a database with other rows"),
        pytest.param(_file(_pod(restarts=1), 5001, path="/srv/new"), "", False, id="added right after a restart"),
        pytest.param(_file(_pod(restarts=1), 10, path="/srv/new"), "", False, id="of a snapshot"),
    ],
)
def test_the_record_tells_a_start_from_data(file, digest, is_of_a_start):
    record = StartFiles(restarts={"web-a": 0})
    for path in ("/srv/state", "/srv/a.db"):
        record.add(_file(_pod(), 1002.5, path=path), "first")
    assert record.has(file, digest) is is_of_a_start


def test_a_file_that_is_named_after_its_pod_is_known_in_the_next():
    record = StartFiles()
    record.add(_file(_pod(), 1002, path="/srv/web-a.conf"), "first")
    assert record.has(_file(_pod(name="web-b"), 1003, path="/srv/web-b.conf"), "other")


@pytest.mark.parametrize(
    ("file", "is_of_a_start"),
    [
        (_file(_pod(), 1003), True),
        (_file(_pod(), 1020), False),
        (_file(_pod(ready_after_s=30), 1020), True),
        pytest.param(_file(_pod(ready_after_s=900), 1500), False, id="Ready again after an outage"),
        pytest.param(_file(_pod(), 10, changed_s=1001), True, id="copied from the image"),
        pytest.param(_file(_pod(restarts=1), 10, changed_s=5000), False, id="of a snapshot"),
        (_file(_pod(restarts=1), 1003), True),
        (_file(_pod(restarts=1), 3000), False),
        (_file(_pod(restarts=1), 5001), True),
        (_file(_pod(restarts=1), 5001, path="/srv/a.db"), False),
    ],
)
def test_without_a_record_the_times_decide(file, is_of_a_start):
    assert seems_written_at_start(file) is is_of_a_start


def test_only_a_probe_ends_a_start_early():
    assert end_of_start_s(_pod(ready_after_s=9, readinessProbe={})) == 1011
    assert end_of_start_s(_pod()) == 1061


def test_a_pod_that_is_no_longer_ready_has_served():
    assert has_never_served(_pod(is_ready=False))
    assert not has_never_served(_pod(is_ready=False, restarts=1))
    assert not has_never_served(_pod())


def _owned(name, kind):
    owner = {"kind": kind, "name": "web", "controller": True}
    return {"metadata": {"name": name, "namespace": "default", "ownerReferences": [owner]}}


@pytest.mark.parametrize(
    ("kind", "edit", "ended"),
    [
        ("StatefulSet", {}, []),
        ("StatefulSet", {"replicas": 3, "minReadySeconds": 5}, []),
        ("StatefulSet", {"replicas": 1}, ["web-1"]),
        ("StatefulSet", {"serviceName": "other"}, ["web-0", "web-1"]),
        ("Deployment", {"replicas": 1}, ["web-0", "web-1"]),
        ("Deployment", {"selector": {}}, ["web-0", "web-1"]),
        ("Deployment", None, ["web-0", "web-1"]),
    ],
)
def test_an_edit_ends_the_pods_that_it_replaces_or_removes(kind, edit, ended):
    body = {"kind": kind, "metadata": {"name": "web"}, "spec": {"replicas": 2}}
    new = {} if edit is None else {ObjectId("", kind, "web", "apps"): body | {"spec": body["spec"] | edit}}
    pods = [_owned("web-0", kind), _owned("web-1", kind), _owned("another", "DaemonSet")]
    workloads = Workloads(SavedDeployment(objects=(), provided=()))
    found = pods_ended_by_change(workloads, {f"{kind} web": body}, new, pods)
    assert [pod["metadata"]["name"] for pod in found] == ended


@pytest.mark.parametrize(("instances", "asks"), [(1, True), (3, False)])
def test_an_operator_may_delete_the_pvcs_of_the_pods_that_it_removes(instances, asks):
    resource, made = ObjectId("", "Store", "files", "example.org"), ObjectId("", "Pod", "files")
    container = {"name": "main", "image": "files", "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    pod = {"containers": [container], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    workloads = Workloads(SavedDeployment(objects=[(made, {"spec": pod})], provided=[(made, {"main": Provided()})]))
    workloads.by_name["files"] = replace(workloads.by_name["files"], created_for=resource)
    old, new = ({"kind": "Store", "spec": {"instances": count}} for count in (2, instances))
    risks = list(risks_of_change(workloads, {str(resource): old}, {resource: new}))
    assert ["spec.instances is lowered" in risk for risk in risks] == ([True] if asks else [])
