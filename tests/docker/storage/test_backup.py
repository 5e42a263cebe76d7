"""``sim backup`` and ``sim restore`` on real databases, and the scenarios that prove what production promises."""

from __future__ import annotations

import json
import math
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from sim.documented.containers.stack import open_stack
from sim.engine.connection import connect
from sim.history import Outcome
from tests.docker.kept import kept_stack

STACK = "backup-test"
_DATABASE = "orders-service-mysql"
_SECOND = "deliveries-service-mysql"
_SCENARIOS = ("recovery/dropped-table", "recovery/bad-migration", "recovery/lost-volume")


def _sim(*arguments: str, stdin: str = "", code: int = 0) -> str:
    """Standard output, or standard error of a command that is to fail."""
    done = subprocess.run(
        [sys.executable, "-m", "sim", *arguments],
        input=stdin,
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )
    assert done.returncode == code, done.stderr
    return done.stderr if code else done.stdout


def _sql(statements: str, *options: str) -> list[str]:
    """As the service's own user, unless ``--administrator`` is given."""
    return _sim("shell", "--stack", STACK, *options, _DATABASE, "--skip-column-names", stdin=statements).splitlines()


def _next_second() -> str:
    """Wait until a new second begins, and return it as ``--at`` takes it."""
    second_s = math.ceil(time.time())
    time.sleep(max(0.0, second_s - time.time()))
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second_s))


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Two databases with binary logs, and the object store."""
    with kept_stack(
        tmp_path_factory.mktemp("state"), STACK, "--env", "production", "--only", f"{_DATABASE},{_SECOND},minio"
    ):
        yield STACK


def test_the_promises_of_recovery_hold_on_real_servers(stack: str, tmp_path: Path) -> None:
    """Nothing acknowledged is lost; what the controls write is."""
    _sim("run", *_SCENARIOS, "--stack", stack, "--seed", "1", "--report", str(tmp_path))
    record: dict[str, Any] = json.loads((tmp_path / "latest" / "record.json").read_text())
    found = {one["name"]: (one["verdict"], one["reason"]) for one in record["scenarios"]}
    assert {name: verdict for name, (verdict, _) in found.items()} == dict.fromkeys(_SCENARIOS, "PASS"), found


def test_a_dropped_table_comes_back_as_of_the_second_before(stack: str) -> None:
    """With bytes of all kinds, its view and its trigger; the service's password is still its own."""
    _sql(
        "CREATE TABLE goods (id INT PRIMARY KEY, picture BLOB, seen INT DEFAULT 0);"
        "CREATE VIEW names AS SELECT id FROM goods;"
    )
    # With a binary log, MySQL lets only an administrator make triggers.
    _sql("CREATE TRIGGER seen BEFORE INSERT ON goods FOR EACH ROW SET NEW.seen = 7;", "--administrator")
    _sql("INSERT INTO goods (id, picture) VALUES (1, X'000D0A1A275C');")
    made = json.loads(_sim("backup", "--stack", stack, "--json"))["id"]
    _sql("INSERT INTO goods (id, picture) VALUES (2, X'FF00');")
    at = _next_second()
    _sql("DELETE FROM goods; DROP TABLE goods;")

    told = _sim("restore", made, "orders", "--stack", stack, "--at", at)
    assert "1 restored as of" in told
    _sql("INSERT INTO goods (id) VALUES (3);")
    assert _sql("SELECT id, HEX(picture), seen FROM goods; SELECT COUNT(*) FROM names;") == [
        "1\t000D0A1A275C\t7",
        "2\tFF00\t7",
        "3\tNULL\t7",
        "3",
    ]
    assert made in _sim("backup", "--stack", stack, "--list")


def test_another_stack_gets_exactly_the_rows_acknowledged_before_the_second(stack: str, tmp_path: Path) -> None:
    """Some are in the dump, some in the binary log alone. None is lost, none unexpected."""
    with closing(open_stack(connect(), stack).servers.sql(_DATABASE).ledger_store("orders_db", "ledger")) as ledger:

        def write(prefix: str) -> list[str]:
            entries = [f"{prefix}-{number}" for number in range(100)]
            assert {ledger.write(entry).outcome for entry in entries} == {Outcome.OK}
            return entries

        acknowledged = write("dumped")
        made = json.loads(_sim("backup", "orders", "--stack", stack, "--to", str(tmp_path), "--json"))["id"]
        acknowledged += write("logged")
        at = _next_second()
        write("late")
    _sim("backup", "orders", "--logs", "--stack", stack, "--to", str(tmp_path))

    state = Path(os.environ["XDG_STATE_HOME"])  # with the key of the backup
    with kept_stack(state, f"{STACK}-other", "--env", "production", "--only", _DATABASE) as other:
        _sim("restore", str(tmp_path / made), "--into", other.id, "--at", at)
        with closing(other.servers.sql(_DATABASE).ledger_store("orders_db", "ledger")) as restored:
            assert restored.inventory() == dict.fromkeys(acknowledged, True)


def test_a_damaged_backup_in_a_folder_is_refused_before_anything_changes(stack: str, tmp_path: Path) -> None:
    _sql("CREATE TABLE IF NOT EXISTS kept (id INT); INSERT INTO kept VALUES (1);")
    made = json.loads(_sim("backup", "orders", "--stack", stack, "--to", str(tmp_path), "--json"))["id"]
    dump = tmp_path / made / _DATABASE / "dump" / "00000"
    dump.write_bytes(dump.read_bytes()[:-1])
    _sql("INSERT INTO kept VALUES (2);")
    told = _sim("restore", str(tmp_path / made), "--stack", stack, code=2)
    assert f"{_DATABASE}/dump/00000" in told
    assert _sql("SELECT COUNT(*) FROM kept;") == ["2"]
