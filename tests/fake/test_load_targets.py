"""``objectives`` and ``--against`` in ``sim run``, from the settings to the report and to ``sim judge``."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from sim.cli.app import cli
from sim.errors import BadInput
from tests.recordings.archive import RECORDINGS, read_archive

_OWN_PRODUCTS = """\
schema: 1
extends: ecommerce
services:
  products:
    image: example.org/products:1
    transport: http
    httpPort: 8000
    readiness: {httpPath: /up}
    drill: {write: {path: /api/products, body: '{"sku": "${id}"}'}, read: "/api/products/${id}"}
"""


def _sim(*words: str) -> Result:
    return CliRunner().invoke(cli, words)


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SIM_PROJECT", str(tmp_path / "sim.toml"))
    (tmp_path / "sim.toml").write_text("")
    return tmp_path


def _run(*words: str, settings: str = "") -> Result:
    Path("sim.toml").write_text(settings)
    return _sim("run", "--runtime", "fake", *words)


def _record() -> dict[str, Any]:
    return json.loads(Path("reports/latest/record.json").read_text())


def _rates() -> list[dict[str, Any]]:
    return [rate for result in _record()["scenarios"] for rate in result["rates"]]


@pytest.mark.parametrize("key", ["redis", '"*"', '"e-commerce-dev/redis"'])
def test_the_objectives_rate_is_sent_and_every_report_has_the_answers(key: str) -> None:
    done = _run("throughput/redis", settings=f"objectives = {{{key} = {{p99_ms = 50, rate_per_s = 30}}}}")
    assert done.exit_code == 0, done.output
    (rate,) = _rates()
    assert (rate["objective"]["rate_per_s"], rate["objective"]["is_met"]) == (30, True)
    assert rate["capacity"]["held_per_s"] > 30
    row = next(line for line in done.output.splitlines() if line.startswith("redis "))
    assert "of 50 ms at 30/s" in row
    assert len(row) <= 80
    page = Path("reports/latest/index.html").read_text()
    assert "of 50 ms at 30/s" in page
    assert "Rising rate of redis" in page


def test_a_database_with_an_objective_of_its_own_is_measured_too() -> None:
    _run("throughput/mysql", settings="objectives = {orders-service-mysql = {p99_ms = 50, rate_per_s = 30}}")
    first, named = _rates()
    assert (first["objective"]["key"], named["name"]) == ("", "orders-service-mysql")
    assert "products-service-mysql" in first["stands_for"]


def test_a_named_database_that_does_not_run_leaves_the_scenario_unknown() -> None:
    settings = "objectives = {orders-service-mysql = {p99_ms = 50}}"
    done = _run("throughput/mysql", "--only", "auth-service-mysql", settings=settings)
    assert done.exit_code == 3
    assert _record()["scenarios"][0]["reason"] == "the objective of orders-service-mysql was not measured"


def test_a_skipped_scenario_with_an_objective_keeps_the_run_from_passing() -> None:
    """The checkout calls a route of the contract, which this service does not have."""
    Path("topology.yaml").write_text(_OWN_PRODUCTS)
    words = ("throughput/redis", "throughput/check*", "--topology", "topology.yaml")
    assert _run(*words).exit_code == 0
    assert _run(*words, settings="objectives = {checkout = {p99_ms = 50}}").exit_code == 3


def test_an_objective_that_no_scenario_measures_stays_open_where_all_throughput_is_asked_for() -> None:
    settings = "objectives = {orders = {p99_ms = 50}}"
    assert _run("throughput/redis", settings=settings).exit_code == 0
    done = _run("throughput", "--essential", "--only", "redis", settings=settings)
    assert done.exit_code == 3
    assert "throughput/objective-orders" in done.output


def test_an_objective_that_names_nothing_is_bad_input_with_its_line_and_the_nearest_name() -> None:
    done = _run("conformance/cache-port", settings="[objectives]\nmysql = {p99_ms = 9}\nreddis = {p99_ms = 50}\n")
    assert isinstance(done.exception, BadInput)
    assert "sim.toml:3: the objective 'reddis' names no" in done.exception.what
    assert done.exception.next_step == "redis"
    assert not Path("reports").exists()


def test_the_objectives_of_manifests_are_used_where_they_name_something(project: Path) -> None:
    (project / "k8s").mkdir()
    settings = 'objectives = {web = {p99_ms = 5}, redis = {p99_ms = 70}}\n[deployments]\nlive = {paths = ["k8s"]}\n'
    done = _run("throughput/redis", settings=settings)
    assert done.exit_code == 0, done.output
    assert "objectives left out, since they are about your manifests: web" in done.output
    assert _rates()[0]["objective"]["p99_ms"] == 70


def test_a_run_is_compared_with_the_one_before_and_judged_alike_without_it(project: Path) -> None:
    _run("throughput/redis", "--report", "before")
    earlier = (project / "before/latest").resolve()
    done = _run("throughput/redis", "throughput/object-store", "--against", "before/latest")
    assert done.exit_code == 0, done.output
    assert "has no figures of them: throughput/object-store" in " ".join(done.output.split())
    assert [bool(rate["changes"]) for rate in _rates()] == [False, True]
    assert _record()["options"][-2:] == ["--against", f"before/{earlier.name}"]
    (earlier / "record.json").unlink()
    again = json.loads(_sim("judge", "reports/latest", "--json").stdout)
    assert (again["scenarios"], again["differences"]) == (_record()["scenarios"], [])


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("throughput/redis", "--against", "nowhere"), "is no report of sim run"),
        (("throughput/redis", "--against", "old"), "has no figures of throughput/redis"),
        (("throughput/mysql", "--against", "before/latest"), "has no figures of throughput/mysql"),
        (("conformance/cache-port", "--against", "before/latest"), "none of the scenarios"),
        (("throughput/redis", "--env", "staging", "--against", "before/latest"), "in development, and this run"),
    ],
)
def test_a_report_with_nothing_to_compare_is_bad_input(project: Path, words: tuple[str, ...], said: str) -> None:
    (project / "old").mkdir()
    (project / "old/record.json").write_text(read_archive(RECORDINGS / "main-job.tar.xz")["record.json"])
    _run("throughput/redis", "--report", "before")
    done = _run(*words)
    assert isinstance(done.exception, BadInput)
    assert said in done.exception.what
    assert not Path("reports").exists()
