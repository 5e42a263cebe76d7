"""What each documented server is started with: resource limits, flags and configuration files."""

from __future__ import annotations

import json
import re
from typing import Any

import pytest
import yaml

from sim.documented.servers.kinds import KINDS
from sim.documented.servers.mysql.plan import INIT_FILE
from sim.documented.servers.planning.pods import COMPONENTS
from sim.errors import BadInput
from sim.topology.model import AlertRule
from sim.topology.names import deployment_names
from sim.topology.plan.model import Plan
from tests.unit.samples.topologies.plan_sample import draft, edited, file, images, packaged, plan

_MIB = 2**20
_REMOVED_FLAG = "--default-authentication-plugin=mysql_native_password"


def test_database_has_the_resource_limits_of_its_own_section() -> None:
    """Contradiction C5: section 5 gives a database 512Mi, the environment's limit is 256Mi."""
    database = plan().server("auth-service-mysql")
    assert (database.limits.memory_bytes, database.limits.cpu_cores) == (512 * _MIB, 0.5)
    assert (database.requests.memory_bytes, database.requests.cpu_cores) == (256 * _MIB, 0.1)


def test_environment_limits_on_request_apply_to_all_servers_and_their_requests() -> None:
    """Kubernetes refuses a request above its limit."""
    for server in plan(environment_limits=True).servers:
        assert (server.limits.memory_bytes, server.limits.cpu_cores) == (256 * _MIB, 0.1), server.name
        assert (server.requests.memory_bytes or 0) <= 256 * _MIB, server.name


@pytest.mark.parametrize("environment", ["development", "staging", "production"])
def test_data_is_persistent_except_in_development(environment: str) -> None:
    """The log agent's data is on the node in every environment."""
    planned = plan(environment=environment)  # type: ignore[arg-type] # named by the parametrization
    assert {s.persistent for s in planned.servers if s.data_path and s.kind != "log-agent"} == {
        environment != "development"
    }
    assert planned.server("redis").namespace == packaged().environments[environment].namespace  # type: ignore[index]


@pytest.mark.parametrize("version", ["8.4.0", "8.4.6-1", "9.7.4"])
def test_flag_that_the_mysql_version_lacks_is_omitted_and_reported_once(version: str) -> None:
    """MySQL 8.4 does not start with it (contradiction C2)."""
    planned = plan(mysql=("mysql", version))
    databases = planned.of_kind("mysql")
    assert all(_REMOVED_FLAG not in d.command for d in databases)
    (reported,) = (d for d in planned.departures if _REMOVED_FLAG in d.what)
    assert (reported.server, reported.section) == ("mysql", "5")
    assert version in reported.reason
    assert "C2" in reported.reason


@pytest.mark.parametrize("run", [("mysql", "8.0.40"), ("mysql", "8.3.0"), ("mariadb", "11.8.3")])
def test_flag_that_the_mysql_version_has_is_kept(run: tuple[str, str]) -> None:
    planned = plan(mysql=run)
    assert all(_REMOVED_FLAG in d.command for d in planned.of_kind("mysql"))
    assert not [d for d in planned.departures if _REMOVED_FLAG in d.what]


def test_omitting_one_mysql_flag_keeps_the_other_documented_flags() -> None:
    assert all("--skip-log-bin" in d.command for d in plan(mysql=("mysql", "9.7.4")).of_kind("mysql"))


def test_binary_log_is_on_if_point_in_time_recovery_is_promised() -> None:
    """Production's promise takes precedence over its flag (contradiction C6), which is reported."""
    production = plan(environment="production")
    assert all("--skip-log-bin" not in d.command for d in production.of_kind("mysql"))
    assert [d.reason for d in production.departures if "--skip-log-bin" in d.what] == [
        "point-in-time recovery needs the binary log (C6)"
    ]
    earlier = edited(backups={"binary_log": False})
    assert all("--skip-log-bin" in d.command for d in plan(earlier, "production").of_kind("mysql"))


def test_mysql_and_redis_keep_their_durability_settings() -> None:
    """A simulated power cut must lose no more than the documented server would."""
    for database in plan().of_kind("mysql"):
        assert not [a for a in database.command if re.search("flush|doublewrite|sync|fsync|redo", a)], database.name
    redis = file(plan().server("redis"), "/etc/redis/sim.conf")
    assert "appendonly yes" in redis


