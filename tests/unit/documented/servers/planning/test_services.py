"""The gateway and the services in a plan: replicas, names, environment variables, images and start order."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

import sim.services
from sim.documented.servers.planning.pods import build_plan
from sim.errors import BadInput
from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract import environment as contract
from sim.services.contract.shop import ASKS
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import deployment_names
from sim.topology.plan.model import Plan
from sim.verdict import Fidelity
from tests.changed_services import changed_topology
from tests.unit.samples.topologies.plan_sample import SUBNET, edited, file, images, packaged, plan

_MIB = 2**20
_PLACEHOLDER = re.compile(r"\$\{[A-Z][A-Z0-9_]*\}")
_SECRETS = re.compile("PASSWORD|SECRET")


def _with_service(key: str, **fields: Any) -> Topology:
    services = packaged().services
    changed = services[key].model_copy(update=fields)
    return packaged().model_copy(update={"services": {**services, key: changed}})


@pytest.mark.parametrize(("environment", "replicas"), [("development", 1), ("staging", 2), ("production", 3)])
def test_every_deployment_has_the_environments_number_of_replicas(environment: EnvironmentName, replicas: int) -> None:
    """A single pod is named after its Deployment; several are numbered."""
    planned = plan(environment=environment)
    for deployment in deployment_names(packaged()):
        pods = [s for s in planned.servers if s.app == deployment]
        numbered = [f"{deployment}-{n}" for n in range(replicas)]
        assert sorted(p.name for p in pods) == ([deployment] if replicas == 1 else numbered)
        assert sorted(p.hostname for p in pods) == numbered
        assert all(f"{deployment}.{planned.namespace}.svc.cluster.local" in p.aliases for p in pods)
        assert len({p.aliases[-1] for p in pods}) == replicas, "each pod has a name of its own, too"


def _expected_variables(topology: Topology, deployment: str) -> set[str]:
    tables: list[Mapping[str, str]] = [contract.EVERY_SERVICE, contract.WITH_TRACES]
    if deployment == topology.gateway.name:
        return {n for t in (*tables, contract.WITH_TOKENS, contract.GATEWAY_ONLY) for n in t}
    key, service = next((k, s) for k, s in topology.services.items() if s.name == deployment)
    tables.append(contract.NEIGHBOURS)
    tables += [contract.WITH_DATABASE] * bool(service.database)
    tables += [contract.WITH_CACHE] * bool(service.cache_use)
    tables += [contract.WITH_BUCKET, contract.BUCKET_URLS] * bool(service.bucket)
    tables += [contract.WITH_TOKENS, contract.AUTH_ONLY] * (key == "auth")
    tables += [contract.BROKER_SERVICE_ONLY] * (key == "messages-broker")
    return {n for t in tables for n in t}


def test_service_has_exactly_the_environment_variables_of_the_contract() -> None:
    """In particular, it gets no other service's credentials."""
    planned = plan()
    for deployment in deployment_names(packaged()):
        environment = planned.server(deployment).environment
        assert set(environment) == _expected_variables(packaged(), deployment), deployment
        assert all(environment.values()), deployment


def test_each_credential_belongs_to_one_service_except_the_jwt_secret() -> None:
    """The auth service signs tokens with it, and the gateway verifies them."""
    users: dict[str, set[str]] = {}
    for server in plan().servers:
        if server.kind in {"service", "gateway"}:
            for name, value in server.environment.items():
                assert bool(_SECRETS.search(name)) == bool(_PLACEHOLDER.fullmatch(value)), (server.name, name)
                if _PLACEHOLDER.fullmatch(value):
                    users.setdefault(value, set()).add(server.app)
    assert {v for v, apps in users.items() if len(apps) > 1} == {"${JWT_SECRET}"}
    assert users["${JWT_SECRET}"] == {"auth-service", "api-gateway"}
    assert users["${AUTH_SERVICE_ADMIN_PASSWORD}"] == {"auth-service"}


