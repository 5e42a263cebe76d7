"""The consent that a journey needs in the user's cluster."""

from __future__ import annotations

import shlex
from dataclasses import replace
from typing import Any

import pytest

from sim.cluster.api import FORBIDDEN
from sim.cluster.resources import CONFIG_MAPS, ENDPOINT_SLICES, SECRETS, SERVICES, Resource
from sim.errors import Refused
from sim.support.settings.journeys import Journey, Request
from sim.verify.observers.journeys.path import path_of
from sim.verify.observers.journeys.reach import Reach, refusal_of
from sim.verify.observers.journeys.surroundings import read_surroundings
from tests.unit.samples.verifications.verify_cluster_sample import Sample, consent
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, inventory_of, made, service

_RESOURCES = {resource.kind: resource for resource in (CONFIG_MAPS, ENDPOINT_SLICES, SECRETS, SERVICES)}
_JOURNEY = Journey(name="order", write=Request(url="http://web.shop/orders"))
_DATABASE = (deployment("db", "postgres:16"), service("db", 5432))
_FAR = "far.example.org"
_PASSWORD = "opens-nothing-4417"


class _Cluster(Sample):
    def get(self, resource: Resource, namespace: str, name: str) -> Object | None:
        if name == "forbidden":
            raise Refused("forbidden", FORBIDDEN)
        return self.store(resource).get(namespace, name)


def _running(*objects: Object) -> _Cluster:
    cluster = _Cluster()
    objects = (service("web", 80), *_DATABASE, *objects)
    cluster.run(*objects)
    for body in objects:
        if body["kind"] in _RESOURCES:
            cluster.put(_RESOURCES[body["kind"]], body)
    return cluster


def _needed_in(cluster: Any) -> list[str]:
    """The names that the refusal prints, which must lift it. The manifests have only a plain ``web``."""
    inventory = inventory_of(deployment("web"), service("web", 80))
    given = consent(disposable=True)
    destinations = Reach(read_surroundings(cluster, inventory, given)).destinations(path_of(_JOURNEY, inventory))
    assert refusal_of(destinations, consent())
    refusal = refusal_of(destinations, given)
    assert _PASSWORD not in repr(refusal)
    names = shlex.split(refusal.fix.partition(": ")[2])[1::2] if refusal else []
    assert refusal_of(destinations, replace(given, disposable_elsewhere=frozenset(names))) is None
    return names


def _needed(*objects: Object) -> list[str]:
    return _needed_in(_running(*objects))


@pytest.mark.parametrize(
    ("host", "needed"),
    [
        (_FAR, [_FAR]),
        ("192.0.2.7", ["192.0.2.7"]),
        ("ledger.books", ["ledger.books"]),
        ("ledger.books.svc.cluster.local", ["books"]),
        ("db.shop.svc.clusterset.local", ["db.shop.svc.clusterset.local"]),
        ("db", []),
        ("db.shop", []),
        ("db-0.db.shop.svc.cluster.local", []),
        ("localhost", []),
        ("127.0.0.1", []),
    ],
)
@pytest.mark.parametrize(
    ("name", "form"),
    [
        ("DB_HOST", "HOST"),
        ("LEDGER", "HOST"),
        ("X", "dns:///HOST:443"),
        ("PGHOST", "HOST"),
        ("LEDGER", "HOST:5432"),
        ("KAFKA_BOOTSTRAP_SERVERS", "db:9092,HOST:9092"),
        ("DATABASE_PUBLIC_URL", f"postgres://app:{_PASSWORD}@HOST/app?sslmode=require"),
        ("X", "jdbc:postgresql://db:5432,HOST:5432/app"),
        ("X", "http://db:9200,http://HOST:9200"),
        ("X", "jdbc:sqlserver://HOST:1433;user=app@corp"),
        ("X", "jdbc:oracle:thin:@//HOST:1521/app"),
        ("X", f"app:{_PASSWORD}@tcp(HOST:3306)/app"),
        ("X", f"host=HOST dbname=app password={_PASSWORD}"),
        ("X", "mysql:host=HOST;dbname=app"),
        ("X", "postgresql:///app?host=HOST"),
        ("ConnectionStrings__Main", "Data Source=tcp:HOST,1433;Initial Catalog=app"),
        ("JAVA_OPTS", "-Xmx1g -Ddb.host=HOST"),
        ("SETTINGS", '{"db": {"hosts": ["db", "HOST"]}}'),
    ],
)
def test_address_in_a_variable(name: str, form: str, host: str, needed: list[str]) -> None:
    assert _needed(deployment("web", env=env(**{name: form.replace("HOST", host)}))) == needed


