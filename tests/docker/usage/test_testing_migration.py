"""A user's suite migrates once for each run, sees the logs of a failed test, and survives stopped containers."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pymysql
import pytest

import sim
from sim.engine import labels
from sim.engine.connection import connect
from sim.stacks.saved import state
from sim.testing.platform import Platform

_CONFTEST = """
import os, pathlib, pika, pymysql, pytest

def connected(db):
    return pymysql.connect(
        host=db.host, port=db.port, user=db.user, password=db.password, database=db.database, autocommit=True
    ).cursor()

@pytest.fixture
def cursor(sim_service):
    return connected(sim_service.mysql)

def pytest_sim_migrate(platform, services):
    with pathlib.Path("migrations").open("a") as calls:
        print(*services, file=calls)
    cursor = connected(platform.mysql("orders"))
    cursor.execute(
        "CREATE TABLE rates (id INT AUTO_INCREMENT PRIMARY KEY, name TEXT, rate FLOAT, more JSON, flag BIT(1),"
        " at TIMESTAMP(6) DEFAULT CURRENT_TIMESTAMP(6))"
    )
    cursor.execute("CREATE TABLE uses (rate INT, FOREIGN KEY (rate) REFERENCES rates (id))")
    cursor.execute("CREATE VIEW names AS SELECT name FROM rates")
    if os.environ["SEED"] == "broken":
        raise RuntimeError(f"cannot migrate {platform.mysql('orders').url}")
    cursor.execute("INSERT INTO rates VALUES (NULL, %s, 1.2345678, '[1, 2.5]', 1, DEFAULT)", os.environ["SEED"])
    pika.BlockingConnection(pika.URLParameters(platform.rabbitmq().url)).channel().queue_declare("made", durable=True)
"""
_TESTS = """
import os, pika, pytest

pytestmark = pytest.mark.sim("orders")

def log_in_as(user, broker):
    with pytest.raises(pika.exceptions.AMQPError):
        pika.BlockingConnection(pika.URLParameters(f"amqp://{user}:wrong@{broker.host}:{broker.port}"))

@pytest.mark.parametrize("damage", ["DELETE FROM rates", "DROP TABLE uses, rates", "DROP VIEW names"])
def test_migrated(cursor, sim_platform, damage):
    for _ in range(2):
        cursor.execute("SELECT * FROM names")
        assert cursor.fetchall() == ((os.environ["SEED"],),)
        channel = pika.BlockingConnection(pika.URLParameters(sim_platform.rabbitmq().url)).channel()
        channel.queue_declare("made", passive=True)
        channel.queue_delete("made")
        cursor.execute(damage)
        sim_platform.reset()
    cursor.execute(damage)

def test_logs_of_a_pass(sim_service):
    log_in_as("earlier", sim_service.rabbitmq)

def test_logs_of_a_failure(sim_service, sim_faults):
    log_in_as(f"during-{sim_service.rabbitmq.password}", sim_service.rabbitmq)
    sim_faults.kill("redis")
    pytest.fail("on purpose")
"""


def _pytest(project: Path, seed: str, *options: str) -> str:
    (project / "migrations").write_text("")
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    command = [sys.executable, "-m", "pytest", "-q", "--sim-keep", "2m", *options]
    done = subprocess.run(
        command, cwd=project, env=environment | {"SEED": seed}, capture_output=True, text=True, check=False
    )
    assert (project / "migrations").read_text() == "orders\n", done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    folder = tmp_path_factory.mktemp("project")
    (folder / "conftest.py").write_text(_CONFTEST)
    (folder / "test_orders.py").write_text(_TESTS)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        yield folder
        _pytest(folder, "last", "-k", "a_pass", "--sim-keep", "0s")
        assert state.remembered() == ()


def test_each_run_migrates_once_and_resets_restore_its_result(project: Path) -> None:
    output = _pytest(project, "first", "-k", "migrated", "-n", "2")
    assert "3 passed" in output, output
    kept = state.remembered()
    output = _pytest(project, "changed", "-k", "migrated")
    assert "3 passed" in output, output
    assert state.remembered() == kept


def test_failed_migration_fails_every_test_without_showing_a_password(project: Path) -> None:
    output = _pytest(project, "broken", "-k", "migrated", "-n", "2")
    assert "3 errors" in output, output
    assert "in pytest_sim_migrate" in output
    assert "failed earlier in this run" in output
    assert ":[redacted]@" in output
    assert not any(secret in output for secret in state.load(state.remembered()[0]).secrets.values())


def test_only_a_failed_test_shows_logs_and_only_its_own(project: Path) -> None:
    output = _pytest(project, "logs", "-k", "logs", "-rP")
    assert "1 failed, 1 passed" in output, output
    assert output.count("Captured log of rabbitmq-cluster-server-0") == 1
    assert "during-[redacted]" in output
    assert "'earlier'" not in output
    assert "(container exited)" in output


def test_kept_stack_is_resumed_after_its_containers_were_killed(project: Path) -> None:
    _pytest(project, "before", "-k", "a_pass")
    (stack_id,) = state.remembered()
    for container in connect().containers.list(filters={"label": f"{labels.STACK}={stack_id}"}):
        container.kill()
    output = _pytest(project, "after", "-k", "migrated")
    assert "3 passed" in output, output
    assert state.remembered() == (stack_id,)


def _rows_affected(platform: Platform, statement: str) -> int:
    db = platform.mysql("contacts")
    with pymysql.connect(
        host=db.host, port=db.port, user=db.user, password=db.password, database=db.database, autocommit=True
    ) as connection:
        return connection.cursor().execute(statement)


def test_platform_resets_to_what_its_migration_left() -> None:
    with sim.platform(
        ["contacts"], migrate=lambda new: _rows_affected(new, "CREATE TABLE t SELECT 1 AS n")
    ) as platform:
        assert _rows_affected(platform, "DELETE FROM t") == 1
        platform.reset()
        assert _rows_affected(platform, "DELETE FROM t") == 1


def test_platform_whose_migration_fails_is_removed() -> None:
    names = []

    def migrate(platform: Platform) -> None:
        names.append(platform.name)
        raise LookupError("no such revision")

    with pytest.raises(LookupError, match="no such revision"), sim.platform(["redis"], migrate=migrate):
        pytest.fail("the block ran")
    assert names[0] not in state.remembered()
