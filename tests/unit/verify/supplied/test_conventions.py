"""What the supplied S3, Kafka and mail servers have, and what their clients get."""

from __future__ import annotations

import pytest

from sim.manifests.read.encrypted import generated_password
from sim.support.settings.project import find_project
from sim.verify.observers.journeys.path import path_of
from sim.verify.supplied.authority import generated_texts
from tests.unit.samples.verifications.verify_live_sample import deployment, env, made, service
from tests.unit.verify.supplied.samples import object_of, supplied, variables_of, web
from tests.unit.verify.supplied.servers_helpers import HOST, servers, set_up

KEYS = {"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "it's a secret/key"}
LOGIN = {"KAFKA_SASL_USERNAME": "till", "KAFKA_SASL_PASSWORD": "pass-word-1"}


def ports_of(supplies, kind):
    ports = object_of(supplies, "Service", f"supplied-{kind}")["spec"]["ports"]
    return {port["port"]: port["targetPort"] for port in ports}


def hosts_of(supplies):
    (aliases,) = object_of(supplies, "Deployment", "web")["spec"]["template"]["spec"]["hostAliases"]
    return set(aliases["hostnames"])


def lacking(supplies):
    return [guess.lacks for guesses in supplies.guesses.values() for guess in guesses if guess.lacks]


def test_without_an_endpoint_amazons_names_lead_to_one_server_with_all_buckets_and_keys(tmp_path):
    first = web(S3_BUCKET="media", AWS_REGION="eu-west-1", **KEYS)
    second = web("worker", S3_BUCKET="medias/2024", S3_ACCESS_KEY="other-key", S3_SECRET_KEY="other-secret")
    supplies = supplied(tmp_path, first, second)
    assert servers(supplies) == ["object-store"]
    assert {"s3.eu-west-1.amazonaws.com", "media.s3.eu-west-1.amazonaws.com", "medias.s3.amazonaws.com"} <= hosts_of(
        supplies
    )
    script = set_up(supplies, "object-store")
    for text in ("own/media own/medias", "AKIAEXAMPLE 'it'\"'\"'s a secret/key'", "other-key other-secret"):
        assert text in script
    assert variables_of(supplies)["AWS_ACCESS_KEY_ID"] == "AKIAEXAMPLE"
    assert "AWS_ACCESS_KEY_ID" not in variables_of(supplies, "worker")
    assert lacking(supplies) == []


def test_a_client_with_a_cloud_role_gets_keys_a_region_and_the_authority(tmp_path):
    supplies = supplied(tmp_path, web(S3_BUCKET="media"))
    variables = variables_of(supplies)
    assert f"{variables['AWS_ACCESS_KEY_ID']} {variables['AWS_SECRET_ACCESS_KEY']}" in set_up(supplies, "object-store")
    assert variables["AWS_REGION"] == "us-east-1"
    assert variables["AWS_CA_BUNDLE"] == variables["SSL_CERT_FILE"]
    assert "trustStore" in variables["_JAVA_OPTIONS"]


@pytest.mark.parametrize(
    ("variables", "own_port"),
    [
        ({"S3_ENDPOINT": f"https://{HOST}:9000"}, 443),
        ({"S3_ENDPOINT": f"http://{HOST}:9000"}, 9000),
        ({"MINIO_ENDPOINT": f"{HOST}:9000", "MINIO_SECURE": "true"}, 443),
        ({"MINIO_HOST": HOST, "MINIO_PORT": "9000"}, 9000),
    ],
)
def test_an_endpoint_has_tls_as_its_client_says_and_a_host_for_each_bucket(tmp_path, variables, own_port):
    supplies = supplied(tmp_path, web(S3_BUCKET="media", **variables))
    assert ports_of(supplies, "object-store") == {9000: own_port, 80: 9000, 443: 443}
    assert hosts_of(supplies) == {HOST, f"media.{HOST}"}


def test_an_endpoint_from_an_absent_secret_leads_to_the_minio_of_the_manifests(tmp_path):
    root = env(MINIO_ROOT_USER="root", MINIO_ROOT_PASSWORD="s3cret-123", MINIO_SERVER_URL=f"https://{HOST}")
    minio = deployment("files", "minio/minio", args=["server", "/data"], env=root)
    client = web(S3_ENDPOINT="<app/endpoint", S3_ACCESS_KEY="<app/key", S3_SECRET_KEY="<app/secret")
    supplies = supplied(tmp_path, minio, service("files", 9000), client)
    assert servers(supplies) == []
    assert list(variables_of(supplies).values()) == ["http://files.shop.svc.cluster.local:9000", "root", "s3cret-123"]


@pytest.mark.parametrize(
    ("variables", "protocol"),
    [
        ({}, "PLAINTEXT"),
        ({"KAFKA_SSL": "true"}, "SSL"),
        (LOGIN, "SASL_SSL"),
        ({"Kafka__SecurityProtocol": "SaslPlaintext"}, "SASL_PLAINTEXT"),
        ({**LOGIN, "KAFKA_TLS_ENABLED": "false"}, "SASL_PLAINTEXT"),
        ({**LOGIN, "KAFKA_SECURITY_PROTOCOL": "plaintext"}, "PLAINTEXT"),
        ({"SPRING_KAFKA_PROPERTIES_SASL_JAAS_CONFIG": "M required username='a' password=\"b\";"}, "SASL_SSL"),
        ({"KAFKA_SSL_KEY_PASSWORD": "x", "KAFKA_USER": "till", "KAFKA_SSL_CA_LOCATION": "/ca.pem"}, "SSL"),
    ],
)
def test_the_bootstrap_port_leads_to_the_listener_of_the_clients_protocol(tmp_path, variables, protocol):
    supplies = supplied(tmp_path, web(KAFKA_BROKERS="b-1.example.com:9092,b-2.example.com:9092", **variables))
    ports, settings = ports_of(supplies, "kafka"), set_up(supplies, "kafka")
    listeners = dict(each.split("://") for each in settings.split("\nlisteners=")[1].split()[0].split(","))
    advertised = dict(each.split("://") for each in settings.split("advertised.listeners=")[1].split()[0].split(","))
    host, _, port = advertised[protocol].partition(":")
    assert listeners[protocol] == f":{ports[9092]}" == f":{ports[int(port)]}"
    assert host in hosts_of(supplies) == {"b-1.example.com", "b-2.example.com"}


def test_sim_can_use_its_own_kafka_and_no_digest_depends_on_its_key(tmp_path):
    supplies = supplied(tmp_path, web(KAFKA_BROKERS=f"{HOST}:9092", **LOGIN))
    (server,) = supplies.inventory.servers
    assert (server.port, server.obstacle, server.credentials.asks_no_password) == (9092, "", True)
    assert object_of(supplies, "Secret", "supplied-kafka")["stringData"]["tls.pem"] in generated_texts()


def test_sealed_settings_get_values_that_a_client_accepts(tmp_path):
    data = [{"secretKey": key, "remoteRef": {"key": key}} for key in ("brokers", "protocol", "mailer", "smtp", "port")]
    external = made("ExternalSecret", "app", "external-secrets.io/v1", spec={"data": data})
    kafka = {"KAFKA_BROKERS": "<app/brokers", "KAFKA_SECURITY_PROTOCOL": "<app/protocol"}
    mail = {"MAIL_MAILER": "<app/mailer", "MAIL_HOST": "<app/smtp", "MAIL_PORT": "<app/port"}
    other = web("worker", KAFKA_BROKERS="<other/brokers", KAFKA_SECURITY_PROTOCOL="SASL_SSL", **LOGIN)
    supplies = supplied(tmp_path, external, web(**kafka, **mail), other)
    values = [variables_of(supplies)[name] for name in kafka | mail]
    assert values == ["kafka.sim.internal:19092", "PLAINTEXT", "smtp", "smtp.sim.internal", "587"]
    assert variables_of(supplies, "worker")["KAFKA_BROKERS"] == "kafka.sim.internal:19095"


@pytest.mark.parametrize(
    ("variables", "is_lacking"),
    [
        ({"KAFKA_BROKERS": f"{HOST}:9098", "KAFKA_SASL_MECHANISM": "AWS_MSK_IAM"}, True),
        ({"KAFKA_BROKERS": f"{HOST}:9096", "KAFKA_SASL_MECHANISM": "SCRAM-SHA-512", **LOGIN}, False),
        ({"S3_BUCKET": "media", "S3_SSE_KMS_KEY_ID": "arn:aws:kms:1"}, True),
        ({"S3_BUCKET": "media", "S3_SSE": "AES256"}, False),
        ({"S3_BUCKET": "media", "S3_ACCESS_KEY": "test", "S3_SECRET_KEY": "test"}, True),
        ({"SMTP_HOST": HOST, "SMTP_AUTHENTICATION": "xoauth2"}, True),
        ({"SMTP_HOST": HOST, "SMTP_AUTHENTICATION": "login"}, False),
    ],
)
def test_what_a_server_cannot_offer_excuses_its_client(tmp_path, variables, is_lacking):
    assert bool(lacking(supplied(tmp_path, web(**variables)))) is is_lacking


@pytest.mark.parametrize(
    ("port", "secure", "own_port"), [(587, "true", 25), (465, "false", 465), (1465, "true", 465), (1025, "false", 25)]
)
def test_a_mail_port_begins_with_tls_by_its_number_or_else_as_its_client_says(tmp_path, port, secure, own_port):
    supplies = supplied(tmp_path, web(SMTP_HOST=HOST, SMTP_PORT=str(port), SMTP_SECURE=secure))
    assert ports_of(supplies, "smtp")[port] == own_port


def test_a_mail_url_from_an_absent_secret_is_one(tmp_path):
    url = variables_of(supplied(tmp_path, web(MAILER_DSN="<app/dsn")))["MAILER_DSN"]
    assert url == f"smtp://app:{generated_password()}@smtp.sim.internal:587"


def test_a_mail_catcher_of_the_manifests_stays_an_application(tmp_path):
    catcher = deployment("mail", "axllent/mailpit:v1.30", ports=[{"containerPort": 25}, {"containerPort": 8025}])
    supplies = supplied(tmp_path, catcher, service("mail", 25), web(SMTP_HOST="mail", TOKEN="<app/token"))
    assert (servers(supplies), list(supplies.inventory.servers)) == ([], [])


def test_the_settings_name_what_sim_does_not_find_or_takes_for_unused(tmp_path):
    settings = """
        [supply.servers]
        OUTBOX = {kind = "smtp"}
        KAFKA_BROKERS = {tls = true, database = "orders"}
        "files.example.com" = {kind = "object-store", user = "key", password = "long-enough", database = "media"}
    """
    client = web(OUTBOX="post.example.com", KAFKA_BROKERS=f"{HOST}:9092", KAFKA_ENABLED="false")
    supplies = supplied(tmp_path, client, settings=settings)
    assert servers(supplies) == ["smtp", "kafka", "object-store"]
    assert ports_of(supplies, "kafka")[9092] == 19093
    assert "orders" in object_of(supplies, "Secret", "supplied-kafka")["stringData"]["first-start.sh"]
    assert "own key long-enough" in set_up(supplies, "object-store")
    assert "media.files.example.com" in str(object_of(supplies, "Deployment", "web"))


@pytest.mark.parametrize(
    ("variables", "is_worker"),
    [({"S3_BUCKET": "orders"}, True), ({"S3_BUCKET": "reports"}, False), ({"SMTP_HOST": HOST}, False)],
)
def test_a_journey_reaches_a_worker_by_a_common_bucket_and_by_no_mail_server(tmp_path, variables, is_worker):
    settings = '[[journeys]]\nname = "order"\nwrite = {url = "http://web.shop:8080/orders", json = {note = "{id}"}}'
    objects = web(S3_BUCKET="orders", SMTP_HOST=HOST), service("web", 8080), web("worker", **variables)
    supplies = supplied(tmp_path, *objects, settings=settings)
    (journey,) = find_project(tmp_path).journeys
    assert bool(path_of(journey, supplies.inventory).workers) is is_worker
