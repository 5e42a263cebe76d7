"""``sim restore`` of one large table, beside ``mysql < dump.sql`` of the same rows on the same server."""

from __future__ import annotations

import tempfile
from pathlib import Path

import docker

from sim.backup.backing_up import back_up
from sim.backup.catalogue import read_catalogue
from sim.backup.keys import new_key
from sim.backup.places import FolderPlace
from sim.backup.restoring import restore, verify
from sim.clock import SystemClock
from sim.runtime.stack import open_stack
from tests.bench.measuring import STACK, Figure, keep, sim, timed

SERVER = "orders-service-mysql"
_ROWS = 300_000
_FILL = f"""
CREATE TABLE orders_db.big (id INT PRIMARY KEY AUTO_INCREMENT, a CHAR(40), b CHAR(40), c INT, pad VARCHAR(400),
  KEY a (a), KEY b (b), KEY c (c, a));
SET SESSION cte_max_recursion_depth = {_ROWS};
INSERT INTO orders_db.big (a, b, c, pad)
  SELECT LEFT(SHA2(n, 256), 40), LEFT(SHA2(n + 0.5, 256), 40), n * 7919 % 100003, REPEAT(LEFT(SHA2(n, 256), 40), 8)
  FROM (WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < {_ROWS}) SELECT n FROM s) AS numbers;
"""  # noqa: S608 - a constant
_DUMP = (
    "mysqldump -uroot --single-transaction --set-gtid-purged=OFF --add-drop-database --databases orders_db"
    " > /tmp/dump.sql"
)


def measure(client: docker.DockerClient, pairs: int, reports: Path) -> None:
    """``pairs`` times each way, in turns. Reading and checking the backup first is part of ``sim restore``."""
    sim("up", "--stack", STACK, "--env", "production", "--only", SERVER, "--limits", "none")
    measured: list[dict[str, float]] = []
    try:
        stack = open_stack(client, STACK)
        database = stack.servers.dump_client(SERVER)
        environment = {"MYSQL_PWD": stack.secrets[stack.plan.server(SERVER).facts["root_password_secret"]]}

        def inside(script: str) -> None:
            code, output = stack.engine.execute(SERVER, ("sh", "-c", script), environment | {"FILL": _FILL})
            if code != 0:
                raise RuntimeError(output[-500:])

        inside('printf %s "$FILL" | mysql -uroot')
        inside(_DUMP)
        with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
            place, key = FolderPlace(Path(folder)), new_key()
            backup = back_up([database], place, key, SystemClock(), stack=STACK)

            def restored() -> None:
                # Without logs, as the dump by hand.
                recoveries = [read_catalogue(place, key).recovery(one, None) for one in backup.servers]
                verify(recoveries, {SERVER: database}, place, key)
                restore(recoveries, {SERVER: database}, place, key)

            for _ in range(pairs):
                by_hand, by_sim = timed(lambda: inside("mysql -uroot < /tmp/dump.sql")), timed(restored)
                measured.append({"by_hand_s": by_hand.wall_s, "by_sim_s": by_sim.wall_s})
                print(measured[-1], flush=True)
    finally:
        sim("down", "--stack", STACK)
    ratios = [one["by_sim_s"] / one["by_hand_s"] for one in measured]
    keep("Restore", [Figure("sim restore ÷ mysql < dump.sql", "≤", 0.5, ratios)], {"pairs": measured}, reports)
