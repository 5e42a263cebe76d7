"""A topology describes any image, and the plan, the variables, the policies and the renderings follow from it."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
import yaml

from sim.documented.backends.preparing import available_kinds
from sim.documented.render.compose import render_compose
from sim.documented.render.kustomize.own_programs import host_name_services
from sim.documented.render.kustomize.services import service_objects, service_secret
from sim.documented.run.selection import applicable
from sim.documented.servers.planning.connections import service_variables
from sim.documented.topology.plan.access import broker_users
from sim.errors import BadInput
from sim.policies.objects import NAMESPACE_NAME_LABEL, Namespace, Pod, PolicyCluster, Protocol
from sim.policies.verdict import oracle_of
from sim.scenarios import scenarios_for
from sim.support.marked_yaml import plain_yaml, read_marked
from sim.topology.load import load_topology, parse_topology, read_topology_file, topology_text
from sim.topology.plan.model import ReadinessCheck
from tests.unit.samples.own_programs import EVERY_FIELD, EXAMPLE, HEAD, extended, planned

OWN = extended(EVERY_FIELD)
PLAN = planned(OWN)
LARAVEL = load_topology(EXAMPLE / "topology.yaml")


def test_a_file_that_only_extends_is_the_packaged_platform() -> None:
    assert extended("") == load_topology().model_copy(update={"promises": "ecommerce"})


def test_a_key_without_a_value_removes_the_inherited_one() -> None:
    assert "payments" not in extended("services:\n  payments:\n").services


def test_the_servers_alone_can_be_extended() -> None:
    topology = extended("schema: 1\nextends: ecommerce-servers\nservices: {a: {name: a, image: a, framework: laravel}}")
    assert {server.kind for server in planned(topology, only=("a",)).servers} == {"service"}
    assert (list(topology.services), topology.databases, topology.object_store.buckets) == (["a"], {}, ())


def test_what_is_stored_needs_neither_the_packaged_file_nor_the_folder() -> None:
    stored = read_topology_file(EXAMPLE / "topology.yaml")
    assert "extends" not in read_marked(stored.text).data
    assert parse_topology(stored.text, "stored") == stored.topology == LARAVEL
    assert Path(LARAVEL.services["products"].build) == EXAMPLE


def test_a_whole_file_is_stored_with_its_comments(tmp_path: Path) -> None:
    text = topology_text() + "# it extends nothing\n"
    (tmp_path / "whole.yaml").write_text(text)
    assert read_topology_file(tmp_path / "whole.yaml").text == text


def test_written_data_is_read_back_unchanged() -> None:
    data = {"a": [0.00001, 2.0, "oFF", "5", "1.10", "", "~", True, 7, "é: #"]}
    assert repr(read_marked(plain_yaml(data)).data) == repr(data)


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ("framework: laravel", "expected 'image' or 'build' beside it"),
        ("image: x, framework: laravell", "did you mean 'laravel'?"),
        ("image: x, transport: http", "expected 'httpPort' beside it"),
        ("image: x, dockerfile: Other", "expected 'build' beside it"),
        ("env: {A: '${DB_HOTS}'}", "did you mean 'DB_HOST'?"),
        ("env: {A: '${AWS_BUCKET}'}", "only a service with 'bucket' has it"),
        ("env: {A: '${AUTH_SERVICE_URL}'}", "that name in 'dependsOn'"),
        ("env: {A: '${secret.}'}", "or ${secret.NAME}"),
        ("env: {A: 1.10}", "put it in quotes"),
        ("env: {'A B': x}", "the name of a variable"),
        ("readiness: {httpPath: /up, tcpPort: 8100}", "only one of"),
        ("readiness: {tcpPort: 1}", "one of its 'ports'"),
        ("readiness: {httpPth: /up}", "did you mean 'httpPath'?"),
        ("ports: {admin: 8100}", "port 8100 is already taken"),
        ("memory: 512", "write the unit"),
        ("hostNames: [redis]", "already taken by cache.name"),
        ("exchanges: [nowhere]", "nobody declares it"),
        ("declaresQueues: true", "expected 'queues' beside it"),
        ("drill: {write: {path: /a}, read: '/a/${id}'}", "expected ${id} in its path or body"),
    ],
)
def test_a_mistake_is_named_at_its_line(fields: str, said: str) -> None:
    with pytest.raises(BadInput) as refusal:
        extended(f"services:\n  orders: {{{fields}}}\n")
    assert "own.yaml:4:" in str(refusal.value)
    assert said in str(refusal.value)


def test_an_unknown_base_is_refused() -> None:
    with pytest.raises(BadInput, match=r"own.yaml:2:10: .*'ecommerce' or"):
        extended(HEAD.replace("ecommerce", "[shop.yaml]"))


def test_laravel_gets_its_port_health_path_migration_and_variables() -> None:
    server = PLAN.server("products-service")
    assert [(port.name, port.number) for port in server.ports] == [("http", 8000)]
    assert server.program.readiness == ReadinessCheck("http", "/up")
    assert server.program.migration == ("php", "artisan", "migrate", "--force")
    assert server.limits.memory_bytes == 768 * 2**20
    given = server.environment
    assert (given["DB_CONNECTION"], given["APP_DEBUG"], given["PRICE"]) == ("mysql", "true", "$5")
    assert given["APP_KEY"].strip("${}") in PLAN.secret_names
    assert not {"APP_ENV", "JWT_SECRET"} & given.keys()


def test_a_secret_of_one_name_is_shared() -> None:
    keys = {PLAN.server(name).environment["WEBHOOK_KEY"] for name in ("products-service", "search")}
    assert keys == {"${OWN_WEBHOOK}"}


def test_renamed_variables_lead_a_program_on_this_machine_to_published_ports() -> None:
    secrets = {name: name.lower() for name in PLAN.secret_names}
    found = service_variables(PLAN, PLAN.server("products-service"), lambda _, port: port + 20_000, secrets)
    assert found["DSN"] == "mysql://products_user:products_service_mysql_password@127.0.0.1:23306"
    assert found["SEARCH"] == "http://127.0.0.1:27700/v1"
    assert (found["RABBITMQ_HOST"], found["WEBHOOK_KEY"]) == ("127.0.0.1", "own_webhook")


def test_the_servers_of_a_service_can_be_started_without_it() -> None:
    """As the pytest fixtures do."""
    backing = planned(OWN, only=("products",), backing=True)
    secrets = dict.fromkeys(backing.secret_names, "s")
    found = service_variables(backing, PLAN.server("products-service"), lambda _, port: port, secrets)
    assert not backing.of_kind("service")
    assert (found["APP_KEY"], found["DB_HOST"]) == ("s", "127.0.0.1")


def test_only_the_first_replica_migrates_at_once() -> None:
    assert "products-service-0" in planned(OWN, environment="staging").server("products-service-1").after


@pytest.mark.parametrize(
    ("user", "right", "allowed", "refused"),
    [
        ("products-service", "configure", ["products.jobs", "amq.gen-x1", "catalogue"], ["ecommerce.topic", "mail"]),
        ("products-service", "write", ["amq.default", "ecommerce.topic"], ["ecommerce.direct"]),
        ("products-service", "read", ["products.jobs"], ["productsXjobs", "orders-service", "products-service"]),
        ("mailer", "configure", [], ["mail"]),
        ("mailer", "read", ["mail"], ["products.jobs"]),
        ("search", "write", [], ["amq.default"]),
    ],
)
def test_a_program_has_rights_to_its_own_queues(user: str, right: str, allowed: list[str], refused: list[str]) -> None:
    pattern = getattr(next(one for one in broker_users(OWN) if one.name == user), right)
    assert [name for name in (*allowed, *refused) if re.search(pattern, name)] == allowed


def test_the_broker_declares_the_queues_that_their_program_does_not() -> None:
    definitions = json.loads(next(f.content for f in PLAN.of_kind("rabbitmq")[0].files if f.path.endswith(".json")))
    assert {"mail", "products.jobs"} & {queue["name"] for queue in definitions["queues"]} == {"mail"}


@pytest.mark.parametrize(
    ("source", "target", "port", "allowed"),
    [
        ("api-gateway", "products-service", 8000, True),
        ("products-service", "search", 7701, True),
        ("search", "products-service", 8000, True),
        ("prometheus-0", "search", 9400, True),
        ("traefik", "api-gateway", 8080, True),
        ("orders-service", "products-service", 8000, False),
        ("api-gateway", "search", 9400, False),
        ("traefik", "products-service", 8000, False),
        ("search", "products-service-mysql", 3306, False),
    ],
)
def test_policies_follow_from_ports_and_calls(source: str, target: str, port: int, *, allowed: bool) -> None:
    pods = {s.name: Pod(s.name, s.namespace, s.labels, addresses=(s.address,)) for s in PLAN.pods}
    namespaces = tuple(
        Namespace(name, {NAMESPACE_NAME_LABEL: name}) for name in {pod.namespace for pod in pods.values()}
    )
    oracle = oracle_of(PolicyCluster(namespaces=namespaces, pods=tuple(pods.values()), policies=PLAN.policies))
    assert oracle.decide(pods[source].full_name, pods[target].full_name, Protocol.TCP, port).allowed is allowed


def test_the_stand_in_gateway_learns_which_services_speak_http() -> None:
    topology = OWN.model_copy(update={"gateway": load_topology().gateway})
    given = planned(topology).server("api-gateway").environment
    domain = "e-commerce-dev.svc.cluster.local"
    assert given["HTTP_SERVICES"] == (
        f"products=http://products-service.{domain}:8000/api/products,search=http://search.{domain}:7700"
    )
    assert not {"products", "search", "mailer"} & {pair.split("=")[0] for pair in given["SERVICES"].split(",")}


def test_the_calls_that_a_replaced_service_breaks_are_a_deviation() -> None:
    assert any("baskets-service, orders-service" in one.what for one in PLAN.departures)


def test_scenarios_that_need_the_contract_are_left_out_with_the_reason(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(EXAMPLE)  # for its journey
    kinds = available_kinds(LARAVEL, "development")
    kept, left_out = applicable(list(scenarios_for(LARAVEL).values()), LARAVEL, "development", kinds)
    reasons = {one.name: one.reason for one in left_out}
    for name in ("contract/products", "platform/orders", "failover/shop-cache", "platform/replicas"):
        assert "the services' contract at products-service (transport: http)" in reasons[name]
    assert {scenario.name for scenario in kept} >= {
        *("isolation/edges", "isolation/own-database-only", "isolation/restart-under-policies", "contract/auth"),
        *("failover/broker-leader", "failover/drain-budget", "failover/service-products", "platform/questions"),
    }


def test_compose_builds_migrates_and_keeps_a_command_as_it_is() -> None:
    services = yaml.safe_load(render_compose(PLAN, OWN, initialised=False))["services"]
    products, migration = services["products-service"], services["products-service-migration"]
    build = {"context": "/src/products", "dockerfile": "docker/Dockerfile", "args": {"PHP": "8"}, "target": "runtime"}
    assert products["build"] == build
    assert products["depends_on"]["products-service-migration"] == {"condition": "service_completed_successfully"}
    assert (migration["entrypoint"][-2], migration["environment"]) == ("migrate", products["environment"])
    assert services["search"]["command"] == ["--listen", "$${PORT}"]
    assert services["mailer"]["entrypoint"] == ["mailer", "work"]
    assert "products-db" in services["products-service-mysql"]["networks"]["pods"]["aliases"]


def test_kustomize_has_the_probe_the_migration_and_no_secret_in_clear() -> None:
    server = PLAN.server("products-service")
    pod = service_objects(server, OWN, {})[0]["spec"]["template"]["spec"]
    assert pod["containers"][0]["readinessProbe"]["httpGet"] == {"path": "/up", "port": "http"}
    assert pod["initContainers"][0]["command"] == ["php", "artisan", "migrate", "--force"]
    template = service_secret(server, OWN)["spec"]["target"]["template"]["data"]
    assert template["DSN"].endswith(":{{ .sim_PRODUCTS_SERVICE_MYSQL_PASSWORD }}@products-service-mysql:3306")
    assert [one["kind"] for one in service_objects(PLAN.server("mailer"), OWN, {})] == ["Deployment"]
    assert {one["metadata"]["name"] for one in host_name_services(PLAN, OWN)} == {"rabbitmq", "products-db"}


def test_the_guide_shows_the_examples_own_topology() -> None:
    guide = (EXAMPLE.parents[1] / "guides" / "own-services.md").read_text()
    assert (EXAMPLE / "topology.yaml").read_text().partition("\n")[2] in guide