def test_hosts_and_ports_in_a_services_environment_are_those_of_planned_servers() -> None:
    planned = plan(environment="production")
    ports = {(alias, port.number) for s in planned.servers for alias in s.aliases for port in s.ports}
    for server in planned.servers:
        given = server.environment
        if server.kind in {"service", "gateway"}:
            hosts = given["RABBITMQ_HOSTS"].split(",")
            assert len(hosts) == packaged().broker.replicas
            assert {(host, int(given["RABBITMQ_PORT"])) for host in hosts} <= ports
        if "DB_HOST" in given:
            assert (given["DB_HOST"], int(given["DB_PORT"])) in ports
        if "REDIS_HOST" in given:
            assert (given["REDIS_HOST"], int(given["REDIS_PORT"])) in ports
        if "AWS_ENDPOINT_URL" in given:
            host, _, port = given["AWS_ENDPOINT_URL"].removeprefix("http://").partition(":")
            assert (host, int(port)) in ports


def test_gateway_settings_are_the_documented_ones() -> None:
    """Its trusted proxies are the ingress and the pod network's bridge."""
    given = plan().server("api-gateway").environment
    chosen = {name: given[name] for name in contract.GATEWAY_ONLY if name != "SERVICES"}
    assert chosen == {
        "REQUEST_TIMEOUT_S": "5",
        "MAX_IN_FLIGHT": "256",
        "MAX_BODY_BYTES": str(_MIB),
        "RATE_LIMIT_PER_S": "50",
        "RATE_LIMIT_BURST": "100",
        "TRUSTED_PROXIES": f"10.213.7.1/32,{plan().server('traefik').address}/32",
    }
    services = dict(pair.split("=") for pair in given["SERVICES"].split(","))
    assert services == {key: service.name for key, service in packaged().services.items()}
    assert plan().server("messages-broker-service").environment["SERVICES"] == given["SERVICES"]


def test_service_has_the_memory_limit_and_only_on_request_the_cpu_limit() -> None:
    """The omitted limit is reported as a deviation."""
    pod = plan().server("orders-service")
    assert (pod.limits.memory_bytes, pod.limits.cpu_cores) == (256 * _MIB, None)
    assert [d for d in plan().departures if d.server == "service" and "100m" in d.what]
    strict = plan(environment_limits=True)
    assert strict.server("orders-service").limits.cpu_cores == 0.1
    assert [d.settings for d in strict.departures if d.server == "service"] == [("*",)]


def test_real_service_image_runs_with_its_own_command_and_without_confinement() -> None:
    """Its environment variables are those of the stand-in, and other servers do not change."""
    real = images()["redis"]
    chosen = {**images(), "orders-service": real}
    planned = build_plan(packaged(), "production", chosen, SUBNET)
    before = {s.name: s for s in plan(environment="production").servers}
    for server in planned.servers:
        if server.app == "orders-service":
            assert (server.image, server.command, server.confined, server.healthcheck) == (real, (), False, None)
            assert server.environment == before[server.name].environment
        else:
            assert server == before[server.name]
    stand_in = before["orders-service-0"]
    assert stand_in.confined
    assert stand_in.command == ("python3", "-m", "sim.services", "orders-service")


def test_services_start_after_the_servers_they_use_but_not_after_each_other() -> None:
    """Otherwise a stack of one service would need all of them."""
    planned = plan()
    kinds = {s.name: s.kind for s in planned.servers}
    assert set(planned.server("sav-service").after) == {
        "sav-service-mysql",
        "minio",
        *(s.name for s in planned.of_kind("rabbitmq")),
    }
    for server in (*planned.of_kind("service"), *planned.of_kind("gateway")):
        assert not {"service", "gateway"} & {kinds[name] for name in server.after}


def test_messages_broker_service_starts_before_all_other_services() -> None:
    """It declares their queues."""
    names = [s.name for s in plan().servers if s.kind in {"service", "gateway"}]
    assert names[0] == "messages-broker-service"


def test_service_without_a_module_of_its_own_gets_a_generic_stand_in() -> None:
    """Its missing routes are reported as a deviation, unless a real image is given."""
    planned = plan(changed_topology(added=["loyalty"]))
    pod, gateway = planned.server("loyalty-service"), planned.server("api-gateway")
    assert pod.confined
    assert (pod.environment["DB_DATABASE"], pod.after[-1]) == ("loyalty_db", "loyalty-service-mysql")
    assert "loyalty=loyalty-service" in gateway.environment["SERVICES"].split(",")
    assert [d.what for d in planned.departures if d.server == "loyalty-service"]
    assert not [d for d in plan().departures if d.server.endswith("-service")]
    given = {**images(), "loyalty-service": images()["redis"]}
    real = build_plan(changed_topology(added=["loyalty"]), "development", given, SUBNET)
    assert not [d for d in real.departures if d.server == "loyalty-service"]


