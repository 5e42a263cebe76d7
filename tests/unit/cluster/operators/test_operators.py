"""The stand-in operators: what the rendered custom resources lead to."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from functools import cache
from typing import Any

import pytest
import yaml
from cryptography import x509

from sim.cluster.operators.certificates import issue, new_authority
from sim.cluster.operators.external_secrets import target_secret
from sim.cluster.operators.kinds import CUSTOM_KINDS, RABBITMQ_CLUSTERS, STAND_IN, ignored_fields
from sim.cluster.operators.monitoring import alertmanager_objects, prometheus_objects, server_outcome
from sim.cluster.operators.objects import secret, secret_values
from sim.cluster.operators.rabbitmq_objects import GROWN, STARTUP_PATH, rabbitmq_objects
from sim.cluster.operators.reconciling import Reconciled, status_of, with_owner
from sim.cluster.operators.scrape_configuration import Monitored
from sim.cluster.operators.secret_store import entry_name, generated_values
from sim.cluster.operators.traefik_routes import Routing, dynamic_configuration, problem_of
from sim.cluster.resources import Object
from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.kubernetes.deploying import platform_secrets
from sim.documented.render.documented import documented_images
from sim.documented.render.kustomize.entry import certificate, ingress_objects
from sim.documented.render.kustomize.messaging import broker_objects
from sim.documented.render.kustomize.monitoring import database_probes, monitoring_objects
from sim.documented.render.kustomize.stores import database_secret
from sim.documented.servers.alertmanager.plan import SLACK_TEXT
from sim.errors import BadInput
from sim.topology.load import read_topology_file
from sim.topology.plan.model import Plan

_ADMINISTRATOR = "servers/administration rabbitmq_admin_password"
_LOGIN = ("someone", "generated")
_SHOP = "e-commerce-prod"


@cache
def _rendered() -> tuple[Plan, list[Object]]:
    document = read_topology_file(None)
    topology = document.topology
    plan = planner(document, StackOptions(None, "production"), documented_images(topology))("10.0.0.0/24")
    objects = [
        *broker_objects(plan, topology),
        *ingress_objects(topology),
        *certificate(topology, topology.environments["production"]),
        *monitoring_objects(plan, topology),
        *database_probes(plan, topology),
        database_secret(plan.server("auth-service-mysql"), topology),
    ]
    for each in objects:
        each["metadata"] = {"namespace": _SHOP, "uid": "1", "generation": 1, **each["metadata"]}
    return plan, objects


def _all(kind: str, objects: list[Object] | None = None) -> list[Object]:
    return [each for each in objects or _rendered()[1] if each["kind"] == kind]


def _one(kind: str, name: str, objects: list[Object] | None = None) -> Object:
    return next(each for each in _all(kind, objects) if each["metadata"]["name"] == name)


def _changed(found: Object, **spec: Any) -> Object:
    return {**found, "spec": found["spec"] | spec}


def _synced(external: Object) -> tuple[dict[str, str], dict[str, str]]:
    """The store's values by entry and property, and the Secret's."""
    references = [each["remoteRef"] for each in external["spec"]["data"]]
    stored = generated_values(f"{each['key']} {each['property']}" for each in references)
    entries: dict[str, dict[str, str]] = {}
    for each in references:
        entries.setdefault(each["key"], {})[each["property"]] = stored[f"{each['key']} {each['property']}"]
    return stored, secret_values(target_secret(external, entries))


def _gateway(*conditions: Object) -> tuple[Object, Object]:
    """Its Service, and an EndpointSlice with one pod for each of the conditions."""
    ports = [{"name": "http", "port": 8100}, {"name": "metrics", "port": 9090}]
    metadata = {"name": "api-gateway", "namespace": _SHOP}
    endpoints = [
        {"addresses": [f"10.0.0.{number}"], "conditions": each, "targetRef": {"name": f"pod-{number}"}}
        for number, each in enumerate(conditions, 1)
    ]
    of_service = {**metadata, "labels": {"kubernetes.io/service-name": "api-gateway"}}
    return (
        {"metadata": {**metadata, "labels": {"component": "microservice"}}, "spec": {"ports": ports}},
        {"metadata": of_service, "ports": ports, "endpoints": endpoints},
    )


def test_no_field_of_the_rendered_custom_resources_is_ignored() -> None:
    for resource in CUSTOM_KINDS:
        found = _all(resource.kind)
        assert found, resource.kind
        assert [ignored_fields(resource, each) for each in found] == [[]] * len(found)


def test_status_and_objects_name_the_stand_in_and_what_it_ignores() -> None:
    cluster = _changed(_all("RabbitmqCluster")[0], tls={})
    outcome = Reconciled((), ready=True, message="Fine.")
    status = status_of(RABBITMQ_CLUSTERS, cluster, outcome, datetime(2026, 1, 1, tzinfo=UTC))
    assert (
        status["conditions"][0]["message"] == "Fine (sim's stand-in for the RabbitMQ Cluster Operator; it ignores tls)"
    )
    assert status_of(RABBITMQ_CLUSTERS, {**cluster, "status": status}, outcome, datetime.now(UTC)) == status
    metadata = with_owner(secret("a", {}), RABBITMQ_CLUSTERS, cluster)["metadata"]
    assert (metadata["namespace"], metadata["ownerReferences"][0]["uid"]) == ("e-commerce-messaging", "1")
    assert STAND_IN in metadata["annotations"]


def test_template_is_merged_with_the_values_or_replaces_them() -> None:
    stored, merged = _synced(_one("ExternalSecret", "auth-mysql-secret"))
    assert (merged["username"], merged["password"]) == ("auth_user", stored["database/auth-service-mysql password"])
    stored, replaced = _synced(_one("ExternalSecret", "rabbitmq-cluster-definitions"))
    assert list(replaced) == ["definitions.json"]
    assert json.loads(replaced["definitions.json"])["users"][0]["password"] == stored[_ADMINISTRATOR]


def test_alertmanager_keeps_its_own_template_and_gets_addresses_on_loopback() -> None:
    _, files = _synced(_one("ExternalSecret", "alertmanager-config"))
    configuration = yaml.safe_load(files["alertmanager.yaml"])
    (slack,) = configuration["receivers"][0]["slack_configs"]
    assert slack["text"] == SLACK_TEXT
    assert slack["api_url"].startswith("http://127.0.0.1:9/")
    assert configuration["global"]["smtp_smarthost"] == "127.0.0.1:9"
    alertmanager = _all("Alertmanager")[0]
    command = alertmanager_objects(alertmanager, files)[-1]["spec"]["template"]["spec"]["containers"][0]["command"]
    assert "--cluster.peer=alertmanager-alertmanager-1.alertmanager-operated:9094" in command
    with pytest.raises(BadInput, match="no Secret alertmanager-config"):
        alertmanager_objects(alertmanager, {})


@pytest.mark.parametrize("text", ["{{ .password | upper }}", "{{ .absent }}"])
def test_template_that_cannot_be_rendered_is_refused(text: str) -> None:
    with pytest.raises(BadInput, match="The template of file"):
        _synced(_changed(_one("ExternalSecret", "auth-mysql-secret"), target={"template": {"data": {"file": text}}}))


def test_key_of_the_store_becomes_the_name_of_a_secret() -> None:
    assert entry_name("/prod/Database") == "prod-database"
    with pytest.raises(BadInput, match="no letter or digit"):
        entry_name("///")


class _Store:
    """The API server's Secrets of the store, by name."""

    def __init__(self, *found: Object) -> None:
        self.entries = {each["metadata"]["name"]: each for each in found}

    def get(self, _resource: object, _namespace: str, name: str) -> Object | None:
        return self.entries.get(name)

    def apply(self, _resource: object, _namespace: Object) -> None:
        """The namespace exists."""

    def create(self, _resource: object, entry: Object) -> None:
        self.entries[entry["metadata"]["name"]] = entry


