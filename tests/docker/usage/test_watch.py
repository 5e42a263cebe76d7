"""``sim up --watch`` on a real cluster, with an image that has a read-only root and a link out of the target."""

import json
import os
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest
import requests

from sim.clock import SystemClock
from sim.support.waiting import wait_until
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster
from tests.unit.samples.repositories import deployment, service, write

pytestmark = pytest.mark.gate

_DOCKERFILE = """
ARG SIM_DEBIAN_IMAGE
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q && apt-get install -y -q --no-install-recommends busybox
COPY site /site
COPY start.sh /
RUN ln -s /etc /site/link
CMD ["sh", "/start.sh"]
"""
_START = "exec busybox httpd -f -p 8080 -h /site\n"
_WEB = deployment(
    "web",
    pod={"terminationGracePeriodSeconds": 1, "volumes": [{"name": "scratch", "emptyDir": {}}]},
    volumeMounts=[{"name": "scratch", "mountPath": "/data"}],
    ports=[{"name": "http", "containerPort": 8080}],
    securityContext={"readOnlyRootFilesystem": True, "runAsUser": 65534},
    readinessProbe={"tcpSocket": {"port": 8080}, "periodSeconds": 1},
)
_SETTINGS = """
build = {web = "app"}
deployments.dev.paths = ["web.yaml"]
sync = [
  {into = "web", path = "app/site", target = "/site"},
  {into = "web", path = "app/notes", target = "/data"},
  {into = "web", path = "app/start.sh", target = "/start.sh", restart = true},
]
"""


def _sim(*words, code=0):
    done = subprocess.run(
        [*SIM, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=600
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


class _Watch:
    def __init__(self, log):
        self._log, self._read = log, 0

    def says(self, text):
        """Waits for it, and returns all that was printed since the last time."""

        def news():
            return self._log.read_text()[self._read :]

        wait_until(lambda: None if text in news() else news(), f"the watch says {text}", SystemClock(), deadline_s=400)
        said = news()
        self._read += len(said)
        return said


def _in_each_pod(script):
    return {_sim("shell", pod, "-c", script).strip() for pod in ("web-0", "web-1")}


def _serves(text):
    def problem():
        with suppress(requests.RequestException):
            return None if requests.get(url, timeout=2).text == text else "another text"
        return "no answer"

    url = json.loads(_sim("env", "--format=json"))["WEB_URL"]
    wait_until(problem, f"it serves {text}", SystemClock(), deadline_s=60)


def test_a_session(tmp_path, monkeypatch):
    skip_without_cluster()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    stack = f"watch-{os.getpid()}"
    write({"app/Dockerfile": _DOCKERFILE, "app/start.sh": _START, "app/site/index.html": "built", "app/notes/a": ""})
    write({"web.yaml": _WEB + service("web"), "sim.toml": _SETTINGS})
    with removed_afterwards(stack), Path("log").open("w") as log:
        with subprocess.Popen([*SIM, "up", "--watch", "--stack", stack], stdout=log, stderr=log) as process:
            try:
                watch = _Watch(Path("log"))
                watch.says("Watching")
                assert "watched already" in _sim("up", "--watch", code=2)
                _copies_stay_inside_and_outlast_pods(watch, stack)
                _errors_are_shown_and_the_watch_goes_on(watch)
                write({"app/site/index.html": "only copied"})
                watch.says("copied to web")
            finally:
                process.send_signal(signal.SIGINT)
        assert process.returncode == 130
        assert "copied" in _sim("status")
        write({"app/site/index.html": "copied"})
        _sim("up", "--build")
        assert _in_each_pod("cat /site/index.html") == {"copied"}
        assert "copied" not in _sim("status")


def _copies_stay_inside_and_outlast_pods(watch, stack):
    write({"app/site/index.html": "copied", "app/site/link/a": "", "app/site/odd/$(id) 'a'\n-b": "text"})
    watch.says("copied to web")
    found = 'cat /site/index.html /site/odd/*; test -e /etc/a || test -L /site/link || echo " inside"'
    assert _in_each_pod(found) == {"copiedtext inside"}
    shutil.rmtree("app/site/odd")
    assert watch.says("copied to web").count("copied to web") == 1
    _in_each_pod("mkdir /data/uploads; echo kept > /data/uploads/own")
    write({"app/notes/uploads/mine": ""})
    watch.says("copied to web")
    assert _in_each_pod("echo /data/uploads/*") == {"/data/uploads/mine /data/uploads/own"}
    shutil.rmtree("app/notes/uploads")
    watch.says("copied to web")
    assert _in_each_pod("echo /data/uploads/*") == {"/data/uploads/own"}
    _sim("cluster", "kubectl", "--stack", stack, "--", "delete", "pods", "-l", "app=web")
    _sim("cluster", "kubectl", "--stack", stack, "--", "wait", "--for=condition=Ready", "pods", "-l", "app=web")
    assert _in_each_pod("cat /site/index.html; ls /site/odd 2>/dev/null || true") == {"copied"}


def _errors_are_shown_and_the_watch_goes_on(watch):
    write({"app/start.sh": "echo a typo; exit 1"})
    assert "failed after" in watch.says("a typo")
    write({"app/start.sh": _START})
    watch.says("copied to web")
    _serves("copied")
    write({"web.yaml": _WEB + ": ["})
    watch.says("not valid YAML")
    write({"web.yaml": _WEB + service("web") + service("other", app="web")})
    watch.says("applied in")
    write({"app/Dockerfile": _DOCKERFILE + "RUN false"})
    assert "failed after" in watch.says("build failed at [6/6] RUN false")
    _serves("copied")
    write({"app/Dockerfile": _DOCKERFILE + "ENV BUILD=second"})
    watch.says("built and rolled out")
    assert _in_each_pod("echo $BUILD") == {"second"}