def test_mysql_init_file_has_one_statement_per_line() -> None:
    """MySQL reads it by lines: a statement on two lines would fail at every start."""
    for database in plan().of_kind("mysql"):
        lines = file(database, INIT_FILE).splitlines()
        assert all(line.endswith(";") and line.count(";") == 1 for line in lines), database.name
        assert f"--init-file={INIT_FILE}" in database.command


def test_mysql_init_file_names_only_the_servers_own_schema_and_user() -> None:
    """Each service has a database server of its own (contradiction C1)."""
    for database in plan().of_kind("mysql"):
        script = file(database, INIT_FILE)
        assert set(re.findall(r"`([^`]+)`", script)) == {database.facts["schema"]}
        granted = re.findall(r"GRANT ALL PRIVILEGES ON (\S+) TO '(\w+)'", script)
        assert granted == [(f"`{database.facts['schema']}`.*", database.facts["user"])]
        assert not re.search(r"'root'@'(?!localhost')", script), "root is for the local socket"


def test_rabbitmq_configuration_has_every_documented_line_once() -> None:
    for node in plan().of_kind("rabbitmq"):
        lines = file(node, "/etc/rabbitmq/rabbitmq.conf").splitlines()
        for key, value in packaged().broker.config.items():
            assert f"{key} = {value}" in lines
        assert "cluster_partition_handling = autoheal" in lines
        assert len({line.split(" = ")[0] for line in lines}) == len(lines), "RabbitMQ uses the last of two equal keys"


@pytest.mark.parametrize(("version", "shortened"), [("3.12.14", True), ("4.0.5", False)])
def test_only_a_rabbitmq_before_3_13_preloads_its_code(version: str, shortened: bool) -> None:
    node = plan(rabbitmq=("rabbitmq", version), only=["rabbitmq"]).of_kind("rabbitmq")[0]
    arguments = node.environment.get("RABBITMQ_SERVER_START_ARGS", "").split()
    assert any(each.path in arguments for each in node.files) is shortened
    assert ("RABBITMQ_NODE_ONLY" in node.environment) is shortened


def test_rabbitmq_memory_watermark_is_relative_to_the_containers_limit() -> None:
    """Relative to the host's memory, the node would be killed before it throttles publishers."""
    for environment_limits, expected in ((False, 2 * 2**30), (True, 256 * _MIB)):
        node = plan(environment_limits=environment_limits).of_kind("rabbitmq")[0]
        assert f"total_memory_available_override_value = {expected}\n" in file(node, "/etc/rabbitmq/rabbitmq.conf")


def test_rabbitmq_has_the_documented_plugins() -> None:
    """The file is an Erlang term: a list and a full stop."""
    enabled = file(plan().of_kind("rabbitmq")[0], "/etc/rabbitmq/enabled_plugins").strip()
    assert enabled.startswith("[")
    assert enabled.endswith("].")
    assert tuple(enabled[1:-2].split(",")) == packaged().broker.plugins


def test_rabbitmq_definitions_have_all_users_exchanges_and_password_placeholders() -> None:
    definitions = json.loads(file(plan().of_kind("rabbitmq")[0], "/etc/rabbitmq/definitions.json"))
    assert all(re.fullmatch(r"\$\{[A-Z0-9_]+\}", u["password"]) for u in definitions["users"])
    assert {u["name"] for u in definitions["users"]} == {"operator", "ecommerce", *deployment_names(packaged())}
    assert {e["name"] for e in definitions["exchanges"]} == {
        *(e.name for e in packaged().broker.exchanges),
        packaged().broker.dead_letter_exchange,
        f"{packaged().broker.dead_letter_exchange}.unclaimed",
    }
    assert {e["type"] for e in definitions["exchanges"]} >= {"direct", "topic", "fanout", "headers"}