def test_rabbitmq_definitions_have_the_queues_if_messages_broker_is_missing() -> None:
    node = "rabbitmq-cluster-server-0"
    own = json.loads(file(plan().server(node), "/etc/rabbitmq/definitions.json"))
    assert [queue["name"] for queue in own["queues"]] == ["ecommerce.dead-letter.queue"]
    without = plan(changed_topology(removed=["messages-broker"]))
    declared = json.loads(file(without.server(node), "/etc/rabbitmq/definitions.json"))
    names = {queue["name"] for queue in declared["queues"]}
    assert {"orders-service", "orders-service.events", "orders-service.dead-letter"} <= names
    bound = {(b["source"], b["destination"], b["routing_key"]) for b in declared["bindings"]}
    assert ("ecommerce.direct", "orders-service", "orders-service") in bound
    assert ("ecommerce.topic", "products-service.events", "order.placed") in bound


def test_topology_without_a_topic_exchange_is_refused() -> None:
    """The services need one exchange of each type."""
    exchanges = tuple(e for e in packaged().broker.exchanges if e.type != "topic")
    with pytest.raises(BadInput, match="no topic exchange"):
        plan(edited(broker={"exchanges": exchanges}))


def test_prometheus_scrapes_every_gateway_and_service_pod_by_its_own_name() -> None:
    """As a ServiceMonitor does, with labels for pod and service."""
    planned = plan(environment="staging")
    jobs = _jobs(planned)
    targets = jobs["e-commerce-services"]["static_configs"][0]["targets"]
    pods = [s for s in planned.servers if s.kind in {"gateway", "service"}]
    assert set(targets) == {f"{p.aliases[-1]}:9090" for p in pods}
    assert len(targets) == 28
    rules = {r["target_label"]: r for r in jobs["e-commerce-services"]["relabel_configs"]}
    address = "orders-service-1.orders-service.e-commerce-staging.svc.cluster.local:9090"
    assert address in targets
    found = {label: re.fullmatch(r["regex"], address)[1] for label, r in rules.items()}  # type: ignore[index]
    assert found == {"instance": "orders-service-1", "pod": "orders-service-1", "service": "orders-service"}
    part = _jobs(plan(only=("prometheus-0", "payments")))["e-commerce-services"]["static_configs"][0]["targets"]
    assert {t.partition(".")[0] for t in part} == {"payments-service-0", "messages-broker-service-0"}


def _jobs(planned: Plan) -> dict[str, dict[str, Any]]:
    configuration = yaml.safe_load(file(planned.server("prometheus-0"), "/etc/prometheus/prometheus.yml"))
    return {job["job_name"]: job for job in configuration["scrape_configs"]}


def test_images_of_services_and_gateway_in_the_topology_are_the_real_images() -> None:
    from sim.documented.servers.service.plan import given_images  # noqa: PLC0415 - beside the one test that needs it

    topology = _with_service("auth", image="registry.local/auth:1.2").model_copy(
        update={"gateway": packaged().gateway.model_copy(update={"image": "registry.local/gateway:9"})}
    )
    assert given_images(topology) == {
        "auth-service": "registry.local/auth:1.2",
        "api-gateway": "registry.local/gateway:9",
    }
    assert not given_images(packaged())


def test_every_service_that_sends_requests_is_listed_in_the_contract() -> None:
    """Permissions in RabbitMQ follow that list, so requests of other services would be refused."""
    folder = Path(sim.services.__file__).parent
    asking = {
        path.parent.name.replace("_", "-") for path in folder.glob("*/*.py") if ".ask(" in path.read_text("utf-8")
    }
    assert asking & set(SERVICE_MODULES) <= set(ASKS)
    assert "orders" in asking, "the search must find a service known to send requests"


def test_service_pods_have_the_fidelity_of_their_image() -> None:
    assert all(s.image.component == "service" for s in plan().of_kind("service"))
    assert plan().server("orders-service").image.fidelity is Fidelity.SAME_SOFTWARE, "as the sample's images say"
