"""Which hosts get a server, of which kind, and with which accounts."""

from __future__ import annotations

import base64
import gzip
import random
from dataclasses import asdict

import pytest

from sim.errors import BadInput
from sim.manifests.discover.connections.dependencies import dependencies
from sim.support.redaction import GATE
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.supplied.guessing import MANAGED
from tests.manual.file_reference.settings import project_schema
from tests.unit.samples.verifications.verify_live_sample import deployment, env, made, service
from tests.unit.verify.checks.starts_helpers import start
from tests.unit.verify.supplied.samples import object_of, supplied, variables_of, web
from tests.unit.verify.supplied.servers_helpers import HOST, servers, set_up

POSTGRES = [
    deployment("db", "postgres:17", env=env(POSTGRES_USER="shop", POSTGRES_PASSWORD="s3cret-1")),
    service("db", 5432),
]


def test_the_settings_know_every_kind():
    server = project_schema()["properties"]["supply"]["properties"]["servers"]["additionalProperties"]
    assert set(server["properties"]["kind"]["enum"]) == set(MANAGED)


@pytest.mark.parametrize(
    ("variables", "kind"),
    [
        ({"DB_HOST": HOST, "DB_PORT": "3306"}, "mysql"),
        ({"DB_HOST": HOST}, "postgresql"),
        ({"DB_HOST": HOST, "DB_CONNECTION": "mariadb"}, "mariadb"),
        ({"WORDPRESS_DB_HOST": f"{HOST}:3310"}, "mysql"),
        ({"PGHOST": "10.20.0.5"}, "postgresql"),
        ({"SESSIONS_HOST": "s.abc.redis.example.com"}, "redis"),
        ({"QUEUE_HOST": HOST, "QUEUE_PORT": "5672"}, "rabbitmq"),
        ({"ANYTHING": f"postgresql+asyncpg://u:p@{HOST}/d"}, "postgresql"),
        ({"SPRING_DATASOURCE_URL": f"jdbc:mysql://{HOST}:3306/d?useSSL=false"}, "mysql"),
        ({"DSN": f"u:p@tcp({HOST}:3306)/d"}, "mysql"),
        ({"ConnectionStrings__Main": f"Host={HOST};Database=d;Username=u;Password=p"}, "postgresql"),
        ({"DB_HOST": "<orders-mysql/endpoint"}, "mysql"),
        ({"CELERY_BROKER_URL": "<app/broker"}, "rabbitmq"),
        ({"DATABASE_URL": "<app/url"}, "postgresql"),
        ({"DB_HOST": HOST, "DB_PORT": "27017"}, "mongodb"),
        ({"MONGO_DB_HOST": HOST}, "mongodb"),
        ({"STORE": f"mongodb+srv://u:p@{HOST}/d"}, "mongodb"),
        ({"STORE": "mongodb://c-shard-00-00.example.com,c-shard-00-01.example.com/d?replicaSet=c"}, "mongodb"),
        ({"MONGODB_URI": "<app/url"}, "mongodb"),
        ({"DB_IP": HOST, "DB_PORT": "5432"}, "postgresql"),
        ({"MONGO_SERVICE": "<app/mongo"}, "mongodb"),
        ({"DB_HOST": HOST, "DB_SERVICE": "sales.example.com"}, "postgresql"),
        ({"REDIS_URL": "redis://valkey.caches.svc.cluster.local"}, "redis"),
        ({"VALKEY_HOST": "valkey-0.valkey-headless.caches"}, "redis"),
        ({"CACHE_HOST": "shared-valkey-primary"}, "redis"),
        ({"KAFKA_BROKER_HOST": HOST}, "kafka"),
        ({"KAFKA_BOOTSTRAP_SERVERS": "<app/brokers"}, "kafka"),
        ({"spring.kafka.bootstrap-servers": "a.example.com:9094,b.example.com:9094"}, "kafka"),
        ({"EVENTS_HOST": HOST, "EVENTS_PORT": "9092"}, "kafka"),
        ({"KAFKA_BROKERS": "events-kafka-bootstrap.streaming.svc:9092"}, "kafka"),
        ({"SMTP_HOST": "<postgres-and-mail/smtp"}, "smtp"),
        ({"MAIL_MAILER": "smtp", "MAIL_HOST": HOST}, "smtp"),
        ({"SPRING_MAIL_HOST": HOST, "MANAGEMENT_HEALTH_MAIL_ENABLED": "false"}, "smtp"),
        ({"GITEA__mailer__SMTP_ADDR": HOST, "GITEA__mailer__ENABLED": "true"}, "smtp"),
        ({"NOTIFICATIONS": f"smtps://u:p@{HOST}"}, "smtp"),
        ({"S3_ENDPOINT": f"https://{HOST}"}, "object-store"),
        ({"MINIO_ENDPOINT": "<app/endpoint"}, "object-store"),
        ({"FILES_ENDPOINT": f"http://{HOST}:8333", "FILES_BUCKET": "files"}, "object-store"),
        ({"S3_BUCKET": "files", "BACKUP_S3_ENABLED": "false"}, "object-store"),
        ({"UPLOADS_BUCKET": "files", "AWS_REGION": "eu-west-1"}, "object-store"),
        ({"S3_URL": "s3://files/2024"}, "object-store"),
        ({"AWS_S3_UPLOAD_BUCKET_URL": f"https://{HOST}"}, "object-store"),
    ],
)
def test_a_server_outside_is_supplied_and_its_client_needs_it(tmp_path, variables, kind):
    supplies = supplied(tmp_path, web(**variables))
    assert servers(supplies) == [kind]
    needs = {client.name: [each.name for each in needed] for client, needed in dependencies(supplies.inventory).items()}
    assert needs["web"] == [f"supplied-{kind}"]