def test_passwords_in_the_one_entry_of_an_earlier_release_carry_over() -> None:
    """The volumes of a kept cluster were initialised with them."""
    store: Any = _Store(secret("ecommerce", {"AUTH_SERVICE_MYSQL_PASSWORD": "kept"}))
    plan, topology = _rendered()[0], read_topology_file(None).topology
    found = platform_secrets(store, topology, plan.secret_names)
    assert (found.keys(), found["AUTH_SERVICE_MYSQL_PASSWORD"]) == (set(plan.secret_names), "kept")
    assert secret_values(store.entries["database-auth-service-mysql"]) == {"password": "kept"}
    assert platform_secrets(store, topology, plan.secret_names) == found


def test_certificate_is_for_its_names_and_signed_by_the_authority_beside_it() -> None:
    values = issue(["shop.example.com"], new_authority())
    leaf, authority = (x509.load_pem_x509_certificate(values[key].encode()) for key in ("tls.crt", "ca.crt"))
    leaf.verify_directly_issued_by(authority)
    names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert names.get_values_for_type(x509.DNSName) == ["shop.example.com"]


def test_broker_pods_have_the_labels_settings_and_files_of_the_plan() -> None:
    node = _rendered()[0].of_kind("rabbitmq")[0]
    planned = {file.path: file.content for file in node.files}
    objects = rabbitmq_objects(_all("RabbitmqCluster")[0], "cookie", _LOGIN)
    files = _all("ConfigMap", objects)[0]["data"]
    running, stacked = (
        set(files["rabbitmq.conf"].splitlines()),
        set(planned["/etc/rabbitmq/rabbitmq.conf"].splitlines()),
    )
    # The operator keeps a fifth of the 2 GiB back. The disk limit is twice the rest, as documented.
    assert running - stacked == {
        "total_memory_available_override_value = 1717986919",
        "disk_free_limit.absolute = 3435973838",
    }
    assert {line.split()[0] for line in stacked - running} == {
        "total_memory_available_override_value",
        "disk_free_limit.relative",
    }
    template = _one("StatefulSet", "rabbitmq-cluster-server", objects)["spec"]["template"]
    assert node.labels.items() <= template["metadata"]["labels"].items()
    (container,) = template["spec"]["containers"]
    mounted = {mount["mountPath"] for mount in container["volumeMounts"]}
    assert set(planned) - mounted == {"/etc/rabbitmq/preload.erl"}  # it only shortens a stack's start
    assert "preload" not in str(container)
    name = next(each["value"] for each in container["env"] if each["name"] == "RABBITMQ_NODENAME")
    assert name.replace("$(MY_POD_NAME)", node.name) == node.facts["node_name"]


