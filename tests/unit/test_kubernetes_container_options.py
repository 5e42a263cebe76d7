"""From a pod's spec to the engine's options: variables, users, limits, and what a pod never gets of the machine."""

from __future__ import annotations

import base64
from types import SimpleNamespace
from typing import Any, cast

import pytest

from sim.backends.images.lock import load_lock
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.documented_images import component_of
from sim.backends.kubernetes.node.container_options import Image, container_options, pause_options
from sim.backends.kubernetes.node.environment import environment
from sim.backends.kubernetes.node.host_access import substitutes
from sim.backends.kubernetes.node.pod_spec import CannotStartError, quantity
from sim.backends.kubernetes.node.stand_in import as_run
from sim.backends.kubernetes.resources import Object
from sim.topology.load import load_topology
from tests.unit.kubernetes_node_sample import PAUSE, container, pod

_ADDRESS = "10.200.0.10"
_CLUSTER = cast("Cluster", SimpleNamespace(pause_image="pause", network="sim-test", labels=dict))
_SOURCES: dict[tuple[str, str], Object] = {
    ("Secret", "login"): {"data": {"word": base64.b64encode(b"$(HOST)").decode()}},
    ("ConfigMap", "settings"): {"data": {"HOST": "db", "PORT": "1"}},
}


def _variables(one: Object, *services: Object, **spec: Any) -> dict[str, str]:
    return environment(pod(one, **spec), one, _ADDRESS, lambda kind, name: _SOURCES.get((kind, name)), services)


def _options(one: Object, image_user: str = "", **spec: Any) -> Object:
    image = Image("shop:1", "sha256:1", image_user)
    return container_options(pod(one, **spec), one, image, pause_id=PAUSE, variables={"A": "1"}, mounts=(), labels={})


def test_variables_override_and_refer_to_earlier_ones_only() -> None:
    env = [
        {"name": "PORT", "value": "3306"},
        {"name": "URL", "value": "$(HOST):$(PORT)/$(WORD) $$(HOST)"},
        {"name": "WORD", "valueFrom": {"secretKeyRef": {"name": "login", "key": "word"}}},
        {"name": "ABSENT", "valueFrom": {"secretKeyRef": {"name": "none", "key": "word", "optional": True}}},
    ]
    found = _variables(container(envFrom=[{"configMapRef": {"name": "settings"}}], env=env))
    assert found == {"HOST": "db", "PORT": "3306", "URL": "db:3306/$(WORD) $(HOST)", "WORD": "$(HOST)"}


@pytest.mark.parametrize(
    ("source", "value"),
    [
        ({"fieldRef": {"fieldPath": "status.podIP"}}, _ADDRESS),
        ({"fieldRef": {"fieldPath": "spec.nodeName"}}, "node-1"),
        ({"fieldRef": {"fieldPath": "metadata.labels['app']"}}, "web"),
        ({"resourceFieldRef": {"resource": "limits.cpu", "divisor": "0"}}, "1"),
        ({"resourceFieldRef": {"resource": "limits.cpu", "divisor": "1m"}}, "250"),
        ({"resourceFieldRef": {"resource": "limits.memory", "divisor": "1Gi"}}, "128"),
        ({"resourceFieldRef": {"resource": "requests.memory"}}, "0"),
    ],
)
def test_downward_api(source: Object, value: str) -> None:
    one = container(env=[{"name": "X", "valueFrom": source}], resources={"limits": {"cpu": "250m"}})
    assert _variables(one) == {"X": value}


@pytest.mark.parametrize(
    ("reference", "message"),
    [({"name": "none", "key": "word"}, 'secret "none" not found'), ({"name": "login", "key": "x"}, "key x in Secret")],
)
def test_missing_secret_or_key_makes_the_container_wait(reference: Object, message: str) -> None:
    with pytest.raises(CannotStartError, match=message) as raised:
        _variables(container(env=[{"name": "X", "valueFrom": {"secretKeyRef": reference}}]))
    assert raised.value.reason == "CreateContainerConfigError"


def test_service_variables_are_those_of_the_namespace_and_can_be_declined() -> None:
    services = [
        {"metadata": {"namespace": namespace, "name": name}, "spec": {"clusterIP": ip, "ports": [{"port": 80}]}}
        for namespace, name, ip in (
            ("default", "kubernetes", "10.96.0.1"),
            ("shop", "my-db", "10.96.0.2"),
            ("shop", "headless", "None"),
            ("other", "far", "10.96.0.3"),
        )
    ]
    found = _variables(container(), *services)
    assert found["MY_DB_PORT"] == "tcp://10.96.0.2:80"
    assert {name.split("_")[0] for name in found} == {"KUBERNETES", "MY"}
    assert {name.split("_")[0] for name in _variables(container(), *services, enableServiceLinks=False)} == {
        "KUBERNETES"
    }


def test_command_replaces_the_entry_point_and_args_do_not() -> None:
    with_command, with_args = _options(container(command=["run", "$(A)"])), _options(container(args=["$(B)"]))
    assert (with_command["Entrypoint"], with_command["Cmd"]) == (["run", "1"], None)
    assert (with_args["Entrypoint"], with_args["Cmd"]) == (None, ["$(B)"])


