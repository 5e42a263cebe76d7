"""A cluster's network with real pods: names, Service addresses, load balancers and NetworkPolicies."""

from __future__ import annotations

import pytest
import requests

from sim.backends.containers.engine import connect
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.local_ports import local_port
from sim.backends.kubernetes.network.in_force import policies_in_force
from sim.backends.kubernetes.network.nft_program import GONE
from sim.backends.kubernetes.network.nft_writer import ContainerWriter
from sim.backends.kubernetes.resources import NAMESPACES, NETWORK_POLICIES, PODS, SERVICES, Object, Resource
from sim.backends.kubernetes.running import RunningCluster
from sim.clock import SystemClock
from sim.support.waiting import poll
from sim.topology.plan.model import LOOPBACK
from tests.docker.deadlines import DEADLINE_S

_NAMESPACE = "network"
_BUSYBOX = "/bin/busybox"
_SERVED = "served-here"
_CLOSED_S = 1
"""For connections that must fail: a slow machine makes them fail, too."""
_TO_DNS = {
    "to": [
        {
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}},
            "podSelector": {"matchLabels": {"k8s-app": "kube-dns"}},
        }
    ],
    "ports": [{"port": 53, "protocol": "UDP"}],
}


class _Namespace:
    """The tests' objects. The pod ``server`` serves its host name behind the Services ``web`` and ``pods``."""

    def __init__(self, cluster: RunningCluster) -> None:
        self.running = cluster
        self.engine = connect()

    def apply(self, resource: Resource, name: str, **spec: object) -> None:
        metadata = {"namespace": _NAMESPACE, "name": name, "labels": {"app": name}}
        self.running.api.apply(resource, {"metadata": metadata} | ({"spec": spec} if spec else {}))

    def get(self, resource: Resource, name: str) -> Object:
        found = self.running.api.get(resource, _NAMESPACE, name)
        assert found is not None
        return found

    def start_pod(self, name: str, script: str) -> None:
        container = {
            "name": "main",
            "image": self.running.cluster.pause_image,
            "command": [_BUSYBOX, "sh", "-c", script],
            "ports": [{"name": "serving", "containerPort": 8080}],
        }
        self.apply(PODS, name, containers=[container], hostname=_SERVED, subdomain="pods")
        assert poll(lambda: self.get(PODS, name)["status"]["phase"] == "Running", SystemClock(), deadline_s=DEADLINE_S)

    def container(self, pod: str) -> str:
        return naming.container_name(self.running.cluster.id, self.get(PODS, pod), "main")

    def fetch(self, pod: str, host: str, timeout_s: float = DEADLINE_S) -> str:
        """The answer, or wget's error."""
        command = _wget(host, timeout_s).split()
        return str(self.engine.containers.get(self.container(pod)).exec_run(command).output.decode().strip())

    def wait_for(self, pod: str, host: str, answer: str = _SERVED) -> None:
        last = poll(
            lambda: self.fetch(pod, host), SystemClock(), deadline_s=DEADLINE_S, satisfied=lambda said: answer in said
        )
        assert answer in last

    def wait_for_policies(self) -> None:
        assert poll(
            lambda: policies_in_force(self.running.api, self.running.cluster), SystemClock(), deadline_s=DEADLINE_S
        )


def _wget(host: str, timeout_s: float) -> str:
    return f"{_BUSYBOX} wget -q -T {timeout_s:.0f} -O - http://{host}/hostname"


@pytest.fixture
def pods(shared_cluster: RunningCluster) -> _Namespace:
    made = _Namespace(shared_cluster)
    if shared_cluster.api.get(PODS, _NAMESPACE, "server") is None:
        shared_cluster.api.apply(NAMESPACES, {"metadata": {"name": _NAMESPACE}})
        made.apply(Resource("v1", "serviceaccounts", "ServiceAccount"), "default")
        ports = [{"port": 80, "targetPort": "serving"}]
        made.apply(SERVICES, "web", selector={"app": "server"}, ports=ports, type="LoadBalancer")
        made.apply(SERVICES, "pods", selector={"app": "server"}, ports=ports, clusterIP="None")
        made.apply(SERVICES, "empty", ports=ports)
        made.start_pod("server", f"{_BUSYBOX} httpd -f -p 8080 -h /etc")
    made.wait_for("server", "web")
    return made


def test_names_and_service_addresses_lead_to_the_pod(pods: _Namespace) -> None:
    assert pods.fetch("server", pods.get(SERVICES, "web")["spec"]["clusterIP"]) == _SERVED
    pods.wait_for("server", f"{_SERVED}.pods.{_NAMESPACE}:8080")
    pods.wait_for("server", "empty", "Connection refused")
    assert "bad address" in pods.fetch("server", "unknown.invalid")


def test_a_load_balancer_listens_on_loopback(pods: _Namespace) -> None:
    def answer() -> str:
        port = local_port(pods.get(SERVICES, "web"), 80)
        return requests.get(f"http://{LOOPBACK}:{port}/hostname", timeout=DEADLINE_S).text.strip() if port else ""

    assert poll(answer, SystemClock(), deadline_s=DEADLINE_S, retry=requests.ConnectionError) == _SERVED


def test_policies_hold_from_the_first_connection_until_they_are_removed(pods: _Namespace) -> None:
    address = pods.get(SERVICES, "web")["spec"]["clusterIP"]
    client = {"podSelector": {"matchLabels": {"app": "client"}}}
    pods.apply(NETWORK_POLICIES, "client", **client, policyTypes=["Egress"])
    pods.wait_for_policies()
    pods.start_pod("client", f"{_wget(address, _CLOSED_S)}; {_BUSYBOX} sleep 3600")
    first = poll(lambda: pods.engine.api.logs(pods.container("client")), SystemClock(), deadline_s=DEADLINE_S)
    assert b"timed out" in first
    assert "bad address" in pods.fetch("client", "web")

    # The rule names the server's pod and port, so it matches only after the Service's address is translated.
    to_server = {"to": [{"podSelector": {"matchLabels": {"app": "server"}}}], "ports": [{"port": 8080}]}
    pods.apply(NETWORK_POLICIES, "client", **client, policyTypes=["Egress"], egress=[_TO_DNS, to_server])
    pods.wait_for_policies()
    assert pods.fetch("client", "web") == _SERVED

    pods.apply(NETWORK_POLICIES, "server", podSelector={"matchLabels": {"app": "server"}})
    pods.wait_for_policies()
    assert "timed out" in pods.fetch("client", address, _CLOSED_S)

    pods.running.api.delete(NETWORK_POLICIES, _NAMESPACE, "server")
    pods.wait_for_policies()
    assert pods.fetch("client", address) == _SERVED


def test_rules_reach_a_pod_through_a_container_for_a_user_who_is_not_root(pods: _Namespace) -> None:
    server = pods.engine.api.inspect_container(pods.container("server"))
    writer = ContainerWriter(pods.engine, pods.running.cluster)
    # Only a pod's namespace has this table.
    texts = ("list table ip sim_services", "list table ip sim_absent")
    try:
        found, missing, gone = writer.write_all(
            [*((server["Id"], server["State"]["Pid"], text) for text in texts), (server["Id"], 0, "")]
        )
    finally:
        writer.close()
    assert (found, gone) == ("", GONE)
    assert "No such file or directory" in missing