@pytest.mark.parametrize("exchange", ["ecommerce.dead-letter", "dead (letters) [1]+"])
def test_dead_letter_policy_covers_every_queue_except_dead_letter_queues(exchange: str) -> None:
    """Dead letters could otherwise circulate forever."""
    topology = edited(broker={"dead_letter_exchange": exchange})
    definitions = json.loads(file(plan(topology).of_kind("rabbitmq")[0], "/etc/rabbitmq/definitions.json"))
    policy = next(policy for policy in definitions["policies"] if policy["name"] == "dead-letter")
    (queue,) = definitions["queues"]
    assert definitions["bindings"][0]["destination"] == queue["name"]
    assert not re.search(policy["pattern"], queue["name"])
    assert not re.search(policy["pattern"], "orders-service.dead-letter")
    for other in (
        "orders",
        "orders-service",
        "orders-service.events",
        "orders-service.dead-letter.not",
        f"{queue['name']}2",
        f"my-{queue['name']}",
        "ecommerceXdead-letterXqueue",
    ):
        assert re.search(policy["pattern"], other), other


def test_service_queues_dead_letter_at_least_once_by_a_policy_of_their_own() -> None:
    """The policy sets no maximum length, so ``reject-publish`` never rejects a message."""
    topology = packaged()
    policies = json.loads(file(plan(topology).of_kind("rabbitmq")[0], "/etc/rabbitmq/definitions.json"))["policies"]
    in_force = {
        queue: max((p for p in policies if re.search(p["pattern"], queue)), key=lambda p: int(p["priority"]))
        for queue in ("orders-service", "orders-service.events", "orders-service.dead-letter", "somebody.else")
    }
    for queue in ("orders-service", "orders-service.events"):
        assert in_force[queue]["definition"] == {
            "dead-letter-exchange": topology.broker.dead_letter_exchange,
            "message-ttl": 86_400_000,
            "dead-letter-strategy": "at-least-once",
            "overflow": "reject-publish",
        }
    assert in_force["somebody.else"]["name"] == "dead-letter"
    # RabbitMQ 3.12 refuses -1, which would mean no limit.
    assert in_force["orders-service.dead-letter"]["definition"]["delivery-limit"] >= 1_000_000


def test_too_many_services_for_the_pattern_length_of_rabbitmq_are_refused() -> None:
    """RabbitMQ 4.2.8 and later import nothing after a pattern of more than 1,024 characters."""
    plan(rabbitmq=("rabbitmq", "4.3.6"))
    service = packaged().services["newsletters"]
    many = {f"s{n}": service.model_copy(update={"name": f"a-service-with-a-long-name-{n}"}) for n in range(50)}
    larger = packaged().model_copy(update={"services": {**packaged().services, **many}})
    with pytest.raises(BadInput, match="too many services for RabbitMQ"):
        plan(larger, rabbitmq=("rabbitmq", "4.3.6"), only=["rabbitmq"])
    plan(larger, rabbitmq=("rabbitmq", "3.12.14"), only=["rabbitmq"])


def test_default_queue_type_is_the_virtual_hosts_and_not_the_nodes() -> None:
    """With the node's, RabbitMQ 3.12.14 would refuse a reply queue."""
    node = plan(rabbitmq=("rabbitmq", "3.12.14")).of_kind("rabbitmq")[0]
    (vhost,) = json.loads(file(node, "/etc/rabbitmq/definitions.json"))["vhosts"]
    assert vhost["metadata"]["default_queue_type"] == "quorum"
    assert "default_queue_type" not in file(node, "/etc/rabbitmq/rabbitmq.conf")


def test_minio_has_the_documented_command_ports_and_credentials() -> None:
    planned = plan()
    store = planned.server("minio")
    assert store.command[:2] == ("minio", "server")
    assert {p.name: p.number for p in store.ports} == {"s3": 9000, "console": 9001}
    assert store.environment["MINIO_ROOT_PASSWORD"] == "${MINIO_SECRET_KEY}"
    assert not [d for d in planned.departures if "in place of MinIO" in d.what or "no console" in d.what]


def test_earlier_seaweedfs_limits_users_by_policy_and_gets_only_flags_that_it_knows() -> None:
    store = plan(object_store=("seaweedfs", "4.18")).server("minio")
    settings = json.loads(file(store, "/etc/seaweedfs/s3.json"))
    user = next(each for each in settings["identities"] if each["name"] == "sav-service")
    (policy,) = (each["content"] for each in settings["policies"] if each["name"] in user["policyNames"])
    assert user["actions"] == []
    assert "arn:aws:s3:::sav/*" in policy
    assert "PutBucketPolicy" not in policy
    assert not [flag for flag in store.command if "lance" in flag or "autoCreateBucket" in flag]


