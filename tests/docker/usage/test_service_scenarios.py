"""The scenarios of a service of the user's: on the Laravel example with one defect at a time, and on other journeys."""

from __future__ import annotations

import io
import json
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.docker.usage.own_services_helpers import Project, copy_of_example
from tests.unit.samples.own_programs import EXAMPLE

_ISOLATION, _FAILOVER = "isolation/service-products", "failover/service-products"
_CONTROLLER, _CONSUMER = "app/ProductController.php", "app/ConsumeCommand.php"
_STORES = """\
        DB::table('products')->insertOrIgnore($product);
        $queue->push($product['sku']);

        return new JsonResponse($this->find($product['sku']), 201);
"""
_STORES_AFTERWARDS = """\
        register_shutdown_function(function () use ($product, $queue) {
            DB::table('products')->insertOrIgnore($product);
            $queue->push($product['sku']);
        });

        return new JsonResponse($product, 201);
"""
_READS_ORDERS = """\
        rescue(fn () => new \\PDO('mysql:host=orders-service-mysql', 'orders', '', [\\PDO::ATTR_TIMEOUT => 1]));
"""
_TAKES_LONGER = "usleep((int) (2e6 * (microtime(true) - $_SERVER['REQUEST_TIME_FLOAT'])));"
"""Twice as long again as the request has taken so far."""
_DEFECTS = {
    "answers-503": (_CONTROLLER, _STORES, "abort(503);\n", _FAILOVER, "answered 503"),
    "acknowledges-first": (_CONTROLLER, _STORES, _STORES_AFTERWARDS, _FAILOVER, "acknowledged writes are lost"),
    "never-reconnects": (_CONSUMER, "sleep(1);", "sleep(3600);", _FAILOVER, "not carried out"),
    "reads-orders": (_CONTROLLER, _STORES, _READS_ORDERS + _STORES, _ISOLATION, "the database of orders-service"),
}
"""The file, a text in it and its replacement; the scenario that must fail, and words of its reason."""


@pytest.fixture(scope="module")
def laravel(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Project]:
    with copy_of_example(tmp_path_factory.mktemp("own")) as project:
        project.output("sim up --only gateway,products,orders-service-mysql")
        yield project


def _run(project: Project, patterns: str, exit_code: int) -> dict[str, dict[str, Any]]:
    """The results by name. They are the same when the run is judged again."""
    done = project.run(f"sim run --stack {project.stack} {patterns}")
    assert done.returncode == exit_code, done.stdout + done.stderr
    again = json.loads(project.run("sim judge reports/latest --json").stdout)
    assert not again["differences"]
    return {result["name"]: result for result in again["scenarios"]}


def _put(project: Project, path: str, text: str) -> None:
    """Changes a file of the running service, which spares a build and a start of the stack."""
    archive, member = io.BytesIO(), tarfile.TarInfo(path)
    member.size = len(text.encode())
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(member, io.BytesIO(text.encode()))
    container = next(one for one in project.containers() if one.name.endswith("-products-service"))
    container.put_archive("/srv/app", archive.getvalue())
    project.output("sim restart products-service")


@contextmanager
def _with_journey(project: Project, journey: str) -> Iterator[None]:
    file = project.folder / "sim.toml"
    before = file.read_text()
    file.write_text(f'{before.partition("[[journeys]]")[0]}[[journeys]]\nname = "other"\n{journey}')
    try:
        yield
    finally:
        file.write_text(before)


def test_the_example_is_isolated_and_keeps_its_writes(laravel: Project) -> None:
    results = _run(laravel, f"{_ISOLATION} {_FAILOVER}", 0)
    assert {result["about"] for result in results.values()} == {"yours"}
    assert "it connects to products-service-mysql:3306" in results[_ISOLATION]["evidence"]


@pytest.mark.parametrize("defect", _DEFECTS)
def test_a_defect_fails_and_names_the_service(laravel: Project, defect: str) -> None:
    path, healthy_text, defective_text, scenario, words = _DEFECTS[defect]
    healthy = (EXAMPLE / path).read_text()
    assert healthy.count(healthy_text) == 1
    _put(laravel, path, healthy.replace(healthy_text, defective_text))
    try:
        reason = _run(laravel, scenario, 1)[scenario]["reason"]
    finally:
        _put(laravel, path, healthy)
    assert reason.startswith("products-service")
    assert words in reason


@pytest.mark.alone
def test_a_service_that_has_become_three_times_slower_fails_against_the_earlier_run(laravel: Project) -> None:
    scenario, healthy = "throughput/service-products", (EXAMPLE / _CONTROLLER).read_text()
    _run(laravel, scenario, 0)
    against = f"{scenario} --against {(laravel.folder / 'reports/latest').resolve()}"
    _run(laravel, against, 0)
    _put(
        laravel,
        _CONTROLLER,
        healthy.replace("        return new JsonResponse(", f"{_TAKES_LONGER}return new JsonResponse("),
    )
    try:
        reason = _run(laravel, against, 1)[scenario]["reason"]
    finally:
        _put(laravel, _CONTROLLER, healthy)
    assert reason.startswith("products-service")


def test_without_a_read_the_writes_are_counted_in_the_table_and_the_bucket(laravel: Project) -> None:
    journey = """\
setup = {workload = "products", command = ["php", "-r", "echo getenv('APP_NAME');"]}
write = {url = "http://api-gateway/api/products", json = {sku = "{id}", name = "{answer}", price_cents = 1}}
"""
    with _with_journey(laravel, journey):
        evidence = " ".join(_run(laravel, _FAILOVER, 0)[_FAILOVER]["evidence"])
    assert "bucket products of minio" in evidence
    assert ".products of products-service-mysql" in evidence


def test_a_write_that_the_service_rightly_rejects_is_unknown(laravel: Project) -> None:
    with _with_journey(laravel, 'write = {url = "http://products/api/products", json = {sku = "{id}"}}'):
        assert "answered 422" in _run(laravel, _FAILOVER, 3)[_FAILOVER]["reason"]


def test_a_service_that_does_not_start_fails_the_run(tmp_path: Path) -> None:
    with copy_of_example(tmp_path) as project:
        with (project.folder / "topology.yaml").open("a") as topology:
            topology.write("    command: [sh, -c, 'echo no such key; exit 4']\n")
        done = project.run("sim drill service-products")
        assert (done.returncode, "products-service" in done.stderr, "no such key" in done.stderr) == (1, True, True)
        assert not project.containers()