def _broker_container(cluster: Object) -> Object:
    (stateful_set,) = _all("StatefulSet", rabbitmq_objects(cluster, "cookie", _LOGIN))
    return dict(stateful_set["spec"]["template"]["spec"]["containers"][0])


@pytest.mark.parametrize(
    ("tag", "fails"), [("3.12-management", True), ("4.2.3", True), ("4.2.4", False), ("4.2", False), ("latest", False)]
)
def test_broker_before_4_2_4_gets_a_probe_that_it_cannot_pass_unless_annotated(tag: str, *, fails: bool) -> None:
    """The rendered one is annotated. A cluster that has been ready goes on running."""
    rendered = _changed(_all("RabbitmqCluster")[0], image=f"registry.example:5000/rabbitmq:{tag}")
    plain = {**rendered, "metadata": {**rendered["metadata"], "annotations": {}}}
    assert (STARTUP_PATH in str(_broker_container(plain).get("startupProbe"))) is fails
    assert "startupProbe" not in _broker_container(rendered)
    assert "startupProbe" not in _broker_container({**plain, "status": {GROWN: 3}})


def test_operator_logs_in_as_a_user_of_the_imported_definitions() -> None:
    stored, login = _synced(_one("ExternalSecret", "rabbitmq-cluster-default-user"))
    assert (login["username"], login["password"]) == ("operator", stored[_ADMINISTRATOR])
    assert login["default_user.conf"] == f"default_user = operator\ndefault_pass = {login['password']}\n"
    made = _all("Secret", rabbitmq_objects(_all("RabbitmqCluster")[0], "cookie", _LOGIN))
    assert [each["metadata"]["name"] for each in made] == ["rabbitmq-cluster-erlang-cookie"]


def test_broker_as_people_write_it_has_a_default_user_the_operators_disk_limit_and_listed_peers() -> None:
    written = (
        "cluster_formation.peer_discovery_backend = rabbit_peer_discovery_k8s\n"
        "cluster_formation.k8s.host = kubernetes.default\ndisk_free_limit.relative = 2.0\ndefault_user = shop\n"
    )
    cluster = _changed(_all("RabbitmqCluster")[0], secretBackend={}, rabbitmq={"additionalConfig": written})
    objects = rabbitmq_objects(cluster, "cookie", _LOGIN)
    login = secret_values(_one("Secret", "rabbitmq-cluster-default-user", objects))
    assert (login["username"], login["password"]) == ("shop", "generated")
    configuration = _all("ConfigMap", objects)[0]["data"]["rabbitmq.conf"]
    assert "disk_free_limit.absolute = 2GB" in configuration
    assert "k8s" not in configuration