@pytest.mark.parametrize(
    "variables",
    [
        {"DB_HOST": HOST, "DB_PORT": "9042"},
        {"DB_HOST": HOST, "DB_ENGINE": "django.db.backends.sqlite3"},
        {"DB_ALLOWED_IP": "10.20.0.5"},
        {"OTEL_SERVICE": HOST},
        {"CASSANDRA_DB_HOST": HOST},
        {"LDAP_HOST": "<postgres-and-ldap/ldap"},
        {"REDIS_SENTINEL_HOST": HOST},
        {"API_URL": "https://postgres.example.com"},
        {"DB_HOST": "localhost"},
        {"DB_HOST": "orders..example.com"},
        {"DB_HOST": "127.0.0.1"},
        {"DB_HOST": "169.254.0.1"},
        {"DB_HOST": "10.96.0.10"},
        {"REDIS_HOST": "valkey"},
        {"REDIS_HOST": "web-valkey-primary"},
        {"REDIS_HOST": "valkey.shpo.svc"},
        {"KAFKA_BROKERS": f"{HOST}:9092", "KAFKA_ENABLED": "false"},
        {"KAFKA_SCHEMA_REGISTRY_URL": "<app/registry"},
        {"KAFKA_URL": f"https://{HOST}"},
        {"MAIL_HOST": HOST, "MAIL_MAILER": "log"},
        {"EMAIL_HOST": HOST, "EMAIL_BACKEND": "django.core.mail.backends.console.EmailBackend"},
        {"GF_SMTP_HOST": f"{HOST}:587", "GF_SMTP_ENABLED": "false"},
        {"SMTP_HOST": HOST, "DISABLE_EMAIL": "1"},
        {"MAIL_HOST": HOST, "MAIL_PORT": "993"},
        {"MAILER_HOST": "www.example.com", "MAIL_FROM_ADDRESS": "<app/from", "EMAIL_SERVICE_URL": "<app/url"},
        {"S3_BUCKET": "files", "S3_ENABLED": "false"},
        {"S3_BUCKET": "files", "S3_ENDPOINT": f"https://{HOST}", "USE_S3": "0"},
        {"AWS_BUCKET": "files", "FILESYSTEM_DISK": "local"},
        {"S3_BUCKET": "files", "S3_ENDPOINT": "http://minio:9000"},
        {"S3_BUCKET": "", "AWS_REGION": "eu-west-1", "AWS_ACCESS_KEY_ID": "<app/key"},
        {"GCS_BUCKET": "files", "INFLUX_BUCKET": "points", "AWS_REGION": "eu-west-1"},
        {"UPLOADS_BUCKET": "files"},
        {"S3_PUBLIC_ENDPOINT": f"https://{HOST}", "LOGO": "https://files.s3.amazonaws.com/logo.png"},
    ],
)
def test_no_server_is_supplied_for_anything_else(tmp_path, variables):
    assert servers(supplied(tmp_path, web(**variables))) == []


