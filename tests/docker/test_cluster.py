"""``sim cluster`` on the real control plane: kubectl's ways into a pod, a killed agent, and removal."""

from __future__ import annotations

import json
import os
import random
import re
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import requests

from sim.backends.containers import cluster_state
from sim.backends.containers.engine import connect
from sim.backends.containers.sweeping import orphans, stacks_present
from sim.backends.kubernetes.resources import NAMESPACES, NODES, PODS, Object, Resource
from sim.backends.kubernetes.running import RunningCluster
from sim.clock import SystemClock
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import SIM

_NAMESPACE, _POD = "access", "web"
_BUSYBOX = "/bin/busybox"
_PUBLIC_PORT, _LOOPBACK_PORT = 8080, 8081
_SCRIPT = (
    f"echo served > /data/index.html; httpd -p {_PUBLIC_PORT} -h /data; httpd -p 127.0.0.1:{_LOOPBACK_PORT} -h /data; "
    "echo first; echo second; sleep 3600"
)


@pytest.fixture
def cluster(shared_cluster: RunningCluster) -> RunningCluster:
    """With the pod, which the first test starts."""
    api = shared_cluster.api
    if api.get(PODS, _NAMESPACE, _POD) is None:
        api.apply(NAMESPACES, {"metadata": {"name": _NAMESPACE}})
        api.apply(Resource("v1", "serviceaccounts", "ServiceAccount"), {"metadata": _named("default")})
        api.create(PODS, _pod(shared_cluster.cluster.pause_image))
    poll(lambda: "second" in _kubectl(shared_cluster, "logs", _POD).stdout, SystemClock(), deadline_s=DEADLINE_S)
    return shared_cluster


def _named(name: str) -> Object:
    return {"name": name, "namespace": _NAMESPACE}