def test_containers_security_context_wins_over_the_pods() -> None:
    own = {"runAsUser": 7, "readOnlyRootFilesystem": True, "allowPrivilegeEscalation": False}
    options = _options(container(securityContext=own), securityContext={"runAsUser": 1, "runAsGroup": 2, "fsGroup": 0})
    host = options["HostConfig"]
    assert (options["User"], host["GroupAdd"], host["ReadonlyRootfs"]) == ("7:2", ["0"], True)
    assert host["SecurityOpt"] == ["no-new-privileges"]


@pytest.mark.parametrize(("image_user", "message"), [("", "as root"), ("0:5", "as root"), ("nobody", "non-numeric")])
def test_run_as_non_root_needs_a_number_other_than_zero(image_user: str, message: str) -> None:
    with pytest.raises(CannotStartError, match=message):
        _options(container(), image_user, securityContext={"runAsNonRoot": True})
    assert _options(container(), "5:6", securityContext={"runAsNonRoot": True})["User"] == "5:6"


def test_limits_are_enforced_and_requests_become_shares() -> None:
    host = _options(container(resources={"limits": {"cpu": "8", "memory": "1Gi"}, "requests": {"cpu": "2"}}))
    assert host["HostConfig"].items() >= {"CpuQuota": 800_000, "CpuShares": 2048, "MemorySwap": 2**30}.items()
    assert not {"CpuQuota", "Memory"} & _options(container())["HostConfig"].keys()
    assert _options(container(resources={"requests": {"cpu": "50m"}}))["HostConfig"]["CpuShares"] == 1024


@pytest.mark.parametrize(("text", "value"), [("0", 0), ("1e3", 1000), ("1500m", 1.5), ("2k", 2000), ("1Ei", 2**60)])
def test_quantities(text: str, value: float) -> None:
    assert quantity(text) == value


def test_pod_gets_nothing_of_the_machine_and_is_warned_of_each_thing() -> None:
    security = {"capabilities": {"add": ["CAP_sys_admin", "ALL", "CHOWN"]}, "seccompProfile": {"type": "Unconfined"}}
    one = container(securityContext=security, ports=[{"containerPort": 80, "hostPort": 80}])
    spec: Object = {
        **dict.fromkeys(("hostNetwork", "hostPID", "hostIPC"), True),
        "volumes": [{"name": "root", "hostPath": {"path": "/"}}],
        "securityContext": {"sysctls": [{"name": "kernel.msgmax", "value": "1"}]},
    }
    host, pause = _options(one, **spec)["HostConfig"], pause_options(_CLUSTER, pod(one, **spec), _ADDRESS, ())
    assert (host["CapAdd"], host["SecurityOpt"], host["PidMode"]) == (["CHOWN"], [], "")
    assert host["NetworkMode"] == host["IpcMode"] == f"container:{PAUSE}"
    assert (pause["HostConfig"]["NetworkMode"], pause["HostConfig"]["Sysctls"]) == ("sim-test", {})
    assert "PortBindings" not in pause["HostConfig"]
    assert len(list(substitutes(pod(one, **spec)))) == 8
    assert list(substitutes(pod())) == []
    with pytest.raises(CannotStartError, match="privileged"):
        _options(container(securityContext={"privileged": True}))


def test_hosts_file_has_the_full_name_first() -> None:
    one = pod(hostname="db-0", subdomain="db", hostAliases=[{"ip": "10.1.1.1", "hostnames": ["old"]}])
    options = pause_options(_CLUSTER, one, _ADDRESS, ())
    assert options["Hostname"] == "db-0"
    assert options["HostConfig"]["ExtraHosts"] == [f"db-0.db.shop.svc.cluster.local db-0:{_ADDRESS}", "old:10.1.1.1"]


def test_stand_in_listens_on_declared_and_probed_ports_or_ends_where_it_should() -> None:
    probes: Object = {"readinessProbe": {"grpc": {"port": 90}, "periodSeconds": 3}, "livenessProbe": {"exec": {}}}
    one = container(image="sim/stand-in:v1", args=["x"], ports=[{"containerPort": 80}], **probes)
    served = as_run(pod(one), one)
    assert served["command"][-2:] == ["80", "90"]
    assert served["readinessProbe"] == {"periodSeconds": 3, "tcpSocket": {"port": 90}}
    assert not {"args", "livenessProbe"} & served.keys()
    for ending in (pod(one, restartPolicy="Never"), pod(initContainers=[one])):
        assert as_run(ending, one)["command"][1] == "echo"
    assert as_run(pod(), container(**probes)) == container(**probes)


def test_documented_references_name_their_component() -> None:
    lock, topology = load_lock(), load_topology()
    components = {
        "library/mysql:8.0": "mysql",
        topology.object_store.image: "object-store-cluster",
        "sim/service:latest": "service",
        "mysql:5.7": "mysql",
        "docker.io/library/redis": "redis",
        "quay.io/minio/mc:RELEASE.2024-01-01T00-00-00Z": "object-store-client",
        "busybox:1.36@sha256:" + "0" * 64: "busybox",
        "bitnami/mysql:8.0": None,
        "sim/service:mine": None,
    }
    assert {reference: component_of(reference, lock, topology) for reference in components} == components
