"""A cluster's network with real pods: names, Service addresses, load balancers and NetworkPolicies."""

from __future__ import annotations

import pytest
import requests

from sim.clock import SystemClock
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.pods import NodePods
from sim.cluster.nodes.policies import wait_until_in_force
from sim.cluster.ports.local_ports import local_port
from sim.cluster.resources import NAMESPACES, NETWORK_POLICIES, PODS, SERVICES, Object, Resource
from sim.cluster.running import RunningCluster
from sim.cluster.streams import execute
from sim.engine.connection import connect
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
        self.apply(PODS, name, containers=[container], nodeName="node-1", hostname=_SERVED, subdomain="pods")
        assert poll(lambda: self.get(PODS, name)["status"]["phase"] == "Running", SystemClock(), deadline_s=DEADLINE_S)

    def fetch(self, pod: str, host: str, timeout_s: float = DEADLINE_S) -> str:
        """The answer, or wget's error."""
        command = _wget(host, timeout_s).split()
        return execute(self.running.api, self.get(PODS, pod), "main", command)[1].strip()

    def wait_for(self, pod: str, host: str, answer: str = _SERVED) -> None:
        last = poll(
            lambda: self.fetch(pod, host), SystemClock(), deadline_s=DEADLINE_S, satisfied=lambda said: answer in said
        )
        assert answer in last

    def wait_for_policies(self) -> None:
        wait_until_in_force(self.engine, self.running)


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


def test_policies_drop_what_they_deny_until_they_are_removed(pods: _Namespace) -> None:
    address = pods.get(SERVICES, "web")["spec"]["clusterIP"]
    client = {"podSelector": {"matchLabels": {"app": "client"}}}
    pods.apply(NETWORK_POLICIES, "client", **client, policyTypes=["Egress"])
    pods.start_pod("client", f"{_BUSYBOX} sleep 3600")
    pods.wait_for_policies()
    assert "timed out" in pods.fetch("client", address, _CLOSED_S)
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

    # One policy for both pods and directions: what the client may send, the server need not accept.
    pods.apply(NETWORK_POLICIES, "both", podSelector={}, policyTypes=["Ingress", "Egress"], egress=[{}])
    pods.wait_for_policies()
    assert "timed out" in pods.fetch("client", address, _CLOSED_S)
    pods.running.api.delete(NETWORK_POLICIES, _NAMESPACE, "both")


def test_policies_follow_the_labels_of_a_namespace(pods: _Namespace) -> None:
    api = pods.running.api
    pods.start_pod("visitor", f"{_BUSYBOX} sleep 3600")
    trusted = [{"from": [{"namespaceSelector": {"matchLabels": {"trusted": "yes"}}}]}]
    pods.apply(NETWORK_POLICIES, "trusted", podSelector={"matchLabels": {"app": "server"}}, ingress=trusted)
    try:
        pods.wait_for_policies()
        assert "timed out" in pods.fetch("visitor", "web", _CLOSED_S)
        api.patch(NAMESPACES, "", _NAMESPACE, {"metadata": {"labels": {"trusted": "yes"}}})
        pods.wait_for("visitor", "web")
    finally:
        api.delete(NETWORK_POLICIES, _NAMESPACE, "trusted")


def test_a_pods_network_is_entered(pods: _Namespace) -> None:
    namespaces = NodePods(pods.engine, pods.running.cluster).namespaces(lambda name: pods.get(PODS, name))
    code, addresses = namespaces.run("server", ("ip", "-4", "address"))
    assert (code, pods.get(PODS, "server")["status"]["podIP"] in addresses) == (0, True), addresses


def test_a_pod_reaches_the_api_server_and_nothing_beyond_the_cluster_has_a_route(pods: _Namespace) -> None:
    pod, nodes = pods.get(PODS, "server"), Nodes(pods.engine, pods.running.cluster)
    connecting = f"{_BUSYBOX} nc -w 5 kubernetes.default 443 < /dev/null"
    assert execute(pods.running.api, pod, "main", [_BUSYBOX, "sh", "-c", connecting])[0] == 0
    routes = [line.split()[0] for line in nodes.run("node-2", "ip", "route")[1].splitlines()]
    assert {route for route in routes if "/" in route or route == "default"} == {
        "10.96.0.0/16",
        pods.running.cluster.subnet,
    }
