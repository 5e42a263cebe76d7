"""Each capability once on real servers, through the command line and with the product's own time limits."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import requests

from sim.documented.containers.stack import DocumentedStack
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.platform.dashboard_helpers import page, until
from tests.docker.smoke.conftest import Sim

_DATABASE = "orders-service-mysql"


def _verdicts(reports: Path) -> dict[str, tuple[str, str]]:
    record = json.loads((reports / "latest" / "record.json").read_text())
    return {one["name"]: (one["verdict"], one["reason"]) for one in record["scenarios"]}


def _sql(sim: Sim, statements: str) -> list[str]:
    return sim("shell", _DATABASE, "--skip-column-names", stdin=statements).splitlines()


def test_every_server_is_ready(sim: Sim, stack: DocumentedStack) -> None:
    servers = json.loads(sim("status", "--json"))["servers"]
    assert {one["name"]: one["state"] for one in servers} == {one.name: "ready" for one in stack.plan.servers}


@pytest.mark.parametrize(
    "patterns",
    [
        ("conformance/*-version", "conformance/broker-quorum-by-default", "conformance/object-store-*"),
        ("isolation/own-database-only", "isolation/databases", "isolation/buckets-keys"),
        ("contract/orders", "platform/shopping-journey", "edge/https-redirect", "observability/logs-request"),
    ],
    ids=lambda patterns: patterns[0].partition("/")[0],
)
def test_claims_hold_and_are_judged_alike_from_the_files(sim: Sim, patterns: tuple[str, ...], tmp_path: Path) -> None:
    sim("run", *patterns, "--reuse", "--strict", "--seed", 1, "--report", tmp_path)
    verdicts = _verdicts(tmp_path)
    assert len(verdicts) >= len(patterns)
    assert {verdict for verdict, _ in verdicts.values()} == {"PASS"}, verdicts
    assert json.loads(sim("judge", tmp_path / "latest", "--json"))["differences"] == []


def test_a_drill_loses_nothing_and_leaves_a_runbook(sim: Sim, stack: DocumentedStack, tmp_path: Path) -> None:
    sim("drill", "broker-leader", "--stack", stack.id, "--yes", "--seed", 1, "--report", tmp_path)
    verdicts = _verdicts(tmp_path)
    assert {name: verdict for name, (verdict, _) in verdicts.items()} == {"failover/broker-leader": "PASS"}, verdicts
    assert "## What to do in production" in (tmp_path / "latest" / "runbook.md").read_text()
    assert json.loads(sim("judge", tmp_path / "latest", "--json"))["differences"] == []


def test_a_killed_server_fails_the_run_by_name_until_it_is_healed(sim: Sim, tmp_path: Path) -> None:
    run = ("run", "conformance/servers-running", "--reuse", "--report", tmp_path)
    sim("fault", "inject", "kill", "redis")
    try:
        assert "redis" in sim(*run, code=1)
    finally:
        sim("fault", "heal", "--all")
    sim(*run)


def test_a_seeded_shop_takes_load_and_a_request_has_its_trace(sim: Sim, stack: DocumentedStack) -> None:
    sim("seed", "--seed", 1, "--products", 5)
    url = json.loads(sim("env", "--format", "json"))["GATEWAY_URL"]
    trace = "0af7651916cd43dd8448eb211c80319c"
    headers = {"traceparent": f"00-{trace}-b7ad6b7169203331-01"}
    assert requests.get(f"{url}/api/products", headers=headers, timeout=DEADLINE_S).json()["items"]
    assert poll(lambda: "products-service" in sim("logs", "--trace", trace), stack.clock, deadline_s=DEADLINE_S)
    load = json.loads(sim("load", "--rate", 5, "--duration", "3s", "--mix", "browse=1", "--seed", 1, "--json"))
    assert (load["good"] > 0, load["errors"]) == (True, {}), load


def test_the_dashboard_shows_the_servers(stack: DocumentedStack) -> None:
    with page(stack) as url:
        until(f"{url}parts/servers", lambda text: _DATABASE in text)


def test_a_new_table_takes_all_of_unicode(sim: Sim) -> None:
    assert _sql(sim, "SELECT @@character_set_database;") == ["utf8mb4"]


def test_a_backup_brings_a_row_back_and_a_reset_removes_it(sim: Sim, tmp_path: Path) -> None:
    _sql(sim, "CREATE TABLE smoke (id INT PRIMARY KEY); INSERT INTO smoke VALUES (7);")
    made = json.loads(sim("backup", "orders", "--to", tmp_path, "--json"))["id"]
    _sql(sim, "DROP TABLE smoke;")
    sim("restore", tmp_path / made)
    assert _sql(sim, "SELECT id FROM smoke;") == ["7"]
    sim("reset")
    assert "smoke" not in _sql(sim, "SHOW TABLES;")