@pytest.mark.parametrize(
    "host",
    [
        "bd",
        "db.shpo",
        "db.other",
        "db.other.svc",
        "db.shop.svc.cluster.locl",
        "db.shop.scv.cluster.local",
        "db-0.db.other",
    ],
)
def test_a_name_in_the_cluster_gets_no_server_and_no_excuse(tmp_path, host):
    supplies = supplied(tmp_path, *POSTGRES, web(DB_HOST=host, DB_PASSWORD="<outside/password"))
    assert servers(supplies) == []
    (guesses,) = (guesses for known, guesses in supplies.guesses.items() if known.name == "web")
    log = f'OperationalError: could not translate host name "{host}"'
    failed = start(web(), ok=False, log=log, guesses=list(map(asdict, guesses)))
    assert [result.status for result in judge_starts([failed], supplies.inventory)] == ["FAIL"]


@pytest.mark.parametrize(("other", "is_misspelt"), [("order.example.com", True), ("stock.example.com", False)])
def test_of_two_hosts_that_nearly_agree_only_the_usual_one_is_supplied(tmp_path, other, is_misspelt):
    supplies = supplied(tmp_path, web("job", DB_HOST=other), web(DB_HOST=HOST), web("worker", DB_HOST=HOST))
    assert len(servers(supplies)) == (1 if is_misspelt else 2)
    assert [known.name for known in supplies.withheld] == (["job"] if is_misspelt else [])


def test_it_has_the_accounts_that_its_clients_expect_whatever_their_characters(tmp_path):
    first = web(MYSQL_HOST=HOST, DB_USER="o'neil", DB_PASSWORD="a\\b", DB_NAME="x`y", REDIS_USER="not-this")
    second = web("worker", URL=f"mysql://jobs:p%40ss@{HOST}:3307/queue")
    supplies = supplied(tmp_path, first, second)
    script = set_up(supplies, "mysql")
    for text in ("'o''neil'@'%' IDENTIFIED BY 'a\\\\b'", "`x``y`", "'jobs'@'%' IDENTIFIED BY 'p@ss'", "`queue`"):
        assert text in script
    assert "not-this" not in script
    assert [port["port"] for port in object_of(supplies, "Service", "supplied-mysql")["spec"]["ports"]] == [3306, 3307]


def test_a_replica_is_the_same_server_but_a_second_redis_is_not(tmp_path):
    variables = {"DB_READ_HOST": "copy.example.com", "DB_HOST": HOST}
    variables |= {"REDIS_CACHE_URL": "redis://pages.example.com", "REDIS_QUEUE_URL": "redis://jobs.example.com"}
    assert servers(supplied(tmp_path, web(**variables))) == ["postgresql", "redis", "redis-2"]


def test_an_external_name_leads_to_it_and_the_users_objects_stay_as_they_are(tmp_path):
    alias = made("Service", "db", spec={"type": "ExternalName", "externalName": f"{HOST}."})
    supplies = supplied(tmp_path, alias, web(POSTGRES_HOST="db"))
    assert object_of(supplies, "Service", "db")["spec"]["externalName"].startswith("supplied-postgresql.sim-supplied.")
    ((host),) = (host for host in supplies.inventory.hosts if host.workload.name == "web")
    assert ([target.name for target in host.targets], host.in_cluster) == (["supplied-postgresql"], False)


def test_an_address_from_an_absent_secret_leads_to_the_server_of_the_manifests(tmp_path):
    supplies = supplied(tmp_path, *POSTGRES, web(DATABASE_URL="<app/url"))
    assert servers(supplies) == []
    assert variables_of(supplies)["DATABASE_URL"] == "postgresql://shop:s3cret-1@db.shop.svc.cluster.local:5432/shop"


