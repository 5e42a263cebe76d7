"""``sim run --against`` on real servers: it reports what has become slower, and nothing else."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sim.documented.containers.stack import DocumentedStack
from tests.docker.kept import SIM, kept_stack

pytestmark = pytest.mark.alone

_STACK, _DATABASE, _SERVICE = "against", "orders-service-mysql", "contacts-service"
_PROGRAM = Path(__file__).parents[1] / "programs" / "slowing_program.py"
_SWITCH = "/tmp/slow"  # noqa: S108 - in the container
_DOCKERFILE = """\
ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q && apt-get install -y -q --no-install-recommends python3-pymysql && rm -rf /var/lib/apt/lists/*
COPY app.py /app.py
RUN chmod a+r /app.py
USER 65534
CMD ["python3", "-u", "/app.py"]
"""
_TOPOLOGY = """\
schema: 1
extends: ecommerce
services:
  contacts:
    build: contacts
    transport: http
    httpPort: 8000
    readiness: {httpPath: /up}
    drill:
      write: {path: /api/contacts, body: '{"id": "${id}"}'}
      read: /api/contacts/${id}
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("project")
    (folder / "contacts").mkdir()
    (folder / "contacts/Dockerfile").write_text(_DOCKERFILE)
    (folder / "contacts/app.py").write_text(_PROGRAM.read_text())
    (folder / "topology.yaml").write_text(_TOPOLOGY)
    return folder


@pytest.fixture(scope="module")
def stack(project: Path) -> Iterator[DocumentedStack]:
    only = "gateway,auth,products,baskets,addresses,orders,deliveries,contacts"
    with kept_stack(project / "state", _STACK, "--topology", str(project / "topology.yaml"), "--only", only) as found:
        yield found


@pytest.fixture(scope="module")
def earlier(project: Path, stack: DocumentedStack) -> Path:  # noqa: ARG001
    """The report of the healthy platform."""
    code, results = _run(project / "earlier", "throughput", "--essential")
    assert code == 0, results
    return project / "earlier/latest"


def _run(reports: Path, *words: str) -> tuple[int, list[dict[str, Any]]]:
    """Also checks that ``sim judge`` comes to the same results."""
    done = subprocess.run([*SIM, "run", "--stack", _STACK, "--report", str(reports), *words], check=False)
    results = json.loads((reports / "latest/record.json").read_text())["scenarios"]
    judged = subprocess.run([*SIM, "judge", str(reports / "latest"), "--json"], capture_output=True, check=False)
    assert (judged.returncode, json.loads(judged.stdout)["scenarios"]) == (done.returncode, results)
    return done.returncode, results


def test_five_runs_of_an_unchanged_platform_report_nothing_worse(earlier: Path, tmp_path: Path) -> None:
    against = earlier
    for _ in range(4):
        code, results = _run(tmp_path, "throughput", "--essential", "--against", str(against))
        assert code == 0, [result["reason"] for result in results]
        assert [bool(rate["changes"]) for result in results for rate in result["rates"]] == [True] * 6
        against = tmp_path / "latest"


def test_a_mysql_with_a_fifth_of_its_cpu_limit_is_reported(
    stack: DocumentedStack, earlier: Path, tmp_path: Path
) -> None:
    """It is not the server that the earlier run has measured."""
    cores = stack.control.state(_DATABASE).cpu_limit_cores
    stack.control.limit(_DATABASE, cpu_cores=cores / 5)
    try:
        code, (result,) = _run(tmp_path, "throughput/mysql", "--against", str(earlier))
    finally:
        stack.control.limit(_DATABASE, cpu_cores=cores)
    assert code == 1
    assert any(line.startswith(f"{_DATABASE} is worse") for line in result["evidence"]), result["evidence"]
    assert f"{_DATABASE} reached its CPU limit of 100m" in result["reason"]


def test_a_service_that_has_become_three_times_slower_is_named(
    stack: DocumentedStack, earlier: Path, tmp_path: Path
) -> None:
    assert stack.control.execute(_SERVICE, ["touch", _SWITCH])[0] == 0
    try:
        code, (result,) = _run(tmp_path, "throughput/service-contacts", "--against", str(earlier))
    finally:
        stack.control.execute(_SERVICE, ["rm", _SWITCH])
    assert (code, result["about"]) == (1, "yours")
    assert result["reason"].startswith(f"{_SERVICE} (journey contacts) is worse")
