"""``sim init`` writes a topology that loads, says where it guessed, and copies no password."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.topology.load import load_topology
from tests.unit.samples.own_programs import planned
from tests.unit.samples.program import Program

_COMPOSE = """\
x-php: &php
  build: {context: ./shop, args: {PHP: "8.3", COMPOSER_TOKEN: hunter2-token}}
services:
  edge_gateway:
    image: acme/gateway:${TAG:-1}
    ports: ["${PUBLIC:-80}:8080"]
    environment: [CATALOGUE=http://shop-service:8000/v2, JWT_SECRET=hunter2-jwt]
  shop-service:
    <<: *php
    env_file: shop.env
    healthcheck: {test: "curl -f http://localhost:8000/ping || exit 1"}
    deploy: {resources: {limits: {memory: 512M}}}
    environment:
      DB_HOST: shop_db
      DB_PASSWORD: ${DB_PASSWORD}
      QUEUE_DSN: amqp://guest:hunter2-mq@mq:5672/
      MINIO_ENDPOINT: files:9000
      MINIO_BUCKET: pictures
      REPORTS: postgres://app:hunter2-pg@reports/stats
      NOTE: "a: b # $$5"
  migrate:
    <<: *php
    command: php artisan migrate --seed
  shop_db: {image: "mysql:8.4", environment: {MYSQL_DATABASE: shop, MYSQL_USER: root}}
  mq: {image: "rabbitmq:3.13-management"}
  files: {image: bitnami/minio}
  reports: {image: "postgres:16", environment: {POSTGRES_PASSWORD: hunter2-pg}}
  worker: {image: acme/worker, command: work --password hunter2-cli, depends_on: [mq]}
  proxy: {image: nginx, volumes: ["./nginx.conf:/etc/nginx/nginx.conf"]}
"""
_MANIFESTS = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: carts}
spec:
  selector: {matchLabels: {app: carts}}
  template:
    metadata: {labels: {app: carts}}
    spec:
      initContainers: [{name: migrate, image: "acme/carts:2", command: [carts, upgrade]}]
      containers:
        - name: app
          image: acme/carts:2
          ports: [{name: metrics, containerPort: 9100}, {name: web, containerPort: 3000}]
          readinessProbe: {httpGet: {path: /ready, port: web}}
          env:
            - {name: MYSQL_HOST, value: carts-mysql.default.svc.cluster.local}
            - {name: LICENCE, valueFrom: {secretKeyRef: {name: carts, key: licence}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: carts}, stringData: {licence: hunter2-licence}}
---
{apiVersion: v1, kind: Pod, metadata: {name: carts-mysql}, spec: {containers: [{name: db, image: "mysql:8.0"}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: wishes-db}, spec: {containers: [{name: db, image: "mysql:8.0"}]}}
"""


@pytest.fixture
def team(tmp_path: Path) -> None:
    (tmp_path / ".git").mkdir()
    (tmp_path / "shop").mkdir()
    files = {
        "compose.yaml": _COMPOSE,
        ".env": "DB_PASSWORD=hunter2-db\n",
        "shop.env": "STRIPE=sk_hunter2\nAPP_DEBUG: true\nAPP_KEY=hunter2-key\n",
        "shop/artisan": "<?php",
        "carts.yaml": _MANIFESTS,
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)


pytestmark = pytest.mark.usefixtures("team")


def test_a_compose_file_gives_its_services_and_servers(sim: Program) -> None:
    done = sim("init")
    assert done.returncode == 0, done.stderr
    assert done.stdout.endswith("sim up\n")
    topology, text = load_topology(Path("topology.yaml")), Path("topology.yaml").read_text()
    shop, gateway = topology.services["shop"], topology.gateway
    assert list(topology.services) == ["shop", "reports", "worker"]
    assert (gateway.name, gateway.image, gateway.http_port) == ("edge-gateway", "acme/gateway:1", 8080)
    assert gateway.env == {"CATALOGUE": "${SHOP_SERVICE_URL}/v2", "JWT_SECRET": "${JWT_SECRET}"}
    assert (shop.framework, shop.readiness.http_path, shop.memory_bytes) == ("laravel", "/ping", 512 * 2**20)
    assert (shop.migration[-1], shop.bucket, shop.depends_on) == ("--seed", "pictures", ("reports",))
    assert shop.env["QUEUE_DSN"].startswith("amqp://${RABBITMQ_USER}:${RABBITMQ_PASSWORD}@${RABBITMQ_HOST}:")
    assert (shop.env["NOTE"], shop.env["APP_DEBUG"]) == ("a: b # $5", "true")
    assert topology.services["reports"].env["POSTGRES_PASSWORD"] in shop.env["REPORTS"]
    assert (topology.databases["shop"].schema_name, topology.databases["shop"].host_names) == ("shop", ("shop_db",))
    assert (topology.database_server.image, topology.broker.host_names) == ("mysql:8.4", ("mq",))
    assert planned(topology).server("shop-service").environment["MINIO_ENDPOINT"].endswith(".cluster.local:9000")
    for said in ("Skipped: proxy", "Guess: it starts without STRIPE", "will do for bitnami/minio", "compose.yaml:8"):
        assert said in text
    assert "hunter2" not in text + done.stdout


def test_manifests_give_probes_migrations_and_paths_to_verify(sim: Program) -> None:
    assert sim("init", "carts.yaml").returncode == 0
    topology = load_topology(Path("topology.yaml"))
    carts = topology.services["carts"]
    assert (carts.http_port, carts.readiness.http_path, carts.migration) == (3000, "/ready", ("carts", "upgrade"))
    assert carts.env == {"MYSQL_HOST": "${DB_HOST}"}
    assert (topology.services["wishes"].image, topology.databases["wishes"].deployment) == (None, "wishes-db")
    assert Path("sim.toml").read_text() == 'topology = "topology.yaml"\nverify = ["carts.yaml"]\n'


def test_nothing_is_overwritten_unasked(sim: Program) -> None:
    Path("topology.yaml").write_text("mine")
    Path("sim.toml").write_text('stack = "mine"')
    assert (sim("init").returncode, Path("topology.yaml").read_text()) == (2, "mine")
    assert sim("init", "--force").stdout.endswith("sim up --topology topology.yaml\n")
    assert Path("sim.toml").read_text() == 'stack = "mine"'


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("services:\n  a: [", "bad.yaml:"),
        ("services:\n  a: {restart: always}", "bad.yaml:2: a has neither an image nor a build"),
        ("services: 7", "no service and no server"),
        ("", "no service and no server"),
    ],
)
def test_bad_input_writes_nothing(sim: Program, text: str, said: str) -> None:
    Path("bad.yaml").write_text(text)
    done = sim("init", "bad.yaml")
    assert (done.returncode, said in done.stderr, Path("topology.yaml").exists()) == (2, True, False)


def test_names_that_sim_has_already_and_odd_values_still_load(sim: Program) -> None:
    names = ("redis", "minio", "others", "api-gateway", "A.b", "a-b", "3d", "vault", "no", "-")
    odd = '{image: x, ports: [0, 99999, "1-3", {target: 81}], environment: {"1 x": y, N: 1.5, E: "", K: "@a"}}'
    Path("odd.yaml").write_text("services:\n" + "".join(f'  "{name}": {odd}\n' for name in names))
    done = sim("init", "odd.yaml")
    assert done.returncode == 0, done.stderr
    assert len(planned(load_topology(Path("topology.yaml"))).of_kind("service")) == len(names) - 1
