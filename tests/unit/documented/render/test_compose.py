"""The plan rendered as a Compose project, and its Prometheus files."""

from __future__ import annotations

import json
import re
from typing import Any

import pytest
import yaml

from sim.documented.render.compose import project_subnet, render_compose, render_secrets
from sim.documented.render.documented import documented_images
from sim.documented.render.prometheus import render_prometheus
from sim.documented.servers.planning.pods import build_plan
from sim.stacks.saved.secrets import generate
from sim.topology.plan.model import FileSpec, Plan, ServerSpec
from tests.unit.samples.topologies.plan_sample import SUBNET, images, packaged, plan, server


def _project(stack_plan: Plan, *, initialised: bool = True) -> dict[str, Any]:
    text = render_compose(stack_plan, packaged(), initialised=initialised)
    document: dict[str, Any] = yaml.load(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))  # noqa: S506 - it is safe
    return document


def _rendered(stack_plan: Plan) -> list[ServerSpec]:
    """All servers but the log agent, which could not know the project's containers from others."""
    return [server for server in stack_plan.servers if not server.container_logs]


def _interpolated(text: str, values: dict[str, str]) -> str:
    """Interpolate like Compose: ``$$`` is a dollar, ``${NAME:?…}`` a required variable, any other dollar an error."""

    def one(match: re.Match[str]) -> str:
        if match[0] == "$$":
            return "$"
        assert match[1], f"Compose would stumble over {text[match.start() : match.start() + 20]!r}"
        return values[match[1]]

    return re.sub(r"\$\$|\$\{([A-Z][A-Z0-9_]*):\?run sim render compose\}|\$", one, text)


@pytest.mark.parametrize("environment", ["development", "staging", "production"])
@pytest.mark.parametrize("initialised", [True, False])
def test_each_server_is_a_service_with_its_image_network_ports_and_volumes(
    environment: str, *, initialised: bool
) -> None:
    stack_plan = plan(environment=environment)  # type: ignore[arg-type] # named by the parametrization
    project = _project(stack_plan, initialised=initialised)
    assert set(project["services"]) == {s.name for s in _rendered(stack_plan)} | {
        "minio-setup",
        "rabbitmq-cluster-setup",
    }
    for spec in _rendered(stack_plan):
        service = project["services"][spec.name]
        assert service["image"] == spec.image.reference
        if spec.sidecar_of:
            assert service["network_mode"] == f"service:{spec.sidecar_of}"
            assert not {"hostname", "networks", "dns_search"} & service.keys(), "Compose refuses them there"
        else:
            assert service["hostname"] == spec.hostname
            assert service["networks"]["pods"]["aliases"] == list(spec.aliases)
        assert service.get("ports", []) == [f"127.0.0.1::{p.number}" for p in spec.ports if p.published]
        assert [*service.get("depends_on", [])][: len(spec.after)] == list(spec.after)
        assert ("volumes" in service) == bool(spec.shared_path or (spec.persistent and spec.data_path))
        assert service["ulimits"] == {"nofile": "${OPEN_FILES:-16384}"}
        assert service.get("mem_limit") == (f"{spec.limits.memory_bytes}b" if spec.limits.memory_bytes else None)
    volumes = {f"{s.name}-data" for s in _rendered(stack_plan) if s.persistent and s.data_path} | {"traefik-shared"}
    assert set(project.get("volumes", {})) == volumes


def test_ports_are_published_on_loopback_only() -> None:
    ports = [port for service in _project(plan())["services"].values() for port in service.get("ports", ())]
    assert ports
    assert all(port.startswith("127.0.0.1:") for port in ports)


def test_config_files_equal_the_planned_files_after_interpolation() -> None:
    stack_plan = plan()
    values = dict(generate(stack_plan.secret_names))
    project = _project(stack_plan)
    for spec in _rendered(stack_plan):
        mounts = {c["target"]: c for c in project["services"][spec.name].get("configs", ())}
        assert set(mounts) == {f.path for f in spec.files}
        for file in spec.files:
            content = project["configs"][mounts[file.path]["source"]]["content"]
            written = _interpolated(re.sub(r"\$\{POD_GATEWAY:-([^}]+)\}", r"\1", content), values)
            assert written == re.sub(r"\$\{([A-Z][A-Z0-9_]*)\}", lambda m: values[m[1]], file.content)
            assert mounts[file.path]["mode"] == file.mode