@pytest.mark.parametrize(
    "form", ["--db-host HOST", "--db=HOST", "sh -c 'serve -h HOST'", "sh -c 'serve redis://${R:-HOST}'"]
)
def test_address_in_arguments(form: str) -> None:
    assert _needed(deployment("web", args=shlex.split(form.replace("HOST", "ledger.books")))) == ["ledger.books"]
    assert _needed(deployment("web", args=shlex.split(form.replace("HOST", "db")))) == []


@pytest.mark.parametrize(
    ("file", "form"),
    [
        ("app.yaml", "# see https://manual.example.com\ndb:\n  host: HOST\n"),
        ("app.properties", "db.host=HOST\nlog.level=info\n"),
        ("nginx.conf", "server_name shop.example.com;\nupstream app {\n server HOST:80;\n}\nproxy_pass http://app;"),
        ("app.py", "host = self.host\nconnect(host='HOST')\nget(f'http://{host}/')\n"),
    ],
)
def test_address_in_a_mounted_file(file: str, form: str) -> None:
    pod = {"volumes": [{"name": "settings", "configMap": {"name": "settings"}}]}
    web = deployment("web", pod=pod, volumeMounts=[{"name": "settings", "mountPath": "/app"}])
    assert _needed(web, made("ConfigMap", "settings", data={file: form.replace("HOST", _FAR)})) == [_FAR]
    assert _needed(web, made("ConfigMap", "settings", data={file: form.replace("HOST", "db")})) == []


@pytest.mark.parametrize(
    ("values", "needed"),
    [
        ({"URL": f"mysql://app:{_PASSWORD}@{_FAR}/app"}, [_FAR]),
        ({"URL": f"mysql://app:{_PASSWORD}@db/app"}, []),
        ({"URL": f"mysql://app:a@{_PASSWORD}/b@{_FAR}/app"}, ["shop/web:URL"]),
        ({"URL": "redis://[2001:db8::7]:6379"}, ["2001:db8::7"]),
        ({"DB_HOST": _FAR}, ["shop/web:DB_HOST"]),
        ({"DB_HOST": "$(UNSET)"}, ["shop/web:DB_HOST"]),
        ({"DB_HOST": "shop"}, ["shop/web:DB_HOST"]),
        ({"S3_BUCKET": "orders"}, ["shop/web:S3_BUCKET"]),
        ({"S3_BUCKET": "orders", "S3_ENDPOINT": "http://db"}, []),
    ],
)
def test_address_in_a_secret(values: dict[str, str], needed: list[str]) -> None:
    web = deployment("web", envFrom=[{"secretRef": {"name": "login"}}])
    assert _needed(web, made("Secret", "login", stringData=values)) == needed


