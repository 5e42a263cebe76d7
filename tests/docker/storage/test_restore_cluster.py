"""A restore of the InnoDB cluster is all or nothing too, and every member ends with the same data."""

from __future__ import annotations

import subprocess
from pathlib import Path

from sim.clock import SystemClock
from sim.stacks.saved import active_faults
from sim.support.waiting import poll
from tests.docker.kept import kept_stack
from tests.docker.storage.databases import END, Server, next_second, wait_for_sleep, with_dump

_DEADLINE_S = 180.0
# A group accepts no table without a primary key.
_SCHEMA = """CREATE DATABASE a; USE a;
SET SESSION foreign_key_checks = ON /*!80400 , restrict_fk_on_non_standard_key = OFF */;
CREATE TABLE product (id INT PRIMARY KEY, sku INT, price FLOAT, KEY (sku));
CREATE TABLE line (id INT PRIMARY KEY AUTO_INCREMENT, sku INT, FOREIGN KEY (sku) REFERENCES product (sku));
CREATE TRIGGER copied AFTER INSERT ON product FOR EACH ROW INSERT INTO line (sku) VALUES (NEW.sku);
CREATE VIEW prices AS SELECT price FROM product;
INSERT INTO product VALUES (1, 1, 48.858372)"""


def test_the_cluster_keeps_its_data_when_a_restore_is_killed_and_then_takes_one(tmp_path: Path) -> None:
    with kept_stack(tmp_path / "state", "restore-cluster-test", "--only", "mysql-cluster") as stack:
        cluster = stack.servers.client("mysql-cluster-router")
        primary, members = Server(stack, cluster.primary()), [Server(stack, name) for name in cluster.members]
        primary.sql(_SCHEMA)
        stuck = primary.back_up(tmp_path / "stuck")
        with_dump(stuck, "mysql-cluster", (END, b"\nDO SLEEP(600);" + END + b"\n"))
        backup = primary.back_up(tmp_path / "backups")
        primary.sql("INSERT INTO a.product VALUES (2, 2, 1234567)")
        found, at = primary.contents(), next_second()

        with subprocess.Popen(primary.command("restore", str(stuck), "--no-copy")) as restoring:
            wait_for_sleep(primary)
            restoring.kill()
        assert poll(lambda: not active_faults.load(stack.id), SystemClock(), deadline_s=_DEADLINE_S)
        assert [member.contents() for member in members] == [found] * len(members)

        primary.sql("DELETE FROM a.line; DROP VIEW a.prices")
        primary.sim("restore", str(backup), "--at", at)
        assert [member.contents() for member in members] == [found] * len(members)
        assert poll(cluster.is_complete, SystemClock(), deadline_s=_DEADLINE_S)
