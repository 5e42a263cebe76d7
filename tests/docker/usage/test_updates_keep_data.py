"""``sim up`` deletes no volume, and no file unasked, on a real cluster. An edit that loses nothing asks nothing."""

import json
import os
import signal
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from sim.clock import SystemClock
from sim.stacks.saved import state
from sim.support.waiting import wait_until
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster

_STACK = f"keeps-{os.getpid()}"
_IDLE = "trap exit TERM; while :; do sleep 1; done"
_START = f"mkdir -p /srv /tmp; date +%s > /srv/started-at; hostname > /made/config; {_IDLE}"
_SYNC = """
sync = [{into = "web", path = "src", target = "/app", restart = true}, {into = "web", path = "src", target = "/made"}]
"""
_CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


@pytest.fixture(autouse=True, scope="module")
def _stack(tmp_path_factory):
    skip_without_cluster()
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("keeps"))
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        patch.setenv("SIM_STACK", _STACK)
        patch.delenv("SIM_PROJECT", raising=False)
        with removed_afterwards(_STACK):
            yield


def _sim(*words, code=0):
    done = subprocess.run([*SIM, *words], input="", capture_output=True, text=True, check=False, timeout=600)
    assert done.returncode == code, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def _kubectl(*words):
    return _sim("cluster", "kubectl", "--stack", _STACK, "--", *words)


def _up(*objects, options=(), code=0):
    Path("app.yaml").write_text(yaml.safe_dump_all(objects))
    return _sim("up", "app.yaml", *options, code=code)


def _shell(pod, script):
    return _sim("shell", pod, "--", "sh", "-c", script)


def _workload(kind, name, script=_IDLE, *, image="busybox", volumes=(), mounts=(), **spec):
    container = {"name": "main", "image": image, "command": ["sh", "-c", script]}
    container["volumeMounts"] = [{"name": mount, "mountPath": f"/{mount}"} for mount in mounts]
    pod = {"terminationGracePeriodSeconds": 1, "containers": [container], "volumes": list(volumes)}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec |= {"selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def _store(name="store", **spec):
    policy = {"whenDeleted": "Delete", "whenScaled": "Delete"}
    claims = [{"metadata": {"name": "data"}, "spec": _CLAIM}]
    spec = {"replicas": 2, "persistentVolumeClaimRetentionPolicy": policy, "volumeClaimTemplates": claims} | spec
    return _workload("StatefulSet", name, mounts=["data"], **spec)


def _web(version, **spec):
    volumes = [
        {"name": "made", "emptyDir": {}},
        {"name": "own", "ephemeral": {"volumeClaimTemplate": {"spec": _CLAIM}}},
    ]
    return _workload("Deployment", "web", f": {version}; {_START}", volumes=volumes, mounts=["made", "own"], **spec)


def test_pvcs_outlast_scaling_down_replacing_and_renaming():
    _up(_store(), options=["--yes"])
    for pod in ("store-0", "store-1"):
        _shell(pod, f"echo {pod} > /data/row")
    assert "ignores whenScaled: Delete" in _up(_store(replicas=1))
    said = _up(_store(podManagementPolicy="Parallel"))
    assert "deleted and created again: a change of spec.podManagementPolicy is rejected" in said
    assert [_shell(pod, "cat /data/row") for pod in ("store-0", "store-1")] == ["store-0", "store-1"]
    assert "Its PVCs stay, with their data: data-store-0, data-store-1" in _up(_store("renamed", replicas=1))
    _up(_store())
    assert [_shell(pod, "cat /data/row") for pod in ("store-0", "store-1")] == ["store-0", "store-1"]


def test_a_custom_resource_stays_only_if_it_owns_a_pvc():
    schema = {"openAPIV3Schema": {"type": "object"}}
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "stores.example.org"},
        "spec": {
            "group": "example.org",
            "scope": "Namespaced",
            "names": {"kind": "Store", "plural": "stores"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        },
    }
    resources = [{"apiVersion": "example.org/v1", "kind": "Store", "metadata": {"name": name}} for name in "ab"]
    _up(_web(1), definition, *resources, options=["--yes"])
    uid = _kubectl("get", "store", "a", "-o", "jsonpath={.metadata.uid}")
    owner = {"apiVersion": "example.org/v1", "kind": "Store", "name": "a", "uid": uid}
    metadata = {"name": "of-a", "ownerReferences": [owner]}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": _CLAIM}
    Path("claim.json").write_text(json.dumps(claim))
    _kubectl("create", "-f", "claim.json")
    assert "no longer have Store a. What holds data stays" in _up(_web(1), definition)
    assert _kubectl("get", "stores", "-o", "name") == "store.example.org/a"
    assert _kubectl("get", "pvc", "of-a", "-o", "jsonpath={.metadata.deletionTimestamp}") == ""