def test_seaweedfs_reports_its_deviations_and_limits_users_to_their_buckets() -> None:
    planned = plan(object_store=("seaweedfs", "4.48"))
    store = planned.server("minio")
    assert {p.name for p in store.ports} == {"s3", "metrics"}
    reported = [d.what for d in planned.departures if d.server == "minio"]
    assert any("seaweedfs 4.48" in what for what in reported)
    assert any("console" in what for what in reported)
    identities = json.loads(file(store, "/etc/seaweedfs/s3.json"))["identities"]
    rights = {i["name"]: i["actions"] for i in identities}
    assert set(rights) == {"admin", "products-service", "sav-service", "newsletters-service"}, "others are anonymous"
    assert {action.partition(":")[2] for action in rights["sav-service"]} == {"sav"}
    assert "Admin" not in {action.partition(":")[0] for name, a in rights.items() if name != "admin" for action in a}
    assert store.limits.memory_bytes is not None
    assert int(store.environment["GOMEMLIMIT"]) < store.limits.memory_bytes, (
        "Go must collect garbage before the container's limit is reached"
    )


@pytest.mark.parametrize(
    ("software", "target", "path"),
    [("minio", ":9000", "/minio/v2/metrics/cluster"), ("seaweedfs", ":9324", "/metrics")],
)
def test_object_store_is_scraped_at_the_port_and_path_of_its_software(software: str, target: str, path: str) -> None:
    jobs = _jobs(plan(object_store=(software, "1")))
    assert jobs["minio"]["metrics_path"] == path
    assert jobs["minio"]["static_configs"][0]["targets"][0].endswith(target)


def _jobs(planned: Plan, name: str = "prometheus-0") -> dict[str, dict[str, Any]]:
    configuration = yaml.safe_load(file(planned.server(name), "/etc/prometheus/prometheus.yml"))
    return {job["job_name"]: job for job in configuration["scrape_configs"]}


def test_every_scrape_job_has_targets_and_all_of_them_are_planned() -> None:
    """A target that does not run would raise an alert without a cause."""
    planned = plan(kinds=frozenset(KINDS))
    known = {alias for s in planned.servers for alias in (s.hostname, *s.aliases)}
    jobs = _jobs(planned)
    assert set(jobs) == {job.name for job in packaged().monitoring.prometheus.scrape_jobs}
    for name, job in jobs.items():
        targets = [t for static in job["static_configs"] for t in static["targets"]]
        assert targets, name
        assert {t.rpartition(":")[0] for t in targets} <= known, name


def test_prometheus_of_a_partial_stack_scrapes_only_its_servers() -> None:
    jobs = _jobs(plan(only=("prometheus", "auth-service-mysql", "mysql-exporter")))
    assert set(jobs) == {"mysql", "prometheus"}
    targets = jobs["mysql"]["static_configs"][0]["targets"]
    assert targets == ["auth-service-mysql.e-commerce-dev.svc.cluster.local:3306"]


def test_prometheus_sends_alerts_only_to_planned_alertmanagers() -> None:
    only_prometheus = yaml.safe_load(
        file(plan(only=("prometheus-0",)).server("prometheus-0"), "/etc/prometheus/prometheus.yml")
    )
    planned = yaml.safe_load(file(plan().server("prometheus-0"), "/etc/prometheus/prometheus.yml"))
    assert only_prometheus["alerting"]["alertmanagers"][0]["static_configs"][0]["targets"] == []
    assert len(planned["alerting"]["alertmanagers"][0]["static_configs"][0]["targets"]) == 2


def test_scrape_jobs_have_their_documented_intervals() -> None:
    documented = {job.name: f"{job.interval_s:g}s" for job in packaged().monitoring.prometheus.scrape_jobs}
    for name, job in _jobs(plan()).items():
        assert job["scrape_interval"] == documented[name]


