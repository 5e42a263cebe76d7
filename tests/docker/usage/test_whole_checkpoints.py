"""Unusual files, and what is only in memory, through each kind of save. Also those of release 0.7.0."""

import json
import os
import subprocess
import sys
import zipfile
from contextlib import contextmanager
from pathlib import Path

import pika
import pytest
import trustme
import yaml

from sim.clock import SystemClock
from sim.cluster.lifecycle import stop_cluster
from sim.cluster.nodes.copies import NodeCopies
from sim.develop.opening import open_manifests
from sim.develop.snapshot import save_snapshot
from sim.engine.connection import connect
from sim.stacks.saved import checkpoints, cluster_state
from sim.support.waiting import poll
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.client_manifests import _object, _served
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.usage.borrowed_data import run, sim

_RELEASE = "63be419c"
_FUNCTION = '#!lua name=mine\nredis.register_function("f", function() return 1 end)'
_USUAL_FILES = "echo mine >/data/note; echo mine >/drafts/note; rm /bin/vi"
_UNUSUAL_FILES = """
    echo edited >/drafts/seed; echo mine >/memory/note; mkdir -p /run/uploads
    echo mine | tee /data/drawing.pid /data/.wh.note /run/uploads/scan; touch /tmp/empty
    mknod /data/null c 1 3; mkfifo /data/pipe; dd if=/dev/zero of=/data/sparse bs=1 count=1 seek=1G
"""
_FACTS = """
    for file in $(find /data /drafts /memory /run/uploads /tmp /bin/vi -mindepth 1 ! -name pod 2>/dev/null | sort); do
      stat -c '%n %F %a %s %b %y' $file
    done
    cat /data/note /drafts/note /drafts/seed; ls /bin/vi 2>&1 || true
"""
_TEST_OF_NOTHING = 'import pytest\n\n@pytest.mark.sim("web")\ndef test_nothing(sim_platform):\n    pass\n'


def _web(**more):
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in ("drafts", "memory")]
    prepare = "echo initial >/drafts/seed; hostname >/drafts/pod"
    program = "mkdir -p /data; trap exit TERM; while :; do sleep 1; done"
    busybox = {"image": "busybox", "volumeMounts": mounts}
    pod = {
        "initContainers": [busybox | {"name": "init", "command": ["sh", "-c", prepare]}],
        "containers": [busybox | {"name": "web", "command": ["sh", "-c", program]} | more],
        "volumes": [{"name": "drafts", "emptyDir": {}}, {"name": "memory", "emptyDir": {"medium": "Memory"}}],
    }
    return _served("Deployment", "web", 8080, pod)


def _cache():
    return _served(
        "Deployment", "cache", 6379, {"containers": [{"name": "redis", "image": "redis:7", "args": ["--save", ""]}]}
    )


@contextmanager
def _stack(name, folder, objects=(), environment=None):
    skip_without_cluster()
    (folder / "test_nothing.py").write_text(_TEST_OF_NOTHING)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.setenv("SIM_STACK", name)
        patch.chdir(folder)
        with removed_afterwards(name):
            if objects:
                (folder / "all.yaml").write_text(yaml.safe_dump_all(objects))
                run(*SIM, "up", "all.yaml", env=environment and os.environ | environment)
            yield


def _in_web(script):
    return sim("shell", "web", "--", "sh", "-ec", script)


def _facts():
    assert _in_web("cat /drafts/pod") == _in_web("hostname"), "the init container's file is for its own pod"
    return _in_web(_FACTS), sim("shell", "cache", "GET", "mine"), sim("shell", "cache", "FUNCTION", "LIST")


def _run_a_test():
    return run(sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--sim-stack", os.environ["SIM_STACK"])


def test_unusual_files_outlast_each_save_and_reach_a_colleague_without_keys_or_unread_logins(tmp_path_factory):
    issued = trustme.CA().issue_cert("web")
    tls = {"tls.crt": issued.cert_chain_pems[0].bytes().decode(), "tls.key": issued.private_key_pem.bytes().decode()}
    variables = [{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "tls", "key": "tls.key"}}}]
    secrets = [
        _object("v1", "Secret", "tls", type="kubernetes.io/tls", stringData=tls),
        _object("v1", "Secret", "unread", stringData={"token": "fake-unread-token"}),
    ]
    scaled_down = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    own = tmp_path_factory.mktemp("own")
    with _stack("whole-test", own, [*secrets, *_web(env=variables), *_cache()]):
        claim = _object("v1", "PersistentVolumeClaim", "data-db-1", spec=scaled_down)
        (own / "claim.json").write_text(json.dumps(claim))
        sim("cluster", "kubectl", "--", "create", "-f", "claim.json")
        _in_web(f"{_USUAL_FILES}; {_UNUSUAL_FILES}")
        sim("shell", "cache", "SET", "mine", "1")
        sim("shell", "cache", "FUNCTION", "LOAD", _FUNCTION)
        before = _facts()
        for save in (
            lambda: sim("snapshot", "save", "all.sim"),
            _run_a_test,
            lambda: (sim("down", "--keep-data"), sim("up")),
        ):
            save()
            assert _facts() == before
        _in_web("echo 7 >/run/web.pid")
        assert "/run/web.pid of web" in " ".join(_run_a_test().split())
    description = json.loads(zipfile.ZipFile(own / "all.sim").read("snapshot.json"))["stack"]
    assert (description["checkpoint"]["secrets"], "unread" in str(description["objects"])) == ([], False)
    with _stack("whole-test-2", tmp_path_factory.mktemp("colleague")):
        sim("snapshot", "restore", own / "all.sim")
        assert _facts() == before
        key = _in_web('echo "$KEY"')
        assert "PRIVATE KEY" in key
        assert key.strip() != tls["tls.key"].strip()


