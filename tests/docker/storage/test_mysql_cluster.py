"""The InnoDB cluster on real servers loses its primary: under writers, a service's own client, and a backup."""

from __future__ import annotations

import asyncio
import json
import math
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from random import Random

from sim.clock import SystemClock
from sim.documented.containers.stack import DocumentedStack
from sim.errors import SimError
from sim.services.contract.problem import Problem
from sim.services.framework.settings import DatabaseSettings
from sim.services.framework.sql.database import Database
from sim.services.framework.workers import Workers
from sim.support.waiting import poll
from tests.docker.kept import SIM, kept_stack

_STACK = "mysql-cluster-test"
_ROUTER = "mysql-cluster-router"
_DEADLINE_S = 120.0


@contextmanager
def _service_database(stack: DocumentedStack) -> Iterator[Database]:
    """The orders service's connection pool with its own account, and its watcher as the service runs it."""
    facts, at = stack.plan.server(_ROUTER).facts, stack.engine.endpoint(_ROUTER, "mysql")
    password = stack.secrets[facts["orders_db.password_secret"]]
    settings = DatabaseSettings(at.host, at.port, "orders_db", facts["orders_db.user"], password)
    database = Database(settings, log=lambda *_, **__: None, random=Random(1))  # noqa: S311 - for the backoff
    workers = Workers("watcher", 1)
    database.ready = True
    stop = threading.Event()

    async def watch() -> None:
        watcher = asyncio.create_task(database.dependency.watch(workers))
        await asyncio.to_thread(stop.wait)
        watcher.cancel()

    thread = threading.Thread(target=lambda: asyncio.run(watch()), daemon=True)
    workers.start()
    thread.start()
    try:
        with closing(database):
            yield database
    finally:
        stop.set()
        thread.join(_DEADLINE_S)
        workers.stop()


def _transact(database: Database, sql: str) -> list[int]:
    """Repeats a statement while the answer is 503, as a service's caller does. Returns the first column."""

    def attempt() -> list[int] | None:
        with suppress(Problem):
            with database.session() as session:
                rows = session.rows(sql, ())
            return [int(row["id"]) for row in rows]
        return None

    found = poll(attempt, SystemClock(), deadline_s=_DEADLINE_S, satisfied=lambda rows: rows is not None)
    assert found is not None, f"{sql}: {database.dependency.reason}"
    return found


def _sim(*arguments: str) -> str:
    done = subprocess.run([*SIM, *arguments], capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_no_commit_is_lost_with_the_primary_and_a_services_client_goes_on(tmp_path: Path) -> None:
    with kept_stack(tmp_path / "state", _STACK, "--only", "mysql-cluster") as stack, _service_database(stack) as pool:
        _transact(pool, "CREATE TABLE IF NOT EXISTS orders (id INT PRIMARY KEY)")
        _transact(pool, "INSERT IGNORE INTO orders VALUES (1)")
        backup = json.loads(_sim("backup", "--stack", _STACK, "--to", str(tmp_path / "backups"), "--json"))["id"]

        _sim("run", "recovery/mysql-primary-killed", "--stack", _STACK, "--report", str(tmp_path / "runs"))
        (result,) = json.loads((tmp_path / "runs" / "latest" / "record.json").read_text())["scenarios"]
        assert (result["verdict"], result["numbers"]["lost"]) == ("PASS", 0)
        assert result["numbers"]["control_lost"] > 0

        # The pool still holds its connection to the old primary.
        _transact(pool, "INSERT IGNORE INTO orders VALUES (2)")
        assert _transact(pool, "SELECT id FROM orders ORDER BY id") == [1, 2]

        # The member that was backed up misses a row and the second to restore. It logs them when it is back.
        cluster = stack.servers.client(_ROUTER)
        assert poll(cluster.is_complete, SystemClock(), deadline_s=_DEADLINE_S, retry=SimError)
        # As the primary it is expelled before the next write. Started again any earlier, it can fail to rejoin.
        cluster.switch_primary(cluster.members[0])
        stack.control.kill(cluster.members[0])
        _transact(pool, "INSERT IGNORE INTO orders VALUES (3)")
        second_s = math.ceil(time.time())
        assert poll(lambda: time.time() > second_s, SystemClock(), deadline_s=_DEADLINE_S)
        _transact(pool, "DELETE FROM orders")
        stack.control.start(cluster.members[0])
        assert poll(cluster.is_complete, SystemClock(), deadline_s=_DEADLINE_S, retry=SimError)

        at = datetime.fromtimestamp(second_s, UTC).isoformat()
        _sim("restore", str(tmp_path / "backups" / backup), "--stack", _STACK, "--at", at)
        assert _transact(pool, "SELECT id FROM orders ORDER BY id") == [1, 2, 3]
        assert poll(cluster.is_complete, SystemClock(), deadline_s=_DEADLINE_S, retry=SimError)
