"""Which pods a checkpoint stops, and which of their directories it holds."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from sim.cluster.drilled import Provided
from sim.cluster.nodes.copies import FreezeExpiredError
from sim.develop.checkpoints import checkpoints
from sim.develop.checkpoints.checkpoints import Checkpoints
from sim.develop.checkpoints.members import (
    Member,
    beyond_checkpoints,
    changed_facts,
    claims_of,
    members_of,
    mounted_paths,
    only_in_memory,
    server_facts,
    sign_of_unknown_server,
    unheld_mounts,
    volumes_of,
)
from sim.develop.saved import SavedDeployment
from sim.develop.workloads import Workloads
from sim.servers.stores import STORES
from sim.support.object_id import ObjectId

_CLAIMS = claims_of([{"metadata": {"namespace": "shop", "name": "data"}, "spec": {"volumeName": "pvc-1"}}])


def _pod(name="web", volume=None, mounts=({},), labels=None, **spec):
    mounted = [{"name": "data", "mountPath": "/data"} | mount for mount in mounts]
    return {
        "metadata": {"namespace": "shop", "name": name, "uid": name, "labels": labels or {}},
        "spec": {
            "nodeName": "node-1",
            "restartPolicy": "Always",
            "terminationGracePeriodSeconds": 30,
            "containers": [{"name": "main", "volumeMounts": mounted}],
            "volumes": [{"name": "data", **volume}] if volume else [],
            **spec,
        },
        "status": {},
    }


def _workloads(**containers):
    return Workloads(_deployment(**containers))


def _deployment(**containers):
    objects = {}
    for name, container in containers.items():
        template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "main", **container}]}}
        objects[ObjectId("shop", "Deployment", name, "apps")] = {"spec": {"template": template}}
        objects[ObjectId("shop", "Service", name)] = {"spec": {"selector": {"app": name}, "ports": [{"port": 80}]}}
    provided = [(known, {"main": Provided()}) for known in objects if known.kind == "Deployment"]
    return SavedDeployment(objects=list(objects.items()), provided=provided)


def _with(image, **variables):
    return {"image": image, "env": [{"name": name, "value": text} for name, text in variables.items()]}


@pytest.mark.parametrize(
    ("volume", "mount", "path"),
    [
        ({"persistentVolumeClaim": {"claimName": "data"}}, {}, "/disks/pvc-1"),
        ({"emptyDir": {}}, {}, "/var/lib/kubelet/pods/web/volumes/kubernetes.io~empty-dir/data"),
        ({"hostPath": {"path": "/mnt/data"}}, {}, "/mnt/data"),
        ({"hostPath": {"path": "/var/lib/mysql"}}, {}, "/var/lib/mysql"),
        ({"hostPath": {"path": "/mnt/data"}}, {"readOnly": True}, None),
        *(({"hostPath": {"path": path}}, {}, None) for path in ("/", "/var/log/", "//disks", "/var/lib/kubelet/pods")),
        ({"hostPath": {"path": "/mnt/agent.sock", "type": "Socket"}}, {}, None),
        ({"configMap": {"name": "settings"}}, {}, None),
    ],
)
def test_volumes_with_data_are_held_and_the_nodes_own_directories_are_not(volume, mount, path):
    volumes = volumes_of(Member("web", _pod(volume=volume, mounts=[mount])), _CLAIMS, ())
    assert [each.path for each in volumes.values()] == ([path] if path else [])


@pytest.mark.parametrize(("data_paths", "is_prepared"), [((), True), (("/data/files",), False)])
def test_what_an_init_container_writes_is_for_its_pod_alone_unless_a_server_has_data_there(data_paths, is_prepared):
    init = {"name": "init", "volumeMounts": [{"name": "data", "mountPath": "/out"}]}
    member = Member("web", _pod(volume={"emptyDir": {}}, initContainers=[init]))
    assert volumes_of(member, {}, data_paths)["data"].is_prepared is is_prepared


@pytest.mark.parametrize(
    ("spec", "path", "node"),
    [
        ({"csi": {"volumeHandle": "other"}}, "/disks/other", ""),
        ({"hostPath": {"path": "/mnt/orders"}}, "/mnt/orders", "node-1"),
        ({"local": {"path": "/mnt/disk"}}, "/mnt/disk", "node-1"),
    ],
)
def test_a_pvc_is_copied_from_where_its_persistent_volume_is(spec, path, node):
    claim = {"metadata": {"namespace": "shop", "name": "data"}, "spec": {"volumeName": "pvc-1"}}
    member = Member("web", _pod(volume={"persistentVolumeClaim": {"claimName": "data"}}))
    (volume,) = claims_of([claim], [{"metadata": {"name": "pvc-1"}, "spec": spec}], [member]).values()
    assert (volume.path, volume.node) == (path, node)


@pytest.mark.parametrize(
    ("volume", "unheld"),
    [
        ({"hostPath": {"path": "/etc/orders"}}, ["/data"]),
        ({"nfs": {"server": "files", "path": "/"}}, ["/data"]),
        ({"hostPath": {"path": "/mnt/orders"}}, []),
        ({"secret": {"secretName": "logins"}}, []),
    ],
)
def test_whatever_can_be_written_to_and_is_not_held_is_named(volume, unheld):
    member = Member("web", _pod(volume=volume))
    assert unheld_mounts(member, volumes_of(member, {}, ())) == unheld


@pytest.mark.parametrize(
    ("image", "is_unknown"),
    [("memcached:1", True), ("cassandra:5", True), ("postgres:17", False), ("mongo:7", False), ("web", False)],
)
def test_a_server_that_sim_cannot_read_is_told_from_the_others(image, is_unknown):
    workloads = _workloads(it=_with(image))
    assert bool(sign_of_unknown_server(workloads, workloads.by_name["it"])) is is_unknown
    assert any("only in memory" in line for line in beyond_checkpoints(workloads)) is is_unknown


def test_a_sub_path_and_a_mount_point_inside_a_volume_are_kept():
    mounts = [{"subPath": "web"}, {"name": "settings", "mountPath": "/data/etc/app.ini"}]
    kept = mounted_paths(Member("web", _pod(mounts=mounts)), {"data": "/disks/pvc-1"})
    assert set(kept) == {"/disks/pvc-1/web", "/disks/pvc-1/web/etc/app.ini"}


def test_servers_are_told_from_applications_and_sims_own_pods_keep_running():
    workloads = _workloads(db=_with("postgres:17"), documents=_with("mongo:7"), web=_with("web", DB_HOST="db"))
    named = {name: _pod(name) for name in workloads.by_name}
    others = [_pod("operator"), _pod("relay", labels={"sim.local/role": "relay"}), _pod("job", restartPolicy="Never")]
    members = members_of(workloads, named, [*named.values(), *others])
    assert {each.uid: each.is_server for each in members} == {
        "db": True,
        "documents": True,
        "web": False,
        "operator": False,
    }
    assert {each.uid: each.grace_s("main") for each in members if each.uid in {"db", "web"}} == {"db": 30, "web": 3}


def test_data_in_memory_is_named_and_its_pod_is_spared_unless_it_uses_a_server():
    in_memory = _with("web", DATABASE_URL="sqlite:///:memory:")
    assert list(only_in_memory(_workloads(web=in_memory))) == ["Deployment shop/web"]
    with_server = _workloads(web=in_memory, db=_with("postgres:17"))
    assert not only_in_memory(with_server)
    assert "loses that when it restarts" in next(beyond_checkpoints(with_server))
    assert not list(beyond_checkpoints(_workloads(web=_with("web"), db=_with("postgres:17"))))


@pytest.mark.parametrize(
    ("changed", "is_same"),
    [
        (_with("postgres:17.2", POSTGRES_PASSWORD="fake", TZ="UTC"), True),
        (_with("postgres:18", POSTGRES_PASSWORD="fake"), False),
        (_with("postgres:17", POSTGRES_PASSWORD="other"), False),
        (_with("postgres:17", POSTGRES_PASSWORD="fake", PGDATA="/data"), False),
    ],
)
def test_a_servers_files_depend_on_its_major_version_its_login_and_its_directory(changed, is_same):
    first = server_facts(_deployment(db=_with("postgres:17", POSTGRES_PASSWORD="fake")))
    assert (server_facts(_deployment(db=changed)) == first) is is_same
    assert "fake" not in str(first)


def test_a_login_that_an_earlier_release_has_not_recorded_is_no_change(monkeypatch):
    """A reset would otherwise empty a server that this release is the first to log in to."""

    def facts(image, password):
        (own,) = server_facts(_deployment(db=_with(image, POSTGRES_PASSWORD=password))).values()
        return own

    with monkeypatch.context() as earlier_release:
        earlier_release.setitem(STORES, "postgresql", replace(STORES["postgresql"], keeps_accounts=False))
        earlier = facts("postgres:17", "fake")

    assert earlier != facts("postgres:17", "fake")
    assert changed_facts(earlier, facts("postgres:17", "fake")) == []
    assert changed_facts(earlier, facts("postgres:16", "fake")) == ["software"]
    assert changed_facts(facts("postgres:17", "fake"), facts("postgres:17", "other")) == ["login"]


def _save_whose_freeze_expires(monkeypatch, workloads, tolerated_s):
    """Returns the losses that the user is asked about. A real copy would have to last nine minutes."""
    survey = Mock(tolerated_freeze_s=lambda: tolerated_s)
    memory = Mock(unrecorded={}, saved_at_shutdown={})
    monkeypatch.setattr(checkpoints, "restarts", Mock())
    monkeypatch.setattr(checkpoints, "StackRestart", Mock())
    monkeypatch.setattr(Checkpoints, "_prepare", lambda *_: (Mock(), survey, [], memory))
    monkeypatch.setattr(Checkpoints, "_copy_frozen", Mock(side_effect=FreezeExpiredError("It took too long.")))
    monkeypatch.setattr(Checkpoints, "shut_down", lambda _self, _by, consent: (consent([]), survey))
    monkeypatch.setattr(Checkpoints, "finish", lambda *_: [])
    monkeypatch.setattr(Checkpoints, "prune", Mock())
    asked = []
    with Checkpoints(Mock(), Mock(), workloads, Mock(), Mock()).taken("A save", asked.extend):
        return asked


@pytest.mark.parametrize(("image", "losses"), [("memcached:1.6", 1), ("example.com/web:1", 0)])
def test_a_save_that_must_restart_asks_about_a_server_that_sim_cannot_read(monkeypatch, image, losses):
    assert len(_save_whose_freeze_expires(monkeypatch, _workloads(web={"image": image}), tolerated_s=30)) == losses


def test_a_copy_that_has_used_all_its_time_restarts_nothing(monkeypatch):
    with pytest.raises(FreezeExpiredError):
        _save_whose_freeze_expires(monkeypatch, _workloads(web={"image": "example.com/web:1"}), tolerated_s=10**6)
