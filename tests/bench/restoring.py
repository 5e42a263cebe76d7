"""``sim restore`` of one large table, beside ``mysql < dump.sql`` of the same rows on the same server."""

from __future__ import annotations

import tempfile
from pathlib import Path

import docker

from sim.clock import SystemClock
from sim.documented.backup.backing_up import back_up
from sim.documented.backup.catalogue import read_catalogue
from sim.documented.backup.keys import new_key
from sim.documented.backup.places import FolderPlace
from sim.documented.backup.restoring import restore, verify
from sim.documented.containers.stack import open_stack
from tests.bench.measuring import STACK, Figure, keep, sim, timed

SERVER = "orders-service-mysql"
_ROWS = 2_400_000
"""A dump of 1 GB. The size matters: by hand, the time grows faster than the rows."""
_FILL = f"""
CREATE TABLE orders_db.big (id INT PRIMARY KEY AUTO_INCREMENT, a CHAR(40), b CHAR(40), c INT, pad VARCHAR(400));
SET SESSION cte_max_recursion_depth = {_ROWS};
INSERT INTO orders_db.big (a, b, c, pad)
  SELECT LEFT(SHA2(n, 256), 40), LEFT(SHA2(n + 0.5, 256), 40), n * 7919 % 100003, REPEAT(LEFT(SHA2(n, 256), 40), 8)
  FROM (WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < {_ROWS}) SELECT n FROM s) AS numbers;
ALTER TABLE orders_db.big ADD KEY a (a), ADD KEY b (b), ADD KEY c (c, a);
"""  # noqa: S608 - a constant
_DUMP = (
    "mysqldump -uroot --single-transaction --set-gtid-purged=OFF --add-drop-database --databases orders_db"
    " > /tmp/dump.sql"
)


def measure(client: docker.DockerClient, _pairs: int, reports: Path) -> None:
    """Once each way, since by hand it takes ten minutes. Reading and checking the backup is part of ``sim restore``."""
    sim("up", "--stack", STACK, "--env", "production", "--only", SERVER, "--limits", "none")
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

            by_hand, by_sim = timed(lambda: inside("mysql -uroot < /tmp/dump.sql")), timed(restored)
    finally:
        sim("down", "--stack", STACK)
    figure = Figure("sim restore ÷ mysql < dump.sql", "≤", 0.5, [by_sim.wall_s / by_hand.wall_s])
    keep("Restore", [figure], {"by_hand_s": by_hand.wall_s, "by_sim_s": by_sim.wall_s}, reports)
