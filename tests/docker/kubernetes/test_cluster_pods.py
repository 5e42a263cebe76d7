"""What sim adds to real nodes: images, the stand-in, claims that follow a pod, power, and the guard of the machine."""

from __future__ import annotations

import io
import secrets
from collections.abc import Callable, Iterator

import pytest
import requests

from sim.clock import SystemClock
from sim.cluster.drilled import ON_ANY_NODES
from sim.cluster.nodes.configuration import ALL_IMAGES, IMAGES
from sim.cluster.nodes.containers import DISKS, Nodes
from sim.cluster.nodes.pods import NodePods
from sim.cluster.nodes.power import set_power
from sim.cluster.nodes.readiness import cluster_unready
from sim.cluster.probing.killing import kill
from sim.cluster.resources import CLAIMS, EVENTS, NAMESPACES, PODS, SERVICE_ACCOUNTS, Object
from sim.cluster.running import RunningCluster
from sim.cluster.shared.limits import PYTHON_IMAGE
from sim.cluster.streams import execute, stream_command
from sim.engine.connection import connect
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S

_SHELL = ["/bin/busybox", "sh", "-ec"]


class _Pods:
    def __init__(self, running: RunningCluster, namespace: str) -> None:
        self.running, self.api, self.namespace = running, running.api, namespace

    def create(self, name: str, spec: Object | None = None, **container: object) -> None:
        main = {"name": "main", "image": self.running.cluster.pause_image, **container}
        whole = {"containers": [main], "terminationGracePeriodSeconds": 1, **(spec or {})}
        self.api.create(PODS, {"metadata": {"name": name, "namespace": self.namespace}, "spec": whole})

    def once(self, name: str, condition: Callable[[Object], object] = lambda main: main["ready"]) -> Object:
        """The pod, once its container's status meets the condition."""

        def met(pod: Object) -> bool:
            return any(map(condition, pod["status"].get("containerStatuses", ())))

        pod = poll(
            lambda: self.api.get(PODS, self.namespace, name), SystemClock(), deadline_s=DEADLINE_S, satisfied=met
        )
        assert met(pod), pod["status"]
        return pod

    def shell(self, name: str, script: str) -> str:
        return execute(self.api, self.once(name), "main", [*_SHELL, script])[1]

    def has_event(self, words: str) -> bool:
        return poll(
            lambda: words in str(self.api.items(EVENTS, self.namespace)),
            SystemClock(),
            deadline_s=DEADLINE_S,
            poll_s=0.5,
        )


