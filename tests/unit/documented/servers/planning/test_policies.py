"""The documented network policies: which connections they allow and deny, and their manifests."""

from __future__ import annotations

import functools

import pytest
import yaml

from sim.documented.render.policies import ADDED, policy_files
from sim.policies.objects import Direction, NetworkPolicy, Protocol
from sim.policies.verdict import Oracle, oracle_of
from sim.topology.load import load_topology
from sim.topology.plan.cluster import DNS_POD, cluster_of
from tests.unit.samples.topologies.plan_sample import plan

MAIN, MESSAGING, MONITORING = "e-commerce-dev", "e-commerce-messaging", "monitoring"
GATEWAY, AUTH, ORDERS = f"{MAIN}/api-gateway", f"{MAIN}/auth-service", f"{MAIN}/orders-service"
AUTH_DB, REDIS, STORE = f"{MAIN}/auth-service-mysql", f"{MAIN}/redis", f"{MESSAGING}/minio"
BROKER, BROKER_2 = f"{MESSAGING}/rabbitmq-cluster-server-0", f"{MESSAGING}/rabbitmq-cluster-server-2"
PROMETHEUS, EXPORTER = f"{MONITORING}/prometheus-0", f"{MONITORING}/mysql-exporter"
ALERTS = f"{MONITORING}/alertmanager-0"
JAEGER = f"{MONITORING}/jaeger"
LOG_AGENT = f"{MONITORING}/fluentbit"


@functools.cache
def _oracle() -> Oracle:
    return oracle_of(cluster_of(plan()))


def _allowed(source: str, destination: str, port: int) -> bool:
    return _oracle().decide(source, destination, Protocol.TCP, port).allowed


@pytest.mark.parametrize(
    ("source", "destination", "port"),
    [
        (GATEWAY, AUTH, 8100),
        (GATEWAY, BROKER, 5672),
        (AUTH, AUTH_DB, 3306),
        (ORDERS, BROKER_2, 5672),
        (AUTH, REDIS, 6379),
        (f"{MAIN}/sav-service", STORE, 9000),
        (BROKER, BROKER_2, 25672),
        (BROKER, BROKER_2, 4369),
        (PROMETHEUS, AUTH, 9090),
        (PROMETHEUS, GATEWAY, 9090),
        (PROMETHEUS, BROKER, 15692),
        (PROMETHEUS, STORE, 9000),
        (PROMETHEUS, ALERTS, 9093),
        (EXPORTER, AUTH_DB, 3306),
        (ALERTS, f"{MONITORING}/alertmanager-1", 9094),
        (ALERTS, f"{MONITORING}/alert-sink", 1025),
        (GATEWAY, JAEGER, 4318),
        (ORDERS, JAEGER, 4318),
        (PROMETHEUS, JAEGER, 16686),
        (LOG_AGENT, REDIS, 6379),
    ],
)
def test_connection_that_the_platform_needs_is_allowed(source: str, destination: str, port: int) -> None:
    assert _allowed(source, destination, port)


@pytest.mark.parametrize(
    ("source", "destination", "port"),
    [
        (AUTH, ORDERS, 8100),
        (AUTH, GATEWAY, 8100),
        (GATEWAY, AUTH, 9090),
        (GATEWAY, AUTH_DB, 3306),
        (ORDERS, AUTH_DB, 3306),
        (AUTH_DB, ORDERS, 8100),
        (f"{MAIN}/sav-service", REDIS, 6379),
        (ORDERS, STORE, 9000),
        (f"{MAIN}/sav-service", STORE, 9001),
        (ORDERS, BROKER, 15672),
        (ORDERS, BROKER, 25672),
        (BROKER, ORDERS, 8100),
        (BROKER, STORE, 9000),
        (EXPORTER, AUTH, 8100),
        (EXPORTER, STORE, 9000),
        (PROMETHEUS, AUTH, 8100),
        (PROMETHEUS, AUTH_DB, 3306),
        (PROMETHEUS, BROKER, 5672),
        (ORDERS, PROMETHEUS, 9090),
        (ORDERS, JAEGER, 16686),
        (BROKER, JAEGER, 4318),
        (AUTH_DB, JAEGER, 4318),
        (PROMETHEUS, JAEGER, 4318),
        (LOG_AGENT, PROMETHEUS, 9090),
        (LOG_AGENT, JAEGER, 16686),
        (LOG_AGENT, AUTH_DB, 3306),
        (LOG_AGENT, GATEWAY, 8100),
    ],
)
def test_connection_that_the_document_forbids_is_denied(source: str, destination: str, port: int) -> None:
    assert not _allowed(source, destination, port)