def test_what_is_no_server_needs_no_consent() -> None:
    variables = env(
        ALLOWED_HOSTS="shop.example.com",
        APP_URL="https://shop.example.com",
        MAIL_FROM="orders@example.com",
        HOST="0.0.0.0",  # noqa: S104 - a setting that is only read
        ASPNETCORE_URLS="http://+:80",
        DJANGO_SETTINGS_MODULE="shop.settings.local",
        RABBITMQ_VHOST="orders",
        DB_DATABASE="orders",
        DATABASE_URL="sqlite:///data/app.db",
        QUEUE="orders.created",
        START="index.mjs",
        RELEASE="1.2.3",
    )
    own_namespace = {"name": "NS", "valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}}
    variables += [own_namespace, *env(DB_HOST="db.$(NS).svc")]
    assert _needed(deployment("web", env=variables, args=["gunicorn", "shop.wsgi:app", "-b", ":8000"])) == []


@pytest.mark.parametrize(
    ("source", "needed"),
    [
        ({"configMapRef": {"name": "forbidden", "optional": True}}, ["shop/web:configmap/forbidden"]),
        ({"secretRef": {"name": "gone"}}, ["shop/web:secret/gone"]),
        ({"secretRef": {"name": "gone", "optional": True}}, []),
    ],
)
def test_settings_that_cannot_be_read_are_no_evidence(source: Object, needed: list[str]) -> None:
    assert _needed(deployment("web", envFrom=[source])) == needed


@pytest.mark.parametrize(("hour", "needed"), [("09", []), ("11", ["shop/web:configmap/settings"])])
def test_settings_that_are_newer_than_the_pod_are_no_evidence(hour: str, needed: list[str]) -> None:
    settings = made("ConfigMap", "settings", data={"DB_HOST": "db"})
    settings["metadata"]["managedFields"] = [{"time": f"2026-01-01T{hour}:00:00Z", "fieldsV1": {"f:data": {}}}]
    cluster = _running(deployment("web", envFrom=[{"configMapRef": {"name": "settings"}}]), settings)
    cluster.pod("web-0")["status"]["containerStatuses"] = [
        {"state": {"running": {"startedAt": "2026-01-01T10:00:00Z"}}}
    ]
    assert _needed_in(cluster) == needed


@pytest.mark.parametrize("variables", [env(DB_HOST="ledger"), []], ids=["named", "perhaps-in-the-image"])
def test_service_that_leads_elsewhere(variables: list[Object]) -> None:
    web = deployment("web", env=variables)
    assert _needed(web, made("Service", "ledger", spec={"externalName": f"{_FAR}."})) == [_FAR]
    assert _needed(web, made("Service", "ledger", spec={"externalName": "db.shop.svc.cluster.local"})) == []
    endpoints = made("EndpointSlice", "ledger-1", endpoints=[{"addresses": ["192.0.2.7"]}])
    endpoints["metadata"]["labels"] = {"kubernetes.io/service-name": "ledger"}
    assert _needed(web, made("Service", "ledger", spec={}), endpoints) == ["192.0.2.7"]
    assert _needed(web, made("Service", "ledger", spec={})) == ["ledger.shop.svc"]


@pytest.mark.parametrize(("ip", "needed"), [("192.0.2.7", ["192.0.2.7"]), ("127.0.0.1", [])])
def test_host_alias_hides_a_service(ip: str, needed: list[str]) -> None:
    pod = {"hostAliases": [{"ip": ip, "hostnames": ["db"]}]}
    assert _needed(deployment("web", pod=pod, env=env(DB_HOST="db"))) == needed


def test_writes_are_followed_through_services_and_to_a_stores_other_clients() -> None:
    web = deployment("web", env=env(API="http://api"))
    api = (deployment("api", env=env(DB_HOST="db")), service("api", 80))
    assert _needed(web, *api, deployment("export", env=env(DB_HOST="db", TO=f"https://{_FAR}"))) == [_FAR]
    assert _needed(web, *api, deployment("caller", env=env(API="http://api", TO=f"https://{_FAR}"))) == []


def test_writes_are_followed_through_a_broker_outside() -> None:
    broker = "amqp://mq.example.org"
    worker = deployment("worker", env=env(BROKER=broker, DB_HOST=_FAR))
    assert _needed(deployment("web", env=env(BROKER=broker)), worker) == ["mq.example.org", _FAR]