def test_files_on_no_persistent_volume_are_named_and_start_up_products_are_not():
    _up(_web(1), options=["--yes"])
    _shell("web", "echo x > /tmp/scratch; echo x > /srv/access.log")
    _up(_web(2))
    _sim("restart", "web")
    _sim("snapshot", "save", "without.sim")
    _up(_web(3))

    _shell("web", "echo 1 > /srv/photo; echo 2 > /made/report; echo 3 > /own/row")
    everything = "3 files on no persistent volume, written after its start: /made/report, /own/row, /srv/photo"
    assert everything in _up(_web(4), code=2)
    assert everything in _up(_store(), code=2)
    assert everything in _sim("fault", "inject", "delete", "web", code=2)
    assert everything in _sim("dev", "web", "--command", "true", code=2)
    assert "1 file on no persistent volume, written after its start: /srv/photo" in _sim("restart", "web", code=2)
    _sim("snapshot", "save", "with.sim")
    assert everything in _up(_web(4), code=2)
    _up(_web(3, replicas=2))
    assert everything in _up(_web(3), code=2)
    assert "1 2 3" in {_shell(pod, "cat /srv/photo /made/report /own/row || :") for pod in ("web-0", "web-1")}

    _up(_web(4), options=["--yes"])
    _up(_web(3))
    _sim("snapshot", "restore", "with.sim", "--stack", _STACK)  # these files are older than the pod
    assert everything in _up(_web(4), code=2)


def test_without_a_record_of_the_start_the_times_decide():
    """As on a stack that release 0.7 has started."""
    record = state.folder(_STACK) / "start-files.json"
    _up(_web(5), options=["--yes"])
    record.unlink()
    _up(_web(6))
    record.unlink()
    _shell("web", "sleep 2; echo 1 > /srv/photo")
    assert "1 file on no persistent volume, written after its start: /srv/photo" in _up(_web(7), code=2)


@contextmanager
def _watch(log):
    def says(text):
        def problem():
            return None if text in " ".join(log.read_text().split()) else log.read_text()

        wait_until(problem, f"the watch says {text}", SystemClock(), deadline_s=200)
        log.write_text("")

    with log.open("a") as output:
        command = [*SIM, "up", "app.yaml", "--watch"]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output) as watch:
            try:
                says("Watching for changes")
                yield says
            finally:
                watch.send_signal(signal.SIGTERM)


def test_the_watch_copies_to_its_owner_alone_and_its_copies_are_no_data(tmp_path):
    neighbours = [_workload("DaemonSet", "web-2"), _workload("StatefulSet", "web-29981310")]
    _up(_web(8), *neighbours, options=["--yes"])
    Path("src").mkdir()
    Path("src/code").write_text("one")
    Path("sim.toml").write_text(_SYNC)
    with _watch(tmp_path / "log") as says:
        Path("src/code").write_text("two")
        says("src/code: copied to web")
        assert _shell("web", "cat /app/code") == "two"
        assert {_shell(name, "ls -d /app/code || :")[:3] for name in ("web-2", "web-29981310")} == {"ls:"}
        Path("app.yaml").write_text(yaml.safe_dump_all([_web(9), *neighbours]))
        says("app.yaml: applied")
        assert _shell("web", "cat /app/code; echo 1 > /srv/photo") == "two"
        Path("src/code").write_text("three")
        says("1 file on no persistent volume, written after its start: /srv/photo")
        _shell("web", "rm /srv/photo")
        Path("src/other").write_text("four")
        says("src/other: copied to web")
    assert _shell("web", "cat /app/code /app/other; echo edited > /app/code") == "threefour"
    assert "start: /app/code Nothing was changed" in _sim("up", "app.yaml", "--watch", code=2)
    assert _shell("web", "cat /app/code; rm /app/code") == "edited"
    Path("sim.toml").unlink()
    with _watch(tmp_path / "log"):  # it drops the copies, and the emptyDir keeps its own
        assert _shell("web", "cat /made/other") == "four"
    _up(_web(10), *neighbours)


def test_a_verification_uses_the_builds_of_the_stack_and_leaves_them():
    Path("image").mkdir()
    Path("image/Dockerfile").write_text("ARG SIM_DEBIAN_IMAGE\nFROM ${SIM_DEBIAN_IMAGE}\nRUN touch /built\n")
    Path("sim.toml").write_text('build = {"example.org/built" = "image"}')
    built = _workload("Deployment", "built", image="example.org/built:1")
    _up(built, options=["--build", "--yes"])
    for options in ((), ("--build",)):
        said = _sim("verify", "app.yaml", "--stack", _STACK, "--yes", "--only", "3", *options)
        assert "stand-in" not in said
        _up(built)
        _shell("built", "test -e /built")
    Path("sim.toml").unlink()
