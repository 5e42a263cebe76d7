"""A restore on a real MySQL never leaves less than it found, and gives back exactly what was saved."""

# ruff: noqa: S311, S608, T201 - seeded moments, which are printed; statements with numbers

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from sim.clock import SystemClock
from sim.documented.containers.stack import open_stack
from sim.engine import labels
from sim.stacks.saved import active_faults, state
from sim.support.waiting import poll
from tests.docker.kept import SIM, kept_stack, removed_afterwards
from tests.docker.storage.databases import END, Server, next_second, wait_for_sleep, with_dump
from tests.docker.storage.random_schemas import RandomDatabase

_NAME = "orders-service-mysql"
_SECOND = "deliveries-service-mysql"
_SEEDS = range(int(os.environ.get("SIM_TEST_SEEDS", "6")))
_CLONE = "restore-clone"
_KILLS = 20
_BULK = """CREATE TABLE bulk (id INT PRIMARY KEY, filler VARCHAR(4000), KEY (filler(20)));
SET SESSION cte_max_recursion_depth = 20000;
INSERT INTO bulk WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows})
SELECT i, REPEAT(SHA2(i, 256), 60) FROM n"""
_KILL_AFTER_5_MB = """while sleep 0.02; do for p in /proc/[0-9]*; do
  read -r name < $p/comm && [ $name = mysql ] && { read -r _; read -r _ written; } < $p/io &&
    ((written > 5000000)) && kill -9 ${p#/proc/} && exit
done; done"""
_STALE_VIEW = "CREATE TABLE gone (id INT PRIMARY KEY); CREATE VIEW stale AS SELECT id FROM gone; DROP TABLE gone"


