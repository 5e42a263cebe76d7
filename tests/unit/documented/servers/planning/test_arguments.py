"""Arguments, ports and paths of the topology in the configuration of the planned servers."""

from __future__ import annotations

import re

import pytest
import yaml

from sim.documented.servers.planning.pods import build_plan
from sim.documented.servers.redis.arguments import Arguments
from sim.errors import BadInput
from tests.unit.samples.topologies.plan_sample import SUBNET, edited, file, images, packaged, plan
from tests.unit.samples.topologies.topology_variants import variant

_CONFIG = "/etc/redis/sim.conf"
_DOCUMENTED = ("redis-server", "--requirepass", "$(REDIS_PASSWORD)")


def _redis_config(*args: str) -> list[str]:
    topology = edited(cache={"args": args})
    return file(plan(topology).server("redis"), _CONFIG).splitlines()


def test_redis_arguments_become_configuration_lines_after_sims_own() -> None:
    """Redis uses the last value, so the topology takes precedence. The password is set only once."""
    lines = _redis_config(
        *_DOCUMENTED, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru", "--appendonly", "no"
    )
    assert lines[-3:] == ["maxmemory 20mb", "maxmemory-policy allkeys-lru", "appendonly no"]
    assert [line for line in lines if line.startswith("requirepass")] == ["requirepass ${REDIS_PASSWORD}"]


@pytest.mark.parametrize(
    ("args", "line"),
    [
        (("--maxmemory 20mb",), "maxmemory 20mb"),
        (("--save", "60", "1000"), "save 60 1000"),
        (("--save", ""), 'save ""'),
        (("--save",), 'save ""'),
        (("--proc-title-template", 'the "shop"'), 'proc-title-template "the \\"shop\\""'),
        (("--masterauth", "$(REDIS_PASSWORD)"), "masterauth ${REDIS_PASSWORD}"),
        (("--maxmemory-policy",), "maxmemory-policy"),
    ],
)
def test_redis_arguments_are_parsed_as_redis_parses_them(args: tuple[str, ...], line: str) -> None:
    """Invalid values are passed on, and Redis reports them."""
    assert _redis_config(*_DOCUMENTED, *args)[-1] == line


def test_redis_argument_that_cannot_be_passed_is_reported_as_a_deviation() -> None:
    """Such as another program, or a configuration file inside the documented image."""
    topology = edited(cache={"args": ("sh", "-c", "redis-server /etc/redis.conf")})
    deviations = [d.what for d in plan(topology).departures if d.server == "redis"]
    assert "sh of its args is not passed" in deviations
    assert Arguments.of(("redis-server", "/etc/my.conf", "--maxmemory", "1mb")).ignored == ("/etc/my.conf",)


def test_redis_without_a_documented_password_reports_that_it_has_one() -> None:
    """Clients that expect open access would fail."""
    deviations = [d.what for d in plan(edited(cache={"args": ("redis-server",)})).departures if d.server == "redis"]
    assert [what for what in deviations if "password" in what] == ["it asks for a password, though its args set none"]


def test_mysql_and_redis_listen_on_the_ports_of_the_topology() -> None:
    topology = edited(cache={"port": 6380}, database_server={"port": 3307})
    planned = plan(topology)
    assert all("--port=3307" in server.command for server in planned.of_kind("mysql"))
    assert "port 6380" in file(planned.server("redis"), _CONFIG).splitlines()
    usual = plan(packaged())
    assert not [word for server in usual.of_kind("mysql") for word in server.command if word.startswith("--port")]


@pytest.mark.parametrize(
    ("server", "args", "at"),
    [
        ("databaseServer", ["--skip-log-bin", "--port=3307"], 1),
        ("databaseServer", ["--port", "3307"], 1),
        ("cache", ["redis-server", "--port", "7000"], 2),
    ],
)
def test_argument_that_sets_another_port_than_the_topology_is_refused(server: str, args: list[str], at: int) -> None:
    """The server's clients would still connect to the documented port."""
    with pytest.raises(BadInput, match=re.escape(f"{server}.args[{at}]: expected")):
        variant(lambda data: data[server].update(args=args))


def test_unsupported_replicas_and_data_paths_are_reported_as_deviations() -> None:
    topology = edited(database_server={"replicas": 2, "data_path": "/data"}, object_store={"replicas": 4})
    deviations = {d.what for d in plan(topology).departures}
    assert "one server for each service, not 2" in deviations
    assert "data is kept in /var/lib/mysql, not in /data" in deviations
    assert "one server instead of 4" in deviations


def test_prometheus_scrapes_a_real_service_at_its_own_metrics_port_and_path() -> None:
    auth = packaged().services["auth"].model_copy(update={"metrics_port": 9191, "metrics_path": "/actuator/prometheus"})
    topology = packaged().model_copy(update={"services": {**packaged().services, "auth": auth}})
    given = images() | {"auth-service": images()["redis"]}
    planned = build_plan(topology, "development", given, SUBNET)
    (job,) = (
        job
        for job in yaml.safe_load(file(planned.server("prometheus-0"), "/etc/prometheus/prometheus.yml"))[
            "scrape_configs"
        ]
        if job["job_name"] == "e-commerce-services"
    )
    (own,) = (config for config in job["static_configs"] if "labels" in config)
    assert own["labels"] == {"__metrics_path__": "/actuator/prometheus"}
    assert [target.partition(":")[2] for target in own["targets"]] == ["9191"]


def test_rabbitmq_node_listens_on_the_ports_of_the_topology() -> None:
    moved = {"amqp_port": 5673, "management_port": 15673, "metrics_port": 15693, "epmd_port": 4370}
    node = plan(edited(broker=moved)).of_kind("rabbitmq")[0]
    lines = file(node, "/etc/rabbitmq/rabbitmq.conf").splitlines()
    assert {"listeners.tcp.default = 5673", "management.tcp.port = 15673", "prometheus.tcp.port = 15693"} <= set(lines)
    assert node.environment["ERL_EPMD_PORT"] == "4370"
    assert "RABBITMQ_DIST_PORT" not in node.environment
    assert "tcp" not in file(plan().of_kind("rabbitmq")[0], "/etc/rabbitmq/rabbitmq.conf")


def test_service_starts_after_its_dependencies_except_the_messages_broker() -> None:
    """All other services wait for the messages-broker service, so it waits for none of them."""
    services = dict(packaged().services)
    for key in ("orders", "messages-broker"):
        services[key] = services[key].model_copy(update={"depends_on": ("auth",)})
    planned = plan(packaged().model_copy(update={"services": services}))
    assert "auth-service" in planned.server("orders-service").after
    assert "auth-service" not in planned.server("messages-broker-service").after