def test_services_reach_only_their_own_database() -> None:
    """Two of the thirteen services have none."""
    databases = [s for s in plan().servers if s.kind == "mysql"]
    services = [s for s in plan().servers if s.kind in {"service", "gateway"}]
    edges = [
        (service.facts["service"], database.facts["service"])
        for service in services
        for database in databases
        if _allowed(f"{MAIN}/{service.name}", f"{MAIN}/{database.name}", 3306)
    ]
    assert len(edges) == 11
    assert all(owner == database for owner, database in edges)


def test_pods_reach_the_dns_server_on_port_53_only() -> None:
    for pod in (GATEWAY, AUTH_DB, BROKER):
        for protocol in (Protocol.UDP, Protocol.TCP):
            assert _oracle().decide(pod, DNS_POD.full_name, protocol, 53).allowed
        assert not _oracle().decide(pod, DNS_POD.full_name, Protocol.TCP, 80).allowed


def test_gateway_accepts_connections_only_from_the_ingress_namespace() -> None:
    assert not _allowed(EXPORTER, GATEWAY, 8100)
    rule = next(p for p in plan().policies if p.name == "allow-ingress-to-gateway-ingress")
    assert [str(peer) for peer in rule.ingress[0].peers] == ["namespaces kubernetes.io/metadata.name=traefik"]


def test_added_policies_name_the_contradiction_they_resolve_and_documented_do_not() -> None:
    rules = {rule.name: rule.resolves for rule in load_topology().security.network_policies.rules}
    for policy in plan().policies:
        resolves = next((r for name, r in rules.items() if policy.name.startswith(name)), None)
        assert (policy.added or "").partition(":")[0] == (resolves or "")


def test_policies_are_in_the_namespace_of_the_environment() -> None:
    """Contradiction C21: in the namespace ``e-commerce`` they would protect no pod."""
    namespaces = {policy.namespace for policy in plan(environment="production").policies}
    assert namespaces == {"e-commerce-prod", MESSAGING, MONITORING}


def test_policy_names_are_unique_in_their_namespace() -> None:
    """To an API server, two with the same name are one object."""
    names = [policy.full_name for policy in plan().policies]
    assert len(set(names)) == len(names)


def _manifests() -> list[dict[str, object]]:
    return [d for text in policy_files(plan().policies).values() for d in yaml.safe_load_all(text)]


def test_manifests_have_one_v1_document_per_policy_in_a_file_per_namespace() -> None:
    files = policy_files(plan().policies)
    assert set(files) == {f"{MAIN}.yaml", f"{MESSAGING}.yaml", f"{MONITORING}.yaml"}
    documents = _manifests()
    assert len(documents) == len(plan().policies)
    assert {(d["apiVersion"], d["kind"]) for d in documents} == {("networking.k8s.io/v1", "NetworkPolicy")}
    by_name = {d["metadata"]["namespace"] + "/" + d["metadata"]["name"]: d for d in documents}  # type: ignore[index]
    deny = by_name[f"{MAIN}/deny-all-default"]
    assert deny["spec"] == {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}
    cache = by_name[f"{MAIN}/allow-cache-users-ingress"]
    assert cache["metadata"]["annotations"][ADDED].startswith("C4: ")  # type: ignore[index]
    users = ["auth-service", "products-service", "baskets-service", "orders-service"]
    selector = {"matchExpressions": [{"key": "app", "operator": "In", "values": users}]}
    assert cache["spec"] == {
        "podSelector": {"matchLabels": {"app": "redis"}},
        "policyTypes": ["Ingress"],
        "ingress": [{"from": [{"podSelector": selector}], "ports": [{"protocol": "TCP", "port": 6379}]}],
    }


def test_policy_isolates_only_in_the_direction_of_its_name() -> None:
    """Except ``deny-all-default``, which isolates in both."""

    def directions(policy: NetworkPolicy) -> tuple[Direction, ...]:
        return tuple(Direction) if policy.name == "deny-all-default" else (Direction(policy.name.rpartition("-")[2]),)

    assert all(set(policy.policy_types) == set(directions(policy)) for policy in plan().policies)
