"""What real deployments have: sidecars, a CSI volume, an env file, large requests, and an API that wants UUIDs."""

import json
import os
import signal
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.support.waiting import wait_until
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster
from tests.unit.samples.verifications.verify_live_sample import deployment, env, made, service

_SERVE = r"""mkdir -p /tmp/www/cgi-bin && cd /tmp/www && echo ok > index.html
printf '#!/bin/sh\nhead -c $CONTENT_LENGTH > ../$QUERY_STRING\n' > cgi-bin/put
echo 'echo Content-Type: text/plain; echo; echo ok' >> cgi-bin/put
chmod +x cgi-bin/put; echo app starts; exec httpd -f -p 8080"""
_SETTINGS = """
deployments.dev.paths = ["all.yaml"]
supply.env_file = "test.env"

[[journeys]]
name = "event"
write = {url = "http://web.shop/cgi-bin/put?{uuid}", json = {id = "{uuid}", occurred = "{now}"}}
read = {url = "http://web.shop/{uuid}"}
"""
_VOLUME = {
    "name": "keys",
    "csi": {"driver": "secrets-store.csi.k8s.io", "volumeAttributes": {"secretProviderClass": "a"}},
}
_MOUNTS = [{"name": "keys", "mountPath": "/keys"}]


def _container(name, script, **fields):
    return {"name": name, "image": "busybox", "command": ["sh", "-c", script], "env": env(ROLE=name), **fields}


def _deployment(name, *image, **fields):
    body = deployment(name, *image, **fields)
    body["spec"]["selector"] = {"matchLabels": {"app": name}}
    return body


def _write_manifests(*others):
    proxy = _container("proxy", "echo proxy starts; exec sleep 1d")
    proxy["resources"] = {"requests": {"memory": connect().info()["MemTotal"]}}
    app = _container("app", _SERVE, ports=[{"containerPort": 8080}], volumeMounts=_MOUNTS)
    app["envFrom"] = [{"secretRef": {"name": "synced"}}]
    tailer = _container("tailer", "while echo tailer ticks; do sleep 1; done", restartPolicy="Always")
    pod = {"initContainers": [_container("prepare", "echo prepare has run"), tailer], "containers": [proxy, app]}
    web = _deployment("web", pod={**pod, "volumes": [_VOLUME], "terminationGracePeriodSeconds": 1})
    web["spec"]["template"]["metadata"]["annotations"] = {"kubectl.kubernetes.io/default-container": "app"}
    synced = {"secretName": "synced", "type": "Opaque", "data": [{"objectName": "a", "key": "GREETING"}]}
    provider = made("SecretProviderClass", "a", "secrets-store.csi.x-k8s.io/v1", spec={"secretObjects": [synced]})
    Path("all.yaml").write_text(yaml.safe_dump_all([web, service("web", 80, 8080), provider, *others]))


