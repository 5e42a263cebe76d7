"""The kubelet stand-in on the real control plane and engine: one pod from its start to its deletion."""

from __future__ import annotations

import os
import signal
import stat
from collections.abc import Callable

import pytest

from sim.backends.containers import cluster_state
from sim.backends.containers.engine import connect
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.lifecycle import resume_cluster
from sim.backends.kubernetes.node.storage import PERSISTENT_VOLUME
from sim.backends.kubernetes.resources import CLAIMS, NAMESPACES, PODS, SECRETS, Object, Resource
from sim.backends.kubernetes.running import RunningCluster
from sim.clock import SystemClock
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S

_NAMESPACE, _POD = "pods", "keeper"
_METADATA = {"name": _POD, "namespace": _NAMESPACE}
_SHELL = ["/bin/busybox", "sh", "-ec"]


@pytest.fixture
def cluster(shared_cluster: RunningCluster) -> RunningCluster:
    """With the pod, ready. Its Secret is created only once the pod waits for it."""
    api = shared_cluster.api
    if api.get(PODS, _NAMESPACE, _POD) is None:
        api.apply(NAMESPACES, {"metadata": {"name": _NAMESPACE}})
        api.apply(Resource("v1", "serviceaccounts", "ServiceAccount"), {"metadata": _METADATA})
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        api.create(CLAIMS, {"metadata": _METADATA, "spec": claim})
        api.create(PODS, {"metadata": _METADATA, "spec": _spec(shared_cluster.cluster.pause_image)})
        _wait_for(shared_cluster, lambda main: f'secret "{_POD}" not found' in str(main["state"]))
        api.create(SECRETS, {"metadata": _METADATA, "stringData": {"word": "first"}})
    _wait_for(shared_cluster, lambda main: main["ready"])
    return shared_cluster


def _spec(image: str) -> Object:
    mounts = [{"name": "secret", "mountPath": "/secret"}, {"name": "data", "mountPath": "/data", "subPath": "part"}]
    word = {"name": "WORD", "valueFrom": {"secretKeyRef": {"name": _POD, "key": "word"}}}
    common = {"image": image, "volumeMounts": mounts, "env": [word]}
    main = {
        "command": [*_SHELL, "trap 'exit 3' USR1; trap 'exit 0' TERM; touch /data/up; sleep 3600 & wait"],
        "readinessProbe": {"exec": {"command": [*_SHELL, "test -e /data/up"]}, "timeoutSeconds": 60},
    }
    return {
        "serviceAccountName": _POD,
        "tolerations": [{"operator": "Exists"}],  # a slow restart of the agent must not get it evicted
        "securityContext": {"runAsUser": 1234, "fsGroup": 77},
        "initContainers": [common | {"name": "prepare", "command": [*_SHELL, "echo $(WORD) >> /data/log"]}],
        "containers": [common | {"name": "main"} | main],
        "volumes": [
            {"name": "secret", "secret": {"secretName": _POD, "defaultMode": 0o400}},
            {"name": "data", "persistentVolumeClaim": {"claimName": _POD}},
        ],
    }


def _pod(cluster: RunningCluster) -> Object:
    return cluster.api.get(PODS, _NAMESPACE, _POD) or {}


def _wait_for(cluster: RunningCluster, condition: Callable[[Object], object]) -> Object:
    """The main container's status, once it meets the condition."""
    found: list[Object] = poll(
        lambda: _pod(cluster)["status"].get("containerStatuses", []),
        SystemClock(),
        deadline_s=DEADLINE_S,
        satisfied=lambda statuses: statuses and condition(statuses[0]),
    )
    assert found, _pod(cluster)["status"]
    assert condition(found[0]), found
    return found[0]


def _shell(cluster: RunningCluster, script: str) -> str:
    """Through the engine, so that it also works while there is no agent."""
    name = naming.container_name(cluster.cluster.id, _pod(cluster), "main")
    output: bytes = connect().containers.get(name).exec_run([*_SHELL, script]).output
    return output.decode()


def _follows_secret(cluster: RunningCluster, word: str) -> bool:
    cluster.api.patch(SECRETS, _NAMESPACE, _POD, {"stringData": {"word": word}})
    return poll(lambda: _shell(cluster, "cat /secret/word") == word, SystemClock(), deadline_s=DEADLINE_S, poll_s=0.3)


def test_init_container_secret_and_claim(cluster: RunningCluster) -> None:
    assert _shell(cluster, "cat /data/log; stat -c %u:%g /data/log").split() == ["first", "1234:77"]
    assert stat.S_IMODE((cluster.cluster.folder / "pods").stat().st_mode) == 0o700
    assert _follows_secret(cluster, "second")


def test_crashed_container_is_restarted_without_its_init_container(cluster: RunningCluster) -> None:
    restarts = _wait_for(cluster, bool)["restartCount"]
    _shell(cluster, "rm /data/up; kill -USR1 1")
    main = _wait_for(cluster, lambda main: main["ready"] and main["restartCount"] == restarts + 1)
    assert main["lastState"]["terminated"]["exitCode"] == 3
    assert _shell(cluster, "cat /data/log") == "first\n"


def test_successor_of_a_killed_agent_adopts_the_pod_without_a_restart(cluster: RunningCluster) -> None:
    before, pid = _pod(cluster)["status"], cluster_state.agent_pid(cluster.cluster.id)
    assert pid is not None
    os.kill(pid, signal.SIGKILL)
    poll(lambda: cluster_state.agent_pid(cluster.cluster.id) is None, SystemClock(), deadline_s=DEADLINE_S)
    # The successor has to correct this, which shows that it has looked at the pod.
    cluster.api.patch(PODS, _NAMESPACE, _POD, {"status": {"conditions": None}}, "status")
    resume_cluster(connect(), cluster, print)
    assert poll(lambda: _pod(cluster)["status"].get("conditions"), SystemClock(), deadline_s=DEADLINE_S)
    assert _follows_secret(cluster, "third")
    after = _pod(cluster)["status"]
    assert (after["podIP"], after["containerStatuses"]) == (before["podIP"], before["containerStatuses"])


def test_deleted_pod_leaves_only_its_claims_volume_which_goes_with_the_claim(cluster: RunningCluster) -> None:
    engine, uid = connect().api, _pod(cluster)["metadata"]["uid"]
    mounts = engine.inspect_container(naming.pause_name(cluster.cluster.id, _pod(cluster)))["Mounts"]
    (name,) = (mount["Name"] for mount in mounts if mount["Type"] == "volume")

    def has_volume() -> bool:
        return any(one["Name"] == name for one in engine.volumes({"label": PERSISTENT_VOLUME})["Volumes"] or ())

    cluster.api.delete(PODS, _NAMESPACE, _POD)
    assert poll(lambda: not _pod(cluster), SystemClock(), deadline_s=DEADLINE_S)
    assert engine.containers(all=True, filters={"label": f"{naming.POD_UID}={uid}"}) == []
    assert not (cluster.cluster.folder / "pods" / uid).exists()
    assert has_volume()
    cluster.api.delete(SECRETS, _NAMESPACE, _POD)
    cluster.api.delete(CLAIMS, _NAMESPACE, _POD)
    assert poll(lambda: not has_volume(), SystemClock(), deadline_s=DEADLINE_S)