@pytest.fixture(scope="module")
def started(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    options = ("--env", "production", "--only", f"{_NAME},{_SECOND}")
    with kept_stack(tmp_path_factory.mktemp("state"), "restore-test", *options) as stack:
        yield Server(stack, _NAME)


@pytest.fixture
def server(started: Server) -> Iterator[Server]:
    """With an empty database ``a``, which a dump has before the service's."""
    started.sql("CREATE DATABASE a")
    yield started
    for one in (started, Server(started.stack, _SECOND)):
        own = set(started.stack.servers.dump_client(one.name).databases()) - {"orders_db", "deliveries_db"}
        one.sql("; ".join(["DO 0", *(f"DROP DATABASE `{name.replace('`', '``')}`" for name in own)]))


@pytest.mark.parametrize("seed", _SEEDS)
def test_generated_databases_come_back_with_the_same_checksums(server: Server, tmp_path: Path, seed: int) -> None:
    """From the dump, and from the dump with its binary logs."""
    database = RandomDatabase(seed)
    server.sql(database.creation())
    saved, backup = server.contents(), server.back_up(tmp_path, "orders")
    server.sql(database.changes())
    changed, at = server.contents(), next_second()
    assert changed != saved
    server.sim("restore", str(backup), "--at", at)
    assert server.contents() == changed
    server.sim("restore", str(backup), "--no-copy")
    assert server.contents() == saved


def test_a_float_keeps_all_its_digits(server: Server, tmp_path: Path) -> None:
    server.sql("CREATE TABLE a.place (x FLOAT, y FLOAT); INSERT INTO a.place VALUES (48.858372, 1234567)")
    server.sim("restore", str(server.back_up(tmp_path, "orders")), "--no-copy")
    assert server.sql("SELECT x + 0e0, y + 0e0 FROM a.place") == [("48.85837173461914", "1234567")]


def test_a_row_of_34_mb_is_saved_and_replayed_within_the_memory_limit(server: Server, tmp_path: Path) -> None:
    server.sql(
        "CREATE TABLE a.file (id INT PRIMARY KEY, body LONGBLOB); INSERT a.file VALUES (1, REPEAT('\\0', 34 << 20))"
    )
    before, backup = server.stack.engine.state(_NAME), server.back_up(tmp_path, "orders")
    server.sql("INSERT INTO a.file VALUES (2, REPEAT('x', 34 << 20))")
    saved = server.contents()
    assert server.stack.engine.state(_NAME) == before
    server.sim("restore", str(backup), "--at", next_second())
    assert server.contents() == saved
    assert server.stack.engine.state(_NAME).memory_limit_bytes == before.memory_limit_bytes


def test_a_scheduled_event_runs_again_only_after_the_restore(server: Server, tmp_path: Path) -> None:
    server.sql(
        "CREATE TABLE a.tick (id INT PRIMARY KEY AUTO_INCREMENT, at DATETIME(3));"
        "CREATE EVENT a.often ON SCHEDULE EVERY 1 SECOND DO INSERT INTO a.tick (at) VALUES (NOW(3))"
    )

    def wait_for_ticks() -> list[tuple[str, ...]]:
        wanted = len(server.sql("SELECT id FROM a.tick")) + 2
        ticks = poll(
            lambda: server.sql("SELECT * FROM a.tick"),
            SystemClock(),
            deadline_s=30,
            satisfied=lambda t: t[wanted - 1 :],
        )
        assert len(ticks) >= wanted
        return ticks

    backup = server.back_up(tmp_path, "orders")
    ticks = wait_for_ticks()
    server.sim("restore", str(backup), "--at", next_second())
    assert wait_for_ticks()[: len(ticks)] == ticks


def test_a_backup_whose_reader_is_killed_fails_and_is_not_listed(server: Server, tmp_path: Path) -> None:
    """Also with a stale view, which alone is only a warning."""
    server.sql(f"USE a; {_STALE_VIEW}; {_BULK.format(rows=10_000)}")
    container = server.stack.engine.client.containers.get(labels.container_name(server.stack.id, _NAME))
    container.exec_run(["timeout", "120", "bash", "-c", _KILL_AFTER_5_MB], detach=True)
    assert "exit code 137" in server.sim("backup", "orders", "--to", str(tmp_path), code=3).stderr
    assert "No backups yet" in server.sim("backup", "--list", "--to", str(tmp_path)).stdout
    assert "view a.stale is skipped" in server.sim("backup", "orders", "--to", str(tmp_path)).stderr


def test_logs_are_replayed_into_a_server_without_mysqlbinlog(server: Server, tmp_path: Path) -> None:
    """As the official mysql:8.0 is."""
    container = server.stack.engine.client.containers.get(labels.container_name(server.stack.id, _NAME))
    path = container.exec_run(["sh", "-c", "command -v mysqlbinlog"]).output.decode().strip()
    container.exec_run(["mv", path, f"{path}.away"], user="root")
    try:
        assert container.exec_run(["sh", "-c", "command -v mysqlbinlog"]).exit_code
        database = RandomDatabase(105)
        server.sql(database.creation())
        backup = server.back_up(tmp_path, "orders")
        server.sql(database.changes())
        found, at = server.contents(), next_second()
        server.sql(f"DROP DATABASE {database.name}")
        server.sim("restore", str(backup), "--at", at)
        assert server.contents() == found
    finally:
        container.exec_run(["mv", f"{path}.away", path], user="root")


def test_a_signed_dump_that_ends_early_is_refused(server: Server, tmp_path: Path) -> None:
    server.sql("CREATE TABLE a.t (id INT); INSERT INTO a.t VALUES (1), (2)")
    found, backup = server.contents(), server.back_up(tmp_path, "orders")
    with_dump(backup, _NAME, (b",(2)", b";\n"))
    assert "ends before its last line" in server.sim("restore", str(backup), code=2).stderr
    assert server.contents() == found


def test_when_one_server_fails_all_get_back_what_they_had(server: Server, tmp_path: Path) -> None:
    second, databases = Server(server.stack, _SECOND), [RandomDatabase(100), RandomDatabase(101)]
    for one, database in zip((server, second), databases, strict=True):
        one.sql(database.creation())
    backup = server.back_up(tmp_path)
    for one, database in zip((server, second), databases, strict=True):
        one.sql(database.changes())
    found = server.contents(), second.contents()
    with_dump(backup, _SECOND, (END, b"\nDO SLEEP(5); not SQL;" + END + b"\n"))
    told = server.sim("restore", str(backup), "--no-copy", code=3).stderr
    assert "Every database was rolled back" in told
    assert "not SQL" in told
    assert (server.contents(), second.contents()) == found


def test_a_server_that_dies_during_a_restore_gets_back_what_it_had(server: Server, tmp_path: Path) -> None:
    server.sql(RandomDatabase(102).creation())
    backup = server.back_up(tmp_path, "orders")
    with_dump(backup, _NAME, (END, b"\nDO SLEEP(600);" + END + b"\n"))
    server.sql("CREATE TABLE a.newer (id INT); INSERT INTO a.newer VALUES (1)")
    found = server.contents()
    with subprocess.Popen(server.command("restore", str(backup), "--no-copy")) as restoring:
        wait_for_sleep(server)
        server.stack.engine.kill(_NAME)
        assert restoring.wait(180) == 3
    assert server.contents() == found


def test_a_second_during_an_earlier_restore_has_the_data_from_before_that(server: Server, tmp_path: Path) -> None:
    """That restore is interrupted with Ctrl-C. The binary log has all its steps."""
    first, stuck = server.back_up(tmp_path, "orders"), server.back_up(tmp_path, "orders")
    with_dump(stuck, _NAME, (END, b"\nDO SLEEP(8);" + END + b"\n"))
    server.sql(RandomDatabase(103).creation())
    found = server.contents()
    with subprocess.Popen(server.command("restore", str(stuck))) as restoring:
        wait_for_sleep(server)
        during = next_second()
        restoring.send_signal(signal.SIGINT)
        assert restoring.wait(180) == 130
    assert server.contents() == found
    for at in (during, "latest"):
        server.sim("restore", str(first), "--at", at)
        assert server.contents() == found


def test_a_killed_restore_leaves_the_old_data_or_the_whole_backup(server: Server, tmp_path: Path) -> None:
    """``kill -9`` at seeded moments. Nothing is typed afterwards: the watchdog ends the restore."""
    second, database, rng = Server(server.stack, _SECOND), RandomDatabase(104), Random(31)
    server.sql(f"{database.creation()}; USE a; {_BULK.format(rows=500)}")
    second.sql("CREATE DATABASE a; CREATE TABLE a.t (id INT PRIMARY KEY)")
    saved, backup = (server.contents(), second.contents()), server.back_up(tmp_path)

    def begun() -> subprocess.Popen[bytes]:
        restoring = subprocess.Popen(server.command("restore", str(backup), "--no-copy"))
        assert poll(lambda: active_faults.load(server.stack.id), SystemClock(), deadline_s=120, poll_s=0.02)
        return restoring

    with begun() as whole:
        began_s = time.monotonic()
        assert whole.wait(300) == 0
    takes_s, undone = time.monotonic() - began_s, 0
    for kill in range(_KILLS):
        server.sql(f"INSERT INTO a.bulk VALUES ({1000 + kill}, 'newer than the backup')")
        second.sql(f"INSERT INTO a.t VALUES ({kill})")
        found, after_s = (server.contents(), second.contents()), takes_s * (kill + rng.random()) / _KILLS
        with begun() as restoring:
            time.sleep(after_s)
            restoring.kill()
        assert poll(
            lambda: not active_faults.load(server.stack.id) and not state.owner_alive(server.stack.id),
            SystemClock(),
            deadline_s=180,
        )
        left = (server.contents(), second.contents())
        assert left in (found, saved), f"killed after {after_s:.2f} of {takes_s:.2f} s"
        undone += left == found
        print(f"killed after {after_s:.2f} of {takes_s:.2f} s: {'as it was' if left == found else 'restored'}")
    assert undone


def test_a_clone_from_a_snapshot_never_gets_the_logs_of_the_original(server: Server, tmp_path: Path) -> None:
    server.sim("snapshot", "save", str(tmp_path / "file"))
    with removed_afterwards(_CLONE):
        subprocess.run(
            [*SIM, "snapshot", "restore", str(tmp_path / "file"), "--stack", _CLONE], check=True, timeout=600
        )
        clone = Server(open_stack(server.stack.engine.client, _CLONE), _NAME)
        assert len({one.stack.servers.dump_client(_NAME).identity() for one in (server, clone)}) == 2
        backups = []
        for number, one in enumerate((server, clone)):
            backups.append(one.back_up(tmp_path / "backups", "orders"))
            one.sql(f"CREATE TABLE a.own_{number} (id INT)")
            one.back_up(tmp_path / "backups", "orders", "--logs")
        found = clone.contents()
        clone.sim("restore", str(backups[1]), "--at", "latest", "--no-copy")
        assert clone.contents() == found