def test_commands_and_health_checks_equal_the_planned_ones_after_interpolation() -> None:
    stack_plan = plan()
    project = _project(stack_plan)
    values = dict(generate(stack_plan.secret_names))
    for spec in _rendered(stack_plan):
        service = project["services"][spec.name]
        words = service.get("entrypoint") or service.get("command")
        assert [_interpolated(w, values) for w in words] == list(spec.command)
        if spec.healthcheck:
            assert [_interpolated(w, {}) for w in service["healthcheck"]["test"]] == ["CMD", *spec.healthcheck.command]
        for key, value in service.get("environment", {}).items():
            if key != "TRUSTED_PROXIES":  # the placeholder of the project's subnet has a default
                assert "$" not in _interpolated(value, values), key


def test_dollar_signs_that_are_no_placeholder_of_the_plan_stay_unchanged() -> None:
    odd = "$labels ${lower} $$ ${1} $( x ) 5$ ${OURS}"
    spec = server("odd", command=("run", odd), environment={"KEY": odd}, files=(FileSpec("/f", odd),))
    stack_plan = plan(only=("redis",))
    project = _project(type(stack_plan)(**{**_fields(stack_plan), "servers": (spec,)}))
    expected = odd.replace("${OURS}", "secret")
    for text in (
        project["services"]["odd"]["command"][1],
        project["services"]["odd"]["environment"]["KEY"],
        project["configs"]["odd-0"]["content"],
    ):
        assert _interpolated(text, {"OURS": "secret"}) == expected


def test_stand_in_is_read_only_and_a_real_image_keeps_its_own_command() -> None:
    """A stand-in has no capabilities either, and no service gets the container engine's socket."""
    services = _project(plan())["services"]
    for name in ("orders-service", "api-gateway"):
        assert services[name]["read_only"] is True
        assert services[name]["cap_drop"] == ["ALL"]
        assert services[name]["entrypoint"] == ["python3", "-m", "sim.services", name]
    assert not [s for s in services.values() if "/var/run/docker.sock" in str(s)]
    gateway = packaged().gateway.model_copy(update={"image": "registry.local/gateway:9"})
    topology = packaged().model_copy(update={"gateway": gateway})
    named = {**documented_images(topology)}
    stack_plan = build_plan(topology, "development", named, SUBNET)
    service = _project(stack_plan)["services"]["api-gateway"]
    assert service["image"] == "registry.local/gateway:9"
    assert not {"command", "entrypoint", "read_only", "cap_drop", "healthcheck"} & set(service)
    assert service["environment"]["RABBITMQ_PASSWORD"].startswith("${API_GATEWAY_RABBITMQ_PASSWORD:?")


def _fields(stack_plan: Plan) -> dict[str, Any]:
    return {name: getattr(stack_plan, name) for name in Plan.__dataclass_fields__}


def test_mysql_image_without_data_is_initialised_once_before_it_starts() -> None:
    stack_plan = plan(only=("auth-service-mysql",))
    spec = stack_plan.server("auth-service-mysql")
    own = _project(stack_plan, initialised=False)["services"][spec.name]
    golden = _project(stack_plan, initialised=True)["services"][spec.name]
    assert golden["command"] == list(spec.command)
    assert "entrypoint" not in golden
    shell, option, script = own["entrypoint"]
    assert (shell, option) == ("sh", "-c")
    first, second = script.split(" && exec ")
    assert first.startswith("test -d /var/lib/mysql/mysql || mysqld --initialize-insecure ")
    assert "--init-file" not in first, "it would run before there is anything to set up"
    assert second.split() == list(spec.command)
    assert own["user"] == "mysql"


def test_secrets_are_placeholders_in_the_project_and_values_in_the_env_file() -> None:
    """The project is committed, ``.env`` is not."""
    stack_plan = plan()
    values = generate(stack_plan.secret_names)
    text = render_compose(stack_plan, packaged(), initialised=True)
    assert not [v for v in values.values() if v in text]
    used = set(re.findall(r"(?<!\$)\$\{([A-Z][A-Z0-9_]*):\?", text))
    assert used
    assert not re.findall(r"(?<!\$)\$\{[A-Z0-9_]*\}", text), "Compose would go on with an empty password"
    written = dict(line.split("=", 1) for line in render_secrets(values).splitlines())
    assert used <= set(written)
    assert written == dict(values)


