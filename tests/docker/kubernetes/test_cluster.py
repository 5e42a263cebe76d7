"""``sim cluster`` on real nodes: kubectl's ways into a pod, sim's own, a killed agent, and removal."""

from __future__ import annotations

import json
import os
import random
import re
import signal
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from sim.clock import SystemClock
from sim.cluster import streams
from sim.cluster.resources import NAMESPACES, PODS, Object, Resource
from sim.cluster.running import RunningCluster
from sim.engine.connection import connect
from sim.errors import RigError, Unreachable
from sim.stacks.saved import cluster_state
from sim.stacks.sweeping import orphans, stacks_present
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


def test_kubectl_reads_logs_runs_commands_and_debugs(cluster: RunningCluster) -> None:
    assert re.fullmatch(r"\d{4}-\S+Z second\n", _kubectl(cluster, "logs", _POD, "--tail=1", "--timestamps").stdout)
    assert _kubectl(cluster, "exec", _POD, "--", _BUSYBOX, "cat", "/data/index.html").stdout == "served\n"
    image = f"--image={cluster.cluster.pause_image}"
    debugged = _kubectl(cluster, "debug", _POD, image, "--target=main", "-c", "debugger", "--", _BUSYBOX, "ps")
    assert debugged.returncode == 0, debugged.stderr
    listed = poll(
        lambda: _kubectl(cluster, "logs", _POD, "-c", "debugger").stdout, SystemClock(), deadline_s=DEADLINE_S
    )
    assert "httpd" in listed


def test_streams_pass_input_output_and_the_exit_code(cluster: RunningCluster) -> None:
    api, pod = cluster.api, {"metadata": _named(_POD)}
    data = random.Random(1).randbytes(3_000_000)  # noqa: S311 - more than all buffers on the way hold
    chunks = [data[first : first + 70_000] for first in range(0, len(data), 70_000)]
    assert b"".join(streams.stream_command(api, pod, "main", [_BUSYBOX, "cat"], chunks)) == data
    assert streams.execute(api, pod, "main", [_BUSYBOX, "sh", "-c", "echo complaint >&2; exit 7"]) == (7, "complaint\n")
    assert streams.execute(api, pod, "main", ["no-such-program"])[0] != 0
    with pytest.raises(RigError, match="exit code 1"):
        list(streams.stream_command(api, pod, "main", [_BUSYBOX, "false"], []))
    with pytest.raises(Unreachable):
        streams.execute(api, pod, "no-such-container", [_BUSYBOX, "true"])


def test_port_forward_also_reaches_a_server_on_the_pods_loopback(cluster: RunningCluster) -> None:
    near, far = socket.socketpair()
    request = b"GET / HTTP/1.0\r\n\r\n"
    with near, near.makefile("rb") as answer:
        streams.forward(cluster.api, {"metadata": _named(_POD)}, _LOOPBACK_PORT, far, request)
        assert answer.read().endswith(b"served\n")


def test_no_port_forward_ends_before_its_answer(cluster: RunningCluster) -> None:
    """A port-forward begins by writing and reading at once. A race between the two is rare, so it takes many."""
    pod, request = {"metadata": _named(_POD)}, b"GET / HTTP/1.0\r\n\r\n"

    def is_answered() -> bool:
        near, far = socket.socketpair()
        near.settimeout(DEADLINE_S)
        with ThreadPoolExecutor(1) as pool, near, near.makefile("rb") as lines:
            forwarding = pool.submit(streams.forward, cluster.api, pod, _LOOPBACK_PORT, far, request)
            is_served = b"served\n" in lines
        forwarding.result()
        return is_served

    assert [number for number in range(1000) if not is_answered()] == []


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


def test_nodes_are_not_privileged_and_only_the_api_server_and_the_relays_have_ports_on_loopback(
    cluster: RunningCluster,
) -> None:
    api = connect().api
    found = [
        api.inspect_container(each) for each in api.containers(filters={"label": f"sim.stack={cluster.cluster.id}"})
    ]
    assert not any(each["HostConfig"]["Privileged"] or each["HostConfig"]["NetworkMode"] == "host" for each in found)
    published = {}
    for container in found:
        if bindings := container["HostConfig"]["PortBindings"]:
            name = container["Name"].removeprefix(f"/sim-{cluster.cluster.id}-")
            published[name] = [port for ports in bindings.values() for port in ports]
    any_port = {"HostIp": "127.0.0.1", "HostPort": ""}
    assert published.pop("kube-apiserver") == [{"HostIp": "127.0.0.1", "HostPort": str(cluster.cluster.api_port)}]
    assert published.pop("registry") == [any_port]
    # These exist only if an earlier test has connected to a pod of the shared cluster.
    for name, ports in published.items():
        assert re.fullmatch(r"ports-\d", name)
        assert ports == [any_port] * len(ports)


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


def test_killed_agent_is_reported_and_the_pod_goes_on(cluster: RunningCluster) -> None:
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
    assert (row["stack"], row["running"], row["kept"]) == (name, 6, True)
    assert name in stacks_present(client) - orphans(client)
    agent = Path(f"/proc/{cluster_state.agent_pid(name)}/cmdline")
    assert name in agent.read_text()
    assert _sim("cluster", "down").returncode == 0
    assert name not in stacks_present(client)
    assert not cluster.cluster.folder.exists()
    assert not agent.exists() or not agent.read_text(), "gone, or a zombie that its new parent has yet to reap"