@pytest.fixture
def pods(shared_cluster: RunningCluster) -> Iterator[_Pods]:
    name, api = f"pods-{secrets.token_hex(3)}", shared_cluster.api
    api.create(NAMESPACES, {"metadata": {"name": name}})
    api.apply(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": name}})
    yield _Pods(shared_cluster, name)
    api.delete(NAMESPACES, "", name)


def test_a_pod_gets_what_the_engine_has_under_that_tag_now_and_an_event_when_it_has_nothing(pods: _Pods) -> None:
    client, tag = connect(), f"example.invalid/shop/web:{pods.namespace}"
    pods.create("missing", image=tag)
    assert pods.has_event("is not in the local engine")
    for version in ("first", "second"):
        recipe = f"FROM {pods.running.cluster.pause_image}\nENV VERSION={version}\n"
        image, _ = client.images.build(fileobj=io.BytesIO(recipe.encode()), tag=tag, rm=True)
        try:
            pods.create(version, image=tag, imagePullPolicy="Never")
            assert pods.shell(version, "echo $VERSION") == f"{version}\n"
        finally:
            client.images.remove(image.id, force=True)


def test_a_second_node_runs_an_image_from_the_first_ones_files_and_keeps_its_writes_to_itself(pods: _Pods) -> None:
    nodes, tag = Nodes(connect(), pods.running.cluster), f"example.invalid/shop/large:{pods.namespace}"
    recipe = f"FROM {pods.running.cluster.tools_image}\nRUN touch /{pods.namespace} && rm /usr/bin/tac\n"
    image, _ = connect().images.build(fileobj=io.BytesIO(recipe.encode()), tag=tag, rm=True)
    try:
        for node in ("node-1", "node-2"):
            script = f"test ! -e /usr/bin/tac && echo {node} >> /{pods.namespace} && cat /{pods.namespace}"
            pods.create(node, {"nodeName": node}, image=tag, command=["sleep", "3600"])
            assert execute(pods.api, pods.once(node), "main", ["sh", "-c", script])[1] == f"{node}\n"
    finally:
        connect().images.remove(image.id, force=True)
    found = nodes.run("node-2", "sh", "-c", f"readlink -e {IMAGES}/*/snapshots/*/fs/{pods.namespace}")[1]
    assert f"{ALL_IMAGES}/node-1/" in found


def test_the_stand_in_ignores_its_command_and_answers_on_declared_and_probed_ports(pods: _Pods) -> None:
    pods.create(
        "web",
        {"initContainers": [{"name": "migrate", "image": "sim/stand-in", "command": ["no-such-program"]}]},
        image="sim/stand-in:any",
        args=["--wrong"],
        ports=[{"name": "https", "containerPort": 443}],
        readinessProbe={"httpGet": {"port": "https", "scheme": "HTTPS"}, "periodSeconds": 1},
        startupProbe={"grpc": {"port": 9000}, "periodSeconds": 1, "failureThreshold": 60},
        livenessProbe={"exec": {"command": ["no-such-program"]}},
    )
    address = pods.once("web")["status"]["podIP"]
    with requests.Session() as session:
        session.trust_env = False
        assert {session.get(f"http://{address}:{port}", timeout=DEADLINE_S).text for port in (443, 9000)} == {
            "stand-in\n"
        }


def test_no_pod_gets_the_means_to_change_the_machines_kernel(pods: _Pods) -> None:
    pods.create("privileged", securityContext={"privileged": True})
    pods.create(
        "greedy", securityContext={"runAsUser": 0, "capabilities": {"add": ["SYS_ADMIN", "SYS_TIME", "NET_ADMIN"]}}
    )
    assert pods.has_event("privileged containers are refused")
    for process in ("1", "self"):
        granted = int(pods.shell("greedy", f"/bin/busybox grep CapBnd /proc/{process}/status").split()[1], 16)
        assert [bool(granted >> bit & 1) for bit in (21, 25, 12)] == [False, False, True]


def test_a_command_reads_its_input_to_the_end_and_one_that_is_missing_has_an_exit_code(pods: _Pods) -> None:
    pods.create("commands")
    pod = pods.once("commands")

    assert b"".join(stream_command(pods.api, pod, "main", ("/bin/busybox", "wc", "-c"), [b"four"])) == b"4\n"
    assert execute(pods.api, pod, "main", ("/bin/busybox", "head", "-n1"), b"four\n") == (0, "four\n")
    assert execute(pods.api, pod, "main", ("no-such-program",))[0] in {126, 127}


def test_a_container_is_killed_through_the_api_and_a_node_can_hold_its_restart(pods: _Pods) -> None:
    # Its user is the image's, which the pod does not say.
    pods.create(
        "server", command=[*_SHELL, "while :; do /bin/busybox usleep 1000; done"], securityContext={"runAsGroup": 5}
    )
    kill(pods.api, pods.once("server"), "main", PYTHON_IMAGE)
    pod = pods.once("server", lambda main: main["ready"] and main["restartCount"] == 1)
    (status,) = pod["status"]["containerStatuses"]
    assert status["lastState"]["terminated"]["exitCode"] == 137

    nodes = NodePods(connect(), pods.running.cluster)
    nodes.freeze(pod, status, frozen=True)
    assert nodes.group(pod, status).is_frozen()
    nodes.freeze(pod, status, frozen=False)
    nodes.limit(pod, status, 64 * 2**20, 0.25)
    limits = nodes.group(pod, status).limits()
    assert (limits.memory_bytes, limits.cpu_cores) == (64 * 2**20, 0.25)
    nodes.signal(pod, status, "SIGKILL", hold=True)
    pods.once("server", lambda main: not main["ready"])
    node = Nodes(connect(), pods.running.cluster)
    waits = "grep -sla 'guarded-runtim[e].*star[t]' /proc/[0-9]*/cmdline"
    assert poll(lambda: node.run(pod["spec"]["nodeName"], "sh", "-c", waits)[1], SystemClock(), deadline_s=DEADLINE_S)
    nodes.release(pod, status)
    pods.once("server", lambda main: main["ready"] and main["restartCount"] == 2)


def test_a_pvc_that_stands_for_a_local_volume_is_open_on_two_nodes(pods: _Pods) -> None:
    metadata = {"name": "data", "namespace": pods.namespace, "annotations": {ON_ANY_NODES: "true"}}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    pods.api.create(CLAIMS, {"metadata": metadata, "spec": claim})
    spec = {
        "securityContext": {"fsGroup": 77},
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
    }
    for name, node in (("first", "node-3"), ("second", "node-2")):
        pods.create(name, spec | {"nodeName": node}, volumeMounts=[{"name": "data", "mountPath": "/data"}])
        pods.shell(name, f"echo {name} >> /data/file")
    assert pods.shell("first", "/bin/busybox cat /data/file") == "first\nsecond\n"


def test_a_claim_is_open_on_one_node_follows_after_a_power_cut_and_goes_with_its_data(pods: _Pods) -> None:
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    pods.api.create(CLAIMS, {"metadata": {"name": "data", "namespace": pods.namespace}, "spec": claim})
    spec = {
        "securityContext": {"fsGroup": 77},
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
    }
    mounts = [{"name": "data", "mountPath": "/data"}]
    pods.create("first", spec | {"nodeName": "node-3"}, volumeMounts=mounts)
    pods.shell("first", "echo kept > /data/file")
    pods.create("second", spec | {"nodeName": "node-2"}, volumeMounts=mounts)
    assert pods.has_event("Multi-Attach error")

    set_power(pods.running, "node-3", on=False)
    try:
        assert pods.shell("second", "/bin/busybox cat /data/file") == "kept\n"
    finally:
        pods.api.delete(PODS, pods.namespace, "first")
        set_power(pods.running, "node-3", on=True)
    assert poll(lambda: not pods.api.get(PODS, pods.namespace, "first"), SystemClock(), deadline_s=DEADLINE_S)
    assert poll(lambda: not cluster_unready(pods.api, pods.running.cluster.nodes), SystemClock(), deadline_s=DEADLINE_S)

    volume, nodes = (
        pods.api.get(CLAIMS, pods.namespace, "data")["spec"]["volumeName"],
        Nodes(connect(), pods.running.cluster),
    )
    assert volume in nodes.run("node-1", "ls", DISKS)[1]
    pods.api.delete(PODS, pods.namespace, "second")
    pods.api.delete(CLAIMS, pods.namespace, "data")
    assert poll(
        lambda: volume not in nodes.run("node-1", "ls", DISKS)[1], SystemClock(), deadline_s=DEADLINE_S, poll_s=0.5
    )