def _sim(*words, code=0):
    done = subprocess.run(
        [*SIM, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=600
    )
    assert code in {None, done.returncode}, done.stdout + done.stderr
    return done


@contextmanager
def _running(*words):
    """Yields a function that waits until the command has printed a text, and returns all that it has printed."""
    log = Path(f"{words[0]}.log")

    def says(text):
        wait_until(lambda: None if text in log.read_text() else log.read_text(), text, SystemClock(), deadline_s=400)
        return log.read_text()

    with log.open("w") as output, subprocess.Popen([*SIM, *words], stdout=output, stderr=output) as process:
        try:
            yield says
        finally:
            process.send_signal(signal.SIGINT)


@pytest.fixture(scope="module")
def first_start(tmp_path_factory):
    """What ``sim up`` has printed. Its stack is the only one of the current folder."""
    skip_without_cluster()
    if connect().info()["MemTotal"] > 100 * 2**30:
        pytest.skip("no node has room for a pod that requests all of this machine's memory")
    folder, stack = tmp_path_factory.mktemp("team"), f"team-{os.getpid()}"
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.setenv("SIM_STACK", stack)
        patch.delenv("SIM_PROJECT", raising=False)
        Path("sim.toml").write_text(_SETTINGS)
        Path("test.env").write_text("GREETING=hello\n")
        _write_manifests()
        with removed_afterwards(stack):
            yield _sim("up").stderr


pytestmark = pytest.mark.usefixtures("first_start")


def test_large_requests_get_a_warning_first_and_start_all_the_same(first_start):
    assert first_start.index("warning: the pods request") < first_start.index("getting the images")
    assert "became an emptyDir" in first_start


def test_commands_take_the_default_container_or_the_named_one():
    script = ("--", "sh", "-c", "echo $ROLE")
    assert _sim("shell", "web", *script).stdout == "app\n"
    assert _sim("shell", "-c", "proxy", "web", *script).stdout == "proxy\n"
    assert _sim("shell", "web", "--container", "tailer", *script).stdout == "tailer\n"
    assert "its container is exited" in _sim("shell", "-c", "prepare", "web", code=3).stderr
    assert "ROLE=app" in _sim("env", "web").stdout
    assert "ROLE=proxy" in _sim("env", "web", "--container", "proxy").stdout
    for command in ("shell", "env", "logs"):
        assert "no container 'ap'" in _sim(command, "-c", "ap", "web", code=2).stderr


def test_the_log_has_all_containers():
    lines = _sim("logs", "web").stdout.splitlines()
    assert lines[0] == "[prepare] prepare has run"
    assert lines.count("app starts") == lines.count("[proxy] proxy starts") == 1
    assert _sim("logs", "web", "-c", "proxy").stdout == "proxy starts\n"
    assert _sim("logs", "web", "--tail", "1").stdout == "[tailer] tailer ticks\n"
    with _running("logs", "web", "--follow", "--since", "1s") as says:
        says("[tailer] tailer ticks\n" * 4)
        _sim("shell", "web", "--", "sh", "-c", "echo later > /proc/1/fd/1")
        assert "prepare" not in says("\nlater\n")


def test_the_watch_follows_the_env_file_into_a_synced_secret():
    def greeting():
        return _sim("shell", "web", "--", "sh", "-c", "echo $GREETING").stdout

    assert greeting() == "hello\n"
    with _running("up", "--watch", "--yes") as says:
        says("Watching")
        Path("test.env").write_text("GREETING=again\n")
        says("test.env: applied")
    assert greeting() == "again\n"


def test_a_journey_is_read_by_its_uuid_and_a_missing_file_of_the_volume_is_unknown():
    reader = _container("main", "cat /keys/token", volumeMounts=_MOUNTS, readinessProbe={"tcpSocket": {"port": 80}})
    _write_manifests(_deployment("reader", pod={"containers": [reader], "volumes": [_VOLUME]}))
    words = ("--stack", os.environ["SIM_STACK"], "--steps", "3,5", "--drills", "none", "--yes", "--json")
    report = json.loads(_sim("verify", *words, code=3).stdout)
    (start,) = (each for each in report["results"] if each["rule"] == "does-not-start" and "reader" in each["subject"])
    assert (start["status"], "/keys was an empty directory" in start["message"]) == ("UNKNOWN", True)
    assert [each["status"] for each in report["results"] if each["rule"] == "journey-fails"] == ["PASS"]
    events = _sim("shell", "web", "--", "sh", "-c", "grep -l occurred /tmp/www/*-*-4*").stdout.split()
    assert len(events) >= 4


def test_a_deployment_that_cannot_fit_is_unknown_and_starts_no_cluster():
    Path("large.yaml").write_text(yaml.safe_dump(_deployment("web", "busybox", replicas=300)))
    done = _sim("verify", "large.yaml", "--steps", "3", "--json", code=3)
    assert "has 300 pods" in done.stdout
    assert "has 300 pods" in _sim("up", "large.yaml", "--stack", f"large-{os.getpid()}", code=3).stderr
    assert not connect().api.containers(all=True, filters={"label": f"sim.stack=large-{os.getpid()}"})