def test_a_secret_that_is_taken_whole_gets_the_url_of_the_server_that_it_is_named_after(tmp_path):
    def reader(secret):
        return deployment("web", envFrom=[{"secretRef": {"name": secret}}])

    assert variables_of(supplied(tmp_path, reader("shop-mysql")))["DATABASE_URL"].startswith("mysql://app:")
    assert servers(supplied(tmp_path, reader("payments"))) == []
    settings = 'supply.servers.STORE_URL.kind = "redis"'
    assert variables_of(supplied(tmp_path, reader("payments"), settings=settings))["STORE_URL"].startswith("redis://")


def test_the_keys_of_an_external_secret_lead_to_it_too(tmp_path):
    data = [{"secretKey": key, "remoteRef": {"key": "rds", "property": key}} for key in ("host", "password")]
    external = made("ExternalSecret", "rds", "external-secrets.io/v1", spec={"data": data})
    supplies = supplied(tmp_path, external, web(MYSQL_HOST="<rds/host", MYSQL_PASSWORD="<rds/password"))
    assert variables_of(supplies)["MYSQL_HOST"] == "mysql.sim.internal"
    assert variables_of(supplies)["MYSQL_PASSWORD"] in set_up(supplies, "mysql")
    assert supplied(tmp_path, external, web(API_KEY="<rds/password")).inventory is None


def test_a_host_from_a_secret_is_named_by_its_variable(tmp_path):
    secret = made("Secret", "app", stringData={"url": f"postgres://shop:hunter2-x@{HOST}/shop"})
    supplies = supplied(tmp_path, secret, web(DATABASE_URL="<app/url"))
    assert [row.detail for row in supplies.rows] == [
        "PostgreSQL 17 for DATABASE_URL; its CA added to the clients' pods"
    ]
    assert GATE.knows("hunter2-x")


def test_the_settings_correct_the_kind_and_the_version_and_add_a_server(tmp_path):
    settings = """
        [supply.servers]
        DB_HOST = {kind = "mariadb", version = "10.11"}
        "cache.internal" = {kind = "redis"}
        NO_SUCH = {version = "1"}
    """
    supplies = supplied(tmp_path, web(DB_HOST="brought-by-the-user"), settings=settings)
    assert [row.detail for row in supplies.rows] == [
        "MariaDB 10.11 for brought-by-the-user; its CA added to the clients' pods",
        "Redis 7 for cache.internal; its CA added to the clients' pods",
    ]
    assert [note.split()[0] for note in supplies.unused.values()] == ["supply.servers.NO_SUCH"]


def test_a_dump_arrives_whole_in_parts_that_the_api_server_takes(tmp_path):
    dump = b"-- " + base64.b64encode(random.Random(1).randbytes(1_500_000))  # noqa: S311
    (tmp_path / "dump.sql").write_bytes(dump)
    supplies = supplied(tmp_path, web(DB_HOST=HOST), settings='supply.servers.DB_HOST.load = "dump.sql"')
    parts = {key: text for _, body in supplies.inventory.of("ConfigMap") for key, text in body["binaryData"].items()}
    assert max(map(len, parts.values())) < 2**20
    assert gzip.decompress(b"".join(base64.b64decode(parts[key]) for key in sorted(parts))) == dump


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ('DB_HOST.load = "absent.sql"', "absent.sql cannot be read"),
        ('DB_HOST.load = "archive"', "is an archive, not SQL"),
        ('DB_HOST = {load = "archive", kind = "redis"}', r"sim.toml:2: Redis cannot load SQL"),
        ('"other.example.com".version = "1"', r"sim.toml:2: no workload names other.example.com"),
    ],
)
def test_settings_that_cannot_be_followed_are_bad_input(tmp_path, entry, message):
    (tmp_path / "archive").write_bytes(b"PGDMP\x01")
    with pytest.raises(BadInput, match=message):
        supplied(tmp_path, web(DB_HOST=HOST), settings=f"[supply.servers]\n{entry}")