def test_memory_outlasts_a_snapshot_and_is_asked_about_before_a_stop(tmp_path, monkeypatch):
    broker = {"containers": [{"name": "rabbitmq", "image": "rabbitmq:4"}]}
    is_alive = {"exec": {"command": ["true"]}, "periodSeconds": 1, "failureThreshold": 1, "timeoutSeconds": 30}
    with _stack(
        "memory-test", tmp_path, [*_web(livenessProbe=is_alive), *_served("Deployment", "broker", 5672, broker)]
    ):
        address = pika.URLParameters(json.loads(sim("env", "broker", "--format=json"))["RABBITMQ_URL"])

        def messages(*bodies):
            with pika.BlockingConnection(address) as connection, connection.channel() as channel:
                channel.confirm_delivery()
                channel.queue_declare("orders", durable=True)
                for body in bodies:
                    channel.basic_publish("", "orders", body)
                return channel.queue_declare("orders", durable=True).method.message_count

        assert messages("transient") == 1
        assert "lacks 1 transient message" in " ".join(sim("snapshot", "save", "all.sim").split())
        assert "1 transient message" in " ".join(sim("down", "--keep-data", code=2).split())
        assert messages() == 1

        # With a copy that is too slow for the liveness probe, the stack restarts instead, if its owner agrees.
        copy, asked = NodeCopies.copy, []

        def slow_copy(self, node, pairs, timeout_s):
            if not asked:
                self.shell(node, "sleep 60", timeout_s=timeout_s)
            copy(self, node, pairs, timeout_s)

        monkeypatch.setattr(NodeCopies, "copy", slow_copy)
        _in_web(_USUAL_FILES)
        stack = open_manifests("memory-test")
        save_snapshot(stack, tmp_path / "slow.sim", asked.extend)
        assert asked == ["Deployment default/broker: 1 transient message"]
        assert "restarted for the copy" in str(stack.checkpoints.notes)
        assert _in_web("cat /data/note") == "mine\n"


def test_a_reboot_loses_no_file_even_if_the_next_up_is_killed_while_the_nodes_return(tmp_path):
    def has_running_nodes():
        return len(connect().containers.list(filters={"name": "reboot-test-node"})) == 3

    with _stack("reboot-test", tmp_path, _web()):
        _in_web(_USUAL_FILES)
        facts = "hostname; cat /data/note /drafts/note; ls /bin/vi 2>&1 || true"
        before = _in_web(facts)
        stop_cluster(connect(), "reboot-test")
        with subprocess.Popen([*SIM, "up"]) as resuming:
            assert poll(has_running_nodes, SystemClock(), deadline_s=120)
            resuming.kill()
        assert "web has lost the files of memory" in " ".join(sim("up").split())
        assert _in_web(facts) == before


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """The variables with which Python imports it."""
    source = tmp_path_factory.mktemp("release")
    archive = ["git", "archive", _RELEASE, "sim", "scenarios"]
    packed = subprocess.run(archive, cwd=Path(__file__).parents[3], capture_output=True, check=False)
    if packed.returncode:
        pytest.skip(f"this clone has no commit {_RELEASE}")
    subprocess.run(["tar", "-x"], cwd=source, input=packed.stdout, check=True)
    return {"PYTHONPATH": str(source)}


def test_what_the_last_release_has_stored_opens_whole(release, tmp_path_factory):
    def earlier(*words):
        return run(*SIM, *words, env=os.environ | release)

    def data():
        return _in_web("cat /data/note /drafts/note; ls /bin/vi 2>&1 || true"), sim("shell", "cache", "GET", "mine")

    own = tmp_path_factory.mktemp("earlier")
    with _stack("last-release-test", own, [*_web(), *_cache()], release):
        _in_web(_USUAL_FILES)
        sim("shell", "cache", "SET", "mine", "1")
        before = data()
        earlier("snapshot", "save", "all.sim")

        with subprocess.Popen([*SIM, "snapshot", "save", "other.sim"], env=os.environ | release) as saving:
            assert poll(lambda: _has_recorded("last-release-test"), SystemClock(), deadline_s=120, poll_s=0.02)
            saving.kill()
        assert "before the tests" not in sim("reset")
        assert data() == before

        earlier("down", "--keep-data")
        assert "warning" not in sim("up")
        assert data() == before

        sim("reset")
        assert _in_web("ls /data /bin/vi").split() == ["/bin/vi", "/data:"]
    with _stack("last-release-test-2", tmp_path_factory.mktemp("colleague")):
        sim("snapshot", "restore", own / "all.sim")
        assert data() == before


def test_the_agent_of_the_last_release_is_replaced_once(release, tmp_path):
    name = "last-agent-test"
    with _stack(name, tmp_path, _cache(), release):
        sim("shell", "cache", "SET", "mine", "1")
        agents = [cluster_state.agent_pid(name)]
        for _ in range(2):
            sim("up")
            agents.append(cluster_state.agent_pid(name))

        assert None not in agents
        assert agents[0] != agents[1] == agents[2]
        assert sim("shell", "cache", "GET", "mine").strip() == "1"


def _has_recorded(stack):
    checkpoint = checkpoints.load(stack, checkpoints.SET_ASIDE)
    return checkpoint and checkpoint.unsaved