def test_rendering_twice_gives_the_same_project() -> None:
    """So that the committed project changes only when the topology does."""
    assert _project(plan()) == _project(plan())


def test_minio_setup_creates_the_buckets_of_the_topology() -> None:
    topology, project = packaged(), _project(plan())
    setup = project["services"]["minio-setup"]
    wanted = json.loads(project["configs"][setup["configs"][0]["source"]]["content"])
    assert setup["entrypoint"] == [
        "python3",
        "-m",
        "sim.services.framework.bucket_setup",
        setup["configs"][0]["target"],
    ]
    assert {b["name"]: (b["versioning"], b["noncurrent_expiry_days"]) for b in wanted["buckets"]} == {
        b.name: (b.versioning, b.noncurrent_expiry_days) for b in topology.object_store.buckets
    }
    readable = {b["name"] for b in wanted["buckets"] if b["policy"]}
    assert readable == {b.name for b in topology.object_store.buckets if b.policy == "public-read"}
    assert wanted["endpoint"] == "http://minio.e-commerce-messaging.svc.cluster.local:9000"


def test_minio_setup_creates_a_user_per_service_but_none_for_seaweedfs() -> None:
    """SeaweedFS is configured with its users when it starts."""

    def users(stack_plan: Plan) -> list[str]:
        project = _project(stack_plan)
        content = project["configs"][project["services"]["minio-setup"]["configs"][0]["source"]]["content"]
        return [user["name"] for user in json.loads(content)["users"]]

    def of(software: str) -> Plan:
        return build_plan(packaged(), "development", images(object_store=(software, "4")), SUBNET, only=("minio",))

    assert users(of("minio")) == ["products-service", "sav-service", "newsletters-service"]
    assert users(of("seaweedfs")) == []


def test_services_wait_for_the_minio_and_rabbitmq_cluster_setup() -> None:
    """Their quorum queues then get a replica on every node, and their uploads find a bucket."""
    services = _project(plan())["services"]
    for name in ("api-gateway", "messages-broker-service", "products-service"):
        waits = services[name]["depends_on"]
        for setup in ("minio-setup", "rabbitmq-cluster-setup"):
            assert waits[setup] == {"condition": "service_completed_successfully"}
    script = services["rabbitmq-cluster-setup"]["entrypoint"][2]
    for node in plan().of_kind("rabbitmq"):
        assert node.facts["node_name"] in script


def test_gateway_trusts_proxies_in_the_projects_subnet() -> None:
    """Compose chooses the ingress's address, and callers from outside arrive from that of the bridge.

    Both can be set in ``.env``, so no other place may repeat them.
    """
    topology = packaged()
    stack_plan = build_plan(topology, "staging", documented_images(topology), project_subnet(topology, "staging"))
    project = _project(stack_plan)
    (addresses,) = project["networks"]["pods"]["ipam"]["config"]
    assert addresses == {"subnet": "${POD_SUBNET:-10.214.1.0/24}", "gateway": "${POD_GATEWAY:-10.214.1.1}"}
    gateways = [name for name in project["services"] if name.startswith("api-gateway")]
    for name in gateways:
        assert project["services"][name]["environment"]["TRUSTED_PROXIES"] == addresses["subnet"]
    elsewhere = str([project["services"], project["configs"]])
    for known in addresses.values():
        elsewhere = elsewhere.replace(known, "")
    assert "10.214.1." not in elsewhere


def test_project_says_that_network_policies_are_not_enforced() -> None:
    assert "NetworkPolicies are not enforced" in render_compose(plan(), packaged(), initialised=True)


def test_documented_images_are_those_that_the_topology_names() -> None:
    images = documented_images(packaged())
    assert images["mysql"].reference == "mysql:8.0"
    assert images["mysql"].version_tuple == (8, 0)
    assert images["object-store"].software == "minio"
    assert images["object-store"].reference == "quay.io/minio/minio:latest", "Docker Hub has it no more (C7)"


def test_prometheus_files_equal_those_of_the_planned_servers() -> None:
    stack_plan = plan()
    files = render_prometheus(stack_plan)
    assert set(files) == {"prometheus.yml", "rules.yml", "alertmanager.yml"}
    for name, server_name in (("prometheus.yml", "prometheus-1"), ("alertmanager.yml", "alertmanager-1")):
        assert files[name] in {f.content for f in stack_plan.server(server_name).files}
        assert yaml.safe_load(files[name])