def test_broker_of_one_node_without_storage_lists_itself_and_has_no_claim() -> None:
    cluster = _changed(_all("RabbitmqCluster")[0], replicas=1, rabbitmq={}, persistence={"storage": "0Gi"})
    objects = rabbitmq_objects(cluster, "cookie", _LOGIN)
    assert _all("ConfigMap", objects)[0]["data"]["rabbitmq.conf"].count("classic_config.nodes.") == 1
    spec = _all("StatefulSet", objects)[0]["spec"]
    assert "volumeClaimTemplates" not in spec
    assert {"name": "persistence", "emptyDir": {}} in spec["template"]["spec"]["volumes"]


def test_traefik_routes_to_ready_pods_and_leaves_out_a_route_without_its_certificate() -> None:
    service, pods = _gateway({"ready": True}, {"ready": False}, {"ready": False, "terminating": True})
    secrets: dict[str, Object] = {}
    routing = Routing(_all("Middleware"), _all("TLSOption"), [pods], lambda *_: service, lambda _, n: secrets.get(n))
    assert "no Secret api-gateway-tls" in str(problem_of(_one("IngressRoute", "api-gateway"), routing))
    assert list(dynamic_configuration(_all("IngressRoute"), routing)["http"]["routers"]) == [
        f"{_SHOP}-api-gateway-http-0"
    ]
    secrets["api-gateway-tls"] = secret("api-gateway-tls", {"tls.crt": "certificate", "tls.key": "key"})
    found = dynamic_configuration(_all("IngressRoute"), routing)
    router = found["http"]["routers"][f"{_SHOP}-api-gateway-0"]
    assert router["middlewares"] == [f"{_SHOP}-rate-limit", f"{_SHOP}-circuit-breaker"]
    assert set(router["middlewares"]) <= set(found["http"]["middlewares"])
    assert found["http"]["services"][router["service"]]["loadBalancer"]["servers"] == [{"url": "http://10.0.0.1:8100"}]
    assert found["tls"] == {
        "certificates": [{"certFile": "certificate", "keyFile": "key"}],
        "options": {"default": {"sniStrict": True}},
    }


@pytest.mark.parametrize("namespace", [_SHOP, "other"])
def test_traefik_allows_no_reference_to_another_namespace_and_only_one_default_tls_option(namespace: str) -> None:
    service, pods = _gateway({"ready": True})
    middleware = {"metadata": {"name": "shared", "namespace": namespace}, "spec": {"compress": {}}}
    options = [
        {"metadata": {"name": "default", "namespace": each}, "spec": {"sniStrict": True}} for each in {_SHOP, namespace}
    ]
    rule = {"match": "Path(`/`)", "middlewares": [middleware["metadata"]]}
    route = {"metadata": {"name": "web", "namespace": _SHOP}, "spec": {"routes": [rule]}}
    routing = Routing([middleware], options, [pods], lambda *_: service, lambda *_: None)
    found = dynamic_configuration([route], routing)
    assert ("routers" in found["http"]) is ("tls" in found) is (namespace == _SHOP)


@pytest.mark.parametrize(("ready", "available"), [(1, False), (2, True)])
def test_prometheus_is_available_once_all_replicas_are_ready(*, ready: int, available: bool) -> None:
    outcome = server_outcome(_all("Prometheus")[0], [], {"status": {"readyReplicas": ready}})
    assert outcome.conditions == {"Available": available, "Reconciled": True}


def test_prometheus_follows_pods_without_a_restart_and_restarts_for_new_rules() -> None:
    def objects(pods: int, rules: list[Object]) -> list[Object]:
        service, endpoints = _gateway(*[{"ready": False}] * pods)
        monitored = Monitored(_all("ServiceMonitor"), _all("Probe"), rules, [service], [endpoints])
        return prometheus_objects(_all("Prometheus")[0], monitored)

    one, two = objects(1, _all("PrometheusRule")), objects(2, _all("PrometheusRule"))
    files = secret_values(two[0])
    targets = json.loads(files["e-commerce-services-0.targets.json"])
    assert [(each["targets"], each["labels"]["pod"], each["labels"]["job"]) for each in targets] == [
        (["10.0.0.1:9090"], "pod-1", "api-gateway"),
        (["10.0.0.2:9090"], "pod-2", "api-gateway"),
    ]
    assert json.loads(files["rabbitmq-0.targets.json"]) == []
    (databases,) = yaml.safe_load(files["prometheus.yaml"])["scrape_configs"][-1]["static_configs"]
    assert (len(databases["targets"]), databases["labels"]["job"]) == (11, "mysql")
    assert one[-1] == two[-1] != objects(2, [])[-1]