def test_alert_rules_keep_their_documented_fields_and_template_variables() -> None:
    odd = AlertRule(
        name="Odd",
        severity="info",
        expr='up{a="$b"} == 0',
        **{"for": "90s"},
        summary="{{ $labels.job }} ${NOT_OURS",
        section="9",
    )
    monitoring = packaged().monitoring
    rules = (*monitoring.prometheus.rules, odd)
    topology = edited(
        monitoring={"prometheus": monitoring.prometheus.model_copy(update={"rules": rules})},
    )
    written = yaml.safe_load(file(plan(topology).server("prometheus-1"), "/etc/prometheus/rules.yml"))
    found = {r["alert"]: r for group in written["groups"] for r in group["rules"]}
    assert list(found) == [r.name for r in rules]
    for rule in rules:
        row = found[rule.name]
        assert (row["expr"], row["labels"]["severity"]) == (rule.expr, rule.severity)
        assert row["annotations"]["summary"] == rule.summary
    assert found["Odd"]["for"] == "90s"
    assert found["CrashLoop"]["for"] == "0s"


def test_alerts_are_routed_by_severity_and_webhooks_end_in_the_alert_sink() -> None:
    configuration = yaml.safe_load(file(plan().server("alertmanager-0"), "/etc/alertmanager/alertmanager.yml"))
    routes = {r["matchers"][0]: r["receiver"] for r in configuration["route"]["routes"]}
    assert routes == {
        'severity="critical"': "critical-alerts",
        'severity="warning"': "warning-alerts",
        'severity="info"': "web.hook",
    }
    channels = {r["name"]: {k for k in r if k.endswith("_configs")} for r in configuration["receivers"]}
    assert channels == {
        "critical-alerts": {"email_configs", "slack_configs"},
        "warning-alerts": {"email_configs"},
        "web.hook": {"webhook_configs"},
    }
    assert configuration["route"]["receiver"] in channels, "an alert without a known severity has a receiver, too"
    urls = [r["url"] for c in configuration["receivers"] for r in c.get("webhook_configs", ())]
    assert all("://alert-sink.monitoring.svc." in url for url in urls)


def test_each_alertmanager_has_both_replicas_as_peers() -> None:
    """Without gossip between them, every alert would be sent twice."""
    for name in ("alertmanager-0", "alertmanager-1"):
        peers = [a for a in plan().server(name).command if a.startswith("--cluster.peer=")]
        assert len(peers) == 2


def test_redis_password_is_in_its_configuration_not_on_the_command_line() -> None:
    """Arguments are visible in every process list. The deviation is reported."""
    planned = plan()
    assert "REDIS_PASSWORD" not in " ".join(planned.server("redis").command)
    assert "requirepass ${REDIS_PASSWORD}" in file(planned.server("redis"), "/etc/redis/sim.conf")
    assert [d.server for d in planned.departures if "requirepass" in d.what] == ["redis"]


def test_server_without_documented_limits_has_none() -> None:
    assert plan().server("node-exporter").limits.memory_bytes is None


def test_topology_with_more_servers_than_addresses_is_refused() -> None:
    wide = edited(broker={"replicas": 99})
    prometheus = wide.monitoring.prometheus.model_copy(update={"replicas": 99})
    alertmanager = wide.monitoring.alertmanager.model_copy(update={"replicas": 99})
    monitoring = wide.monitoring.model_copy(update={"prometheus": prometheus, "alertmanager": alertmanager})
    with pytest.raises(BadInput, match=r"10\.213\.7\.0/24"):
        plan(wide.model_copy(update={"monitoring": monitoring}))


def test_draft_assigns_each_address_once_and_no_reserved_one() -> None:
    new_draft = draft()
    assigned = [new_draft.next_address() for _ in range(200)]
    assert len(set(assigned)) == 200
    assert not {"10.213.7.0", "10.213.7.1", "10.213.7.2", "10.213.7.255"} & set(assigned)


def test_planned_images_are_exactly_those_of_the_known_components() -> None:
    known = images()
    rigs_own = {plan().pause_image, plan().tools_image}
    assert {s.image for s in plan(kinds=frozenset(KINDS)).servers} | rigs_own == {known[c] for c in COMPONENTS}
