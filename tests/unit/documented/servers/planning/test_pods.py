"""Planning a stack from the topology: selected servers, their names and addresses, and no secret values."""

from __future__ import annotations

import ipaddress
import re
from dataclasses import asdict

import pytest
from pydantic import TypeAdapter

from sim.errors import BadInput
from sim.topology.model import AlertRule, EnvironmentName
from sim.topology.names import server_names
from sim.topology.plan.model import Plan
from tests.unit.samples.topologies.plan_sample import SUBNET, edited, images, packaged, plan

_PLACEHOLDER = re.compile(r"\$\{([A-Z][A-Z0-9_]*)\}")


def _texts(planned: Plan) -> list[str]:
    return [t for s in planned.servers for t in (*s.environment.values(), *(f.content for f in s.files))]


def test_plan_has_every_documented_server_and_the_alert_sink() -> None:
    environments: tuple[EnvironmentName, ...] = ("development", "staging", "production")
    for environment in environments:
        named = {*server_names(packaged(), environment), "alert-sink"}
        assert {s.name for s in plan(environment=environment).servers} == named


def test_selecting_a_service_adds_only_the_servers_it_needs() -> None:
    """Among them the messages-broker service, which declares the queues."""
    assert {s.name for s in plan(only=("auth",)).servers} == {
        "auth-service",
        "messages-broker-service",
        "auth-service-mysql",
        "redis",
        "rabbitmq-cluster-server-0",
        "rabbitmq-cluster-server-1",
        "rabbitmq-cluster-server-2",
    }


@pytest.mark.parametrize(
    ("given", "kinds"),
    [
        ("auth-service", {"service", "mysql", "redis", "rabbitmq"}),
        ("sav", {"service", "mysql", "object-store", "rabbitmq"}),
        ("payments", {"service", "rabbitmq"}),
        ("api-gateway", {"gateway", "rabbitmq"}),
        ("gateway", {"gateway", "rabbitmq"}),
        ("service", {"service", "mysql", "redis", "object-store", "rabbitmq"}),
        ("minio", {"object-store"}),
        ("rabbitmq-cluster", {"rabbitmq"}),
        ("mysql", {"mysql"}),
        ("alertmanager", {"alertmanager", "alert-sink"}),
    ],
)
def test_selection_accepts_names_of_services_servers_applications_and_kinds(given: str, kinds: set[str]) -> None:
    assert {s.kind for s in plan(only=(given,)).servers} == kinds


def test_selecting_one_rabbitmq_node_adds_its_whole_cluster() -> None:
    """A single node would wait for the others until it gave up."""
    assert len(plan(only=("rabbitmq-cluster-server-1",)).servers) == packaged().broker.replicas


def test_selecting_several_names_plans_each_server_once() -> None:
    names = [s.name for s in plan(only=("auth", "orders", "redis")).servers]
    assert len(names) == len(set(names)) == 6 + 3


@pytest.mark.parametrize(
    ("given", "suggested"), [("ordes", "orders"), ("auth-service-mysq", "auth-service-mysql"), ("msql", "mysql")]
)
def test_unknown_name_is_refused_with_a_similar_one(given: str, suggested: str) -> None:
    with pytest.raises(BadInput, match=given) as caught:
        plan(only=(given,))
    assert suggested in caught.value.next_step


def test_unknown_name_without_a_similar_one_is_refused_with_a_list_of_names() -> None:
    with pytest.raises(BadInput) as caught:
        plan(only=("zzzzzz",))
    assert "auth-service-mysql" in caught.value.next_step


def test_selecting_alertmanager_by_kind_adds_the_alert_sink() -> None:
    assert {s.kind for s in plan(kinds=frozenset({"alertmanager"})).servers} == {"alertmanager", "alert-sink"}


def test_selected_servers_have_the_same_addresses_as_in_the_whole_platform() -> None:
    planned = {s.name: s.address for s in plan().servers}
    part = {s.name: s.address for s in plan(only=("orders",)).servers}
    assert part.items() <= planned.items()


