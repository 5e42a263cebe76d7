"""MariaDB in anybody's manifests. It has MySQL's protocol and settings, and variables and images of its own."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from sim.servers.container import Container
from sim.servers.mariadb import capacity
from sim.servers.mysql import store as mysql
from sim.servers.mysql import tuning
from sim.servers.mysql.managed import MANAGED
from sim.servers.mysql.plan import DATA_PATH
from sim.servers.store import DataDirectory, ImageRecipe, Listener, Operator, directory_of, listener_at
from sim.servers.tuning import SettingValues

_OF_MYSQL = Path(mysql.__file__).with_name("official")


def _listener(container: Container) -> Listener | None:
    return mysql.STORE.listener(container) or listener_at(container.variable("MARIADB_PORT_NUMBER"))


def _data_directory(container: Container) -> DataDirectory:
    given = container.configured("datadir") or container.variable("MARIADB_DATA_DIR")
    return directory_of(container, given, DataDirectory(DATA_PATH, DATA_PATH), ("/bitnami/mariadb/data",))


def _configured(container: Container) -> SettingValues:
    """Unlike MySQL it has no binary log by default, and does not sync one."""
    return {"sync_binlog": "0", **tuning.configured(container, logs_by_default=False)}


STORE = replace(
    mysql.STORE,
    name="mariadb",
    title="MariaDB",
    compatible_with=mysql.STORE.name,
    images=("mariadb", "mariadb-galera"),
    marks=("MARIADB_ROOT_PASSWORD", "MARIADB_RANDOM_ROOT_PASSWORD", "MARIADB_ALLOW_EMPTY_ROOT_PASSWORD"),
    programs=rf"mariadbd|{mysql.STORE.programs}",
    tools=(*mysql.STORE.tools, "mariadb", "mariadb-dump", "mariadb-admin", "mariadb-backup"),
    operators=(Operator("k8s.mariadb.com", "MariaDB", ephemeral="storage.ephemeral"),),
    listener=_listener,
    credentials=lambda container: mysql.credentials(container, ("MARIADB", "MYSQL")),
    data_directory=_data_directory,
    kept_log=capacity.kept_log,
    tuning=replace(tuning.TUNING, configured=_configured),
    image=ImageRecipe(
        "mariadb",
        "mariadb",
        ("mariadb",),
        Path(__file__).with_name("official"),
        mysql.layout_arguments,
        borrowed=tuple(_OF_MYSQL / name for name in ("docker-entrypoint.sh", "initialise.sh", "my.cnf")),
    ),
    managed=replace(MANAGED, names="MARIA(?:DB)?", image="mariadb:{version}", version="11.4"),
)
