"""Environment variables that connect a program on this machine to the published ports of a stack."""

from __future__ import annotations

from dataclasses import replace
from urllib.parse import unquote, urlsplit

from sim.documented.servers.planning.connections import server_variables, service_variables, stack_variables
from sim.stacks.saved.secrets import generate
from sim.topology.plan.model import Plan
from sim.topology.plan.resolver import server_called
from tests.unit.samples.topologies.plan_sample import plan


def _ports(full_plan: Plan) -> dict[tuple[str, int], int]:
    """A different host port for each published port."""
    published = [(s.name, p.number) for s in full_plan.servers for p in s.ports if p.published]
    return {place: 32000 + n for n, place in enumerate(published)}


def test_service_variables_have_the_services_accounts_and_published_ports() -> None:
    full_plan = plan()
    ports, secrets = _ports(full_plan), generate(full_plan.secret_names)
    products = server_called("products", full_plan)
    found = service_variables(full_plan, products, lambda server, port: ports[server, port], secrets)
    assert products.environment.keys() <= found.keys()
    assert found["DB_PORT"] == str(ports["products-service-mysql", 3306])
    assert found["REDIS_PORT"] == str(ports["redis", 6379])
    assert found["RABBITMQ_PORT"] == str(ports["rabbitmq-cluster-server-0", 5672])
    assert found["AWS_ENDPOINT_URL"] == f"http://127.0.0.1:{ports['minio', 9000]}"
    auth = server_called("auth", full_plan).port("http").number
    assert found["AUTH_SERVICE_URL"] == f"http://127.0.0.1:{ports['auth-service', auth]}"
    assert found["DB_PASSWORD"] == secrets["PRODUCTS_SERVICE_MYSQL_PASSWORD"]
    connecting = {name: value for name, value in found.items() if name != "SERVICES"}
    assert not [name for name, value in connecting.items() if "svc.cluster.local" in value or "${" in value]


def test_service_variables_without_jaeger_have_no_otel_settings() -> None:
    full_plan = plan()
    ports, secrets = _ports(full_plan), generate(full_plan.secret_names)
    without_jaeger = replace(
        full_plan, servers=tuple(server for server in full_plan.servers if server.kind != "jaeger")
    )
    orders = server_called("orders", full_plan)
    assert "OTEL_EXPORTER_OTLP_ENDPOINT" in orders.environment
    found = service_variables(without_jaeger, orders, lambda server, port: ports[server, port], secrets)
    assert not [name for name in found if name.startswith("OTEL_")]


def test_connection_urls_escape_special_characters_in_the_password() -> None:
    full_plan = plan()
    ports = _ports(full_plan)
    secrets = dict.fromkeys(full_plan.secret_names, "p@ss/word:1")
    found = service_variables(
        full_plan, server_called("auth", full_plan), lambda server, port: ports[server, port], secrets
    )
    for name in ("DATABASE_URL", "RABBITMQ_URL", "REDIS_URL"):
        url = urlsplit(found[name])
        assert url.hostname == "127.0.0.1"
        assert unquote(url.password or "") == "p@ss/word:1"


def test_every_server_has_a_variable_with_one_of_its_published_ports() -> None:
    full_plan = plan()
    ports, secrets = _ports(full_plan), generate(full_plan.secret_names)
    for server in full_plan.pods:
        found = server_variables(server, lambda name, port: ports[name, port], secrets)
        own = {str(port) for (name, _), port in ports.items() if name == server.name}
        assert any(port in value for value in found.values() for port in own), server.name


def test_stack_variables_have_the_gateway_its_admin_password_and_each_database() -> None:
    full_plan = plan()
    ports, secrets = _ports(full_plan), generate(full_plan.secret_names)
    found = stack_variables(full_plan, lambda server, port: ports[server, port], secrets)
    assert found["GATEWAY_URL"] == f"http://127.0.0.1:{ports['api-gateway', 8100]}"
    assert found["ADMIN_PASSWORD"] == secrets["AUTH_SERVICE_ADMIN_PASSWORD"]
    databases = {name for name in found if name.endswith("_DB_URL")}
    assert len(databases) == len(full_plan.of_kind("mysql"))