def test_placeholders_in_a_plan_are_exactly_the_secrets_to_generate() -> None:
    for planned in (plan(), plan(only=("sav",)), plan(object_store=("seaweedfs", "3"))):
        used = {name for text in _texts(planned) for name in _PLACEHOLDER.findall(text)}
        facts = {v for s in planned.servers for k, v in s.facts.items() if k.endswith("_secret")}
        assert used | facts == set(planned.secret_names)
        assert all(re.fullmatch(r"[A-Z][A-Z0-9_]*", name) for name in planned.secret_names)


def test_dollar_signs_in_alert_rules_are_not_taken_for_secrets() -> None:
    rule = AlertRule(
        name="Odd",
        severity="info",
        expr='label_replace(up, "a", "${1}", "b", "(.*)") == 0',
        **{"for": "0s"},
        summary="open ${ brace",
        section="9",
    )
    prometheus = packaged().monitoring.prometheus.model_copy(update={"rules": (rule,)})
    assert plan(edited(monitoring={"prometheus": prometheus})).secret_names == plan().secret_names


def test_database_name_with_a_leading_digit_has_valid_placeholders() -> None:
    """A DNS label may start with a digit, a placeholder may not."""
    databases = packaged().databases
    odd = databases["auth"].model_copy(update={"deployment": "2fa-mysql"})
    planned = plan(packaged().model_copy(update={"databases": {**databases, "auth": odd}}), only=("2fa-mysql",))
    used = {name for text in _texts(planned) for name in _PLACEHOLDER.findall(text)}
    assert len(used) == 3
    assert used == set(planned.secret_names)


def test_plan_is_reproducible_and_has_placeholders_for_passwords() -> None:
    assert plan() == plan()
    passwords = [
        line
        for text in _texts(plan())
        for line in text.splitlines()
        if re.search("passw|secret|requirepass", line, re.IGNORECASE)
    ]
    assert passwords
    assert all("${" in line for line in passwords), passwords


def test_every_pod_has_an_address_of_its_own_in_the_pod_network() -> None:
    environments: tuple[EnvironmentName, ...] = ("development", "production")
    for environment in environments:
        addresses = [s.address for s in plan(environment=environment).pods]
        assert len(set(addresses)) == len(addresses)
        assert all(ipaddress.ip_address(a) in ipaddress.ip_network(SUBNET) for a in addresses)


def test_servers_have_the_dns_names_of_their_kubernetes_services_and_pods() -> None:
    planned = plan()
    fqdn = "auth-service-mysql.e-commerce-dev.svc.cluster.local"
    assert fqdn in planned.server("auth-service-mysql").aliases
    node = planned.server("rabbitmq-cluster-server-1")
    assert "rabbitmq-cluster.e-commerce-messaging.svc.cluster.local" in node.aliases
    assert f"{node.name}.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local" in node.aliases
    assert "alertmanager-1.alertmanager.monitoring.svc.cluster.local" in planned.server("alertmanager-1").aliases


def test_deviations_are_reported_only_for_planned_servers() -> None:
    assert {d.server for d in plan(only=("redis",)).departures} == {"redis", "every server", "NetworkPolicies"}


def test_plan_is_unchanged_after_a_json_round_trip() -> None:
    """``sim up`` stores it as JSON, and ``sim status`` reads it."""
    adapter = TypeAdapter(Plan)
    for planned in (plan(), plan(environment="production", object_store=("seaweedfs", "3"))):
        again = adapter.validate_json(adapter.dump_json(planned))
        assert again == planned
        assert asdict(again) == asdict(planned)


def test_servers_are_listed_in_start_order() -> None:
    """The slowest first, and the alert sink before the Alertmanagers."""
    names = [s.name for s in plan().servers]
    assert names[0].startswith("rabbitmq-cluster-server")
    assert names.index("alert-sink") < names.index("alertmanager-0")


def test_topology_server_with_the_alert_sinks_name_is_refused() -> None:
    """One of the two would silently not run."""
    with pytest.raises(BadInput, match="alert-sink"):
        plan(edited(cache={"name": "alert-sink"}))


def test_replacing_one_image_changes_only_servers_of_its_kind() -> None:
    other = plan(redis=("valkey", "8.0"))
    assert {s.kind for s in other.servers if s.image not in images().values()} == {"redis"}