def _pod(image: str) -> Object:
    container = {
        "name": "main",
        "image": image,
        "command": [_BUSYBOX, "sh", "-c", re.sub(r"\b(httpd|sleep)\b", rf"{_BUSYBOX} \1", _SCRIPT)],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    return {
        "metadata": _named(_POD) | {"labels": {"app": _POD}},
        "spec": {
            "containers": [container],
            "volumes": [{"name": "data", "emptyDir": {}}],
            "tolerations": [{"operator": "Exists"}],  # a slow restart of the agent must not get it evicted
        },
    }


def _kubectl(cluster: RunningCluster, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return cluster.kubectl("--namespace", _NAMESPACE, *arguments, stdin=stdin)


def _sim(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*SIM, *arguments], capture_output=True, text=True, check=False, timeout=DEADLINE_S * 3)


@contextmanager
def _kubectl_process(cluster: RunningCluster, *arguments: str) -> Iterator[Iterator[str]]:
    """The lines of a kubectl that would not end by itself."""
    command = ["timeout", str(DEADLINE_S), *cluster.kubectl_command("--namespace", _NAMESPACE, *arguments)]
    with subprocess.Popen(command, env=cluster.kubectl_environment(), stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        try:
            yield process.stdout
        finally:
            process.terminate()


def test_logs_come_with_tail_timestamps_and_as_they_are_written(cluster: RunningCluster) -> None:
    assert re.fullmatch(r"\d{4}-\S+Z second\n", _kubectl(cluster, "logs", _POD, "--tail=1", "--timestamps").stdout)
    assert "previous terminated container" in _kubectl(cluster, "logs", _POD, "--previous").stderr
    with _kubectl_process(cluster, "logs", _POD, "--follow") as lines:
        assert [next(lines), next(lines)] == ["first\n", "second\n"]
        _kubectl(cluster, "exec", _POD, "--", _BUSYBOX, "sh", "-c", "echo third > /proc/1/fd/1")
        assert next(lines) == "third\n"


def test_exec_passes_input_both_outputs_and_the_exit_code(cluster: RunningCluster) -> None:
    text = random.Random(1).randbytes(1_000_000).hex()  # noqa: S311 - more than all buffers on the way hold
    script = f"{_BUSYBOX} cat; echo complaint >&2; exit 7"
    done = _kubectl(cluster, "exec", "-i", _POD, "--", _BUSYBOX, "sh", "-c", script, stdin=text)
    assert (done.returncode, done.stdout == text, done.stderr.splitlines()[0]) == (7, True, "complaint")


def test_port_forward_also_reaches_a_server_on_the_pods_loopback(cluster: RunningCluster) -> None:
    ports = (f":{_PUBLIC_PORT}", f":{_LOOPBACK_PORT}")
    with _kubectl_process(cluster, "port-forward", "--address=127.0.0.1", _POD, *ports) as lines:
        addresses = [next(lines).split()[2] for _ in ports]
        with requests.Session() as session:
            session.trust_env = False
            assert [session.get(f"http://{one}/", timeout=DEADLINE_S).text for one in addresses] == ["served\n"] * 2


def test_top_shows_the_selected_pods_and_every_node(cluster: RunningCluster) -> None:
    path = f"/apis/metrics.k8s.io/v1beta1/namespaces/{_NAMESPACE}/pods"

    def measured(selector: str) -> list[Object]:
        return list(cluster.api.request("GET", path, parameters={"labelSelector": selector}).json()["items"])

    (pod,) = poll(lambda: measured(f"app={_POD}"), SystemClock(), deadline_s=DEADLINE_S, poll_s=0.5)
    assert 0 < int(pod["containers"][0]["usage"]["memory"].removesuffix("Ki")) < 100_000
    assert measured("app=other") == []
    assert _kubectl(cluster, "top", "pods", "--no-headers").stdout.split()[0] == _POD
    nodes = _kubectl(cluster, "top", "nodes", "--no-headers").stdout.splitlines()
    assert [line.split()[0] for line in nodes] == list(cluster.cluster.nodes)


def test_kubelet_port_refuses_even_the_administrators_certificate(shared_cluster: RunningCluster) -> None:
    access, pki = shared_cluster.cluster.access, shared_cluster.cluster.pki
    port = shared_cluster.api.items(NODES)[0]["status"]["daemonEndpoints"]["kubeletEndpoint"]["Port"]

    def status_code(client: str) -> int:
        with requests.Session() as session:
            session.trust_env, session.verify = False, str(access.authority)
            session.cert = (str(pki / f"{client}.crt"), str(pki / f"{client}.key"))
            return session.get(f"https://127.0.0.1:{port}/apis/metrics.k8s.io/v1beta1", timeout=DEADLINE_S).status_code

    assert status_code("kubelet-client") == 200
    with pytest.raises(requests.ConnectionError):
        status_code("admin")


def test_kubectl_neither_reads_nor_writes_the_users_configuration(
    shared_cluster: RunningCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / ".kube").mkdir()
    broken = [tmp_path / ".kube" / name for name in ("config", "kuberc")]
    for file in broken:
        file.write_text("{ not YAML")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("KUBECONFIG", str(broken[0]))
    done = shared_cluster.kubectl("get", "nodes", "--output=name")
    assert (done.returncode, done.stderr, len(done.stdout.split())) == (0, "", 3)
    assert sorted(tmp_path.rglob("*")) == [tmp_path / ".kube", *broken]


def test_killed_agent_is_reported_and_its_successor_adopts_the_pod(cluster: RunningCluster) -> None:
    def container() -> str:
        return str((cluster.api.get(PODS, _NAMESPACE, _POD) or {})["status"]["containerStatuses"][0]["containerID"])

    name, before, pid = cluster.cluster.id, container(), cluster_state.agent_pid(cluster.cluster.id)
    assert pid is not None
    os.kill(pid, signal.SIGKILL)
    poll(lambda: cluster_state.agent_pid(name) is None, SystemClock(), deadline_s=DEADLINE_S)
    status = _sim("cluster", "status", "--json")
    assert (status.returncode, json.loads(status.stdout)["programs"]["agent"]) == (3, "exited")
    again = _sim("cluster", "up", "--stack", name)
    assert again.returncode == 0, again.stdout + again.stderr
    assert (_kubectl(cluster, "logs", _POD).stdout.split()[0], container()) == ("first", before)


@pytest.mark.removes_cluster
def test_kept_cluster_is_listed_is_no_orphan_and_down_leaves_nothing(cluster: RunningCluster) -> None:
    client, name = connect(), cluster.cluster.id
    (row,) = json.loads(_sim("ls", "--json").stdout)
    assert (row["stack"], row["running"], row["kept"]) == (name, 5, True)
    assert name in stacks_present(client) - orphans(client)
    agent = Path(f"/proc/{cluster_state.agent_pid(name)}/cmdline")
    assert name in agent.read_text()
    assert _sim("cluster", "down").returncode == 0
    assert name not in stacks_present(client)
    assert not cluster.cluster.folder.exists()
    assert not agent.exists() or not agent.read_text(), "gone, or a zombie that its new parent has yet to reap"
