"""The Laravel example as its guide runs it, and programs with other ports, probes and migrations."""

from __future__ import annotations

import json
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import redis
import requests

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.usage.own_services_helpers import TIMEOUT_S, Project, copy_of_example

_TEAPOT = {"sku": "tea-1", "name": "Teapot", "price_cents": 1900}
_SMALL = """\
schema: 1
extends: ecommerce-servers
services:
  web:
    name: web
    build: .
    transport: http
    httpPort: 8081
    hostNames: [legacy.internal]
    command: [sh, -c, 'sleep 2; exec php -S 0.0.0.0:$PORT -t docker']
    migration: MIGRATION
  caller:
    name: caller
    build: .
    transport: none
    dependsOn: [web]
    args: [sleep, "600"]
    readiness: {command: [php, -r, 'exit(file_get_contents("http://legacy.internal:8081/nginx.conf") ? 0 : 1);']}
"""


@pytest.fixture(scope="module")
def laravel(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Project]:
    with copy_of_example(tmp_path_factory.mktemp("own")) as project:
        project.output("sim up")
        yield project


@pytest.fixture
def fresh(tmp_path: Path) -> Iterator[Project]:
    with copy_of_example(tmp_path) as project:
        yield project


def _small(project: Project, migration: str) -> None:
    (project.folder / "topology.yaml").write_text(_SMALL.replace("MIGRATION", migration))
    (project.folder / "sim.toml").write_text('topology = "topology.yaml"\nservices = ["caller"]\n')


def test_laravel_uses_its_database_queue_bucket_and_cache_behind_the_gateway(laravel: Project) -> None:
    products = f"{laravel.variables('gateway')['GATEWAY_URL']}/api/products"
    assert requests.post(products, json={"sku": "x"}, timeout=30).status_code == 422
    assert requests.post(products, json=_TEAPOT, timeout=30).status_code == 201

    def published() -> bool:
        return requests.get(f"{products}/tea-1", timeout=30).json().get("state") == "published"

    assert poll(published, SystemClock(), deadline_s=DEADLINE_S)
    assert requests.get(f"{products}/tea-1/sheet", timeout=30).text == "Teapot\n19.00 EUR\n"
    with redis.Redis.from_url(laravel.variables("redis")["REDIS_URL"]) as cache:
        assert cache.keys("products-service:*tea-1")


def test_php_outside_the_stack_connects_with_what_sim_env_prints(laravel: Project) -> None:
    image = next(one.image.id for one in laravel.containers() if one.name.endswith("-products-service"))
    command = ["php", "artisan", "migrate:status"]
    printed = connect().containers.run(
        image, command, environment=laravel.variables("products"), network_mode="host", remove=True
    )
    assert re.search(rb"create_products_table.*Ran", printed)


def test_a_reset_keeps_the_migration_and_the_queue(laravel: Project) -> None:
    laravel.output("sim reset")
    products = f"{laravel.variables('gateway')['GATEWAY_URL']}/api/products"
    assert requests.get(products, timeout=30).json() == {"items": []}
    assert requests.post(products, json=_TEAPOT, timeout=30).status_code == 201


def test_the_drill_gives_a_verdict_about_the_service(laravel: Project) -> None:
    laravel.output(f"sim drill service-products --stack {laravel.stack} --yes")
    result = json.loads((laravel.folder / "reports/latest/record.json").read_text())["scenarios"][0]
    assert (result["verdict"], result["about"], result["numbers"]["lost"]) == ("PASS", "yours", 0)
    assert result["numbers"]["database_outage_s"] > 1
    assert {"pod_outage_s", "broker_outage_s"} <= result["numbers"].keys()
    laravel.output("sim judge reports/latest")


def test_hints_can_be_pasted_where_another_stack_is_meant(laravel: Project) -> None:
    """Without ``--stack`` each of them would look for the stack "other"."""
    elsewhere, named = Project(laravel.folder, "other"), f"--stack {laravel.stack}"
    asked = (f"sim status {named}", f"sim backup --list {named}", f"sim fault inject pause redis {named}")
    printed = "".join(done.stdout + done.stderr for done in map(elsewhere.run, asked))
    hints = [hint.strip() for hint in dict.fromkeys(re.findall(r"(?:: |  )(sim [^,;\n]+)$", printed, re.MULTILINE))]
    assert {hint.split()[1] for hint in hints} >= {"status", "backup", "fault", "down"}
    for hint in sorted(hints, key=lambda hint: (hint.startswith("sim down"), not hint.startswith("sim fault"))):
        elsewhere.output(hint)
    assert not laravel.containers()


def test_a_service_that_knows_one_broker_node_fails_its_drill(fresh: Project) -> None:
    topology = fresh.folder / "topology.yaml"
    node = "rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging"
    topology.write_text(topology.read_text().replace("    env:\n", f"    env:\n      RABBITMQ_HOSTS: {node}\n"))
    done = fresh.run("sim drill service-products")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "while rabbitmq-cluster-server-0 was down" in " ".join(done.stdout.split())


def test_a_worker_calls_another_program_by_a_further_name(fresh: Project) -> None:
    _small(fresh, '["true"]')
    assert json.loads(fresh.output("sim up --json"))["state"] == "ready"
    assert requests.get(f"{fresh.variables('caller')['WEB_URL']}/nginx.conf", timeout=30).ok


def test_a_failed_migration_ends_the_start_with_its_output(fresh: Project) -> None:
    _small(fresh, "[sh, -c, 'echo no such table; exit 4']")
    done = fresh.run("sim up")
    assert (done.returncode, "ended with 4" in done.stderr, "evidence: no such table" in done.stderr) == (3, True, True)
    assert not fresh.containers()


def test_ctrl_c_does_not_wait_for_a_migration(fresh: Project) -> None:
    _small(fresh, '[sleep, "600"]\n    readiness: {timeout: 20m}')
    with subprocess.Popen([sys.executable, "-m", "sim", "up"], cwd=fresh.folder, env=fresh.environment) as starting:
        migrates = poll(
            lambda: any(one.name.endswith(".migration") for one in fresh.containers()),
            SystemClock(),
            deadline_s=TIMEOUT_S,
            poll_s=1.0,
        )
        starting.send_signal(signal.SIGINT)
        assert (migrates, starting.wait(DEADLINE_S)) == (True, 130)
    assert not fresh.containers()
