"""MariaDB in anybody's manifests. It has MySQL's protocol and settings, and variables and images of its own."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from sim.servers.discovered.container import Container, parse_image
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import DataDirectory, ImageRecipe, Listener, directory_of, listener_at
from sim.servers.discovered.tuning import SettingValues
from sim.servers.mariadb import capacity
from sim.servers.mysql import store as mysql
from sim.servers.mysql.discovered import tuning
from sim.servers.mysql.discovered.inspection import INSPECTION
from sim.servers.mysql.discovered.managed import MANAGED
from sim.servers.mysql.startup import DATA_PATH
from sim.topology.resolved_image import ResolvedImage

_OF_MYSQL = Path(mysql.__file__).with_name("official")
_WITHOUT_MYSQL_NAMES_SINCE = 11


def _listener(container: Container) -> Listener | None:
    return mysql.STORE.listener(container) or listener_at(container.variable("MARIADB_PORT_NUMBER"))


def _data_directory(container: Container) -> DataDirectory:
    given = container.configured("datadir") or container.variable("MARIADB_DATA_DIR")
    return directory_of(container, given, DataDirectory(DATA_PATH, DATA_PATH), ("/bitnami/mariadb/data",))


def _configured(container: Container) -> SettingValues:
    """Unlike MySQL it has no binary log by default, and does not sync one."""
    return {"sync_binlog": "0", **tuning.configured(container, logs_by_default=False)}


def _layout_arguments(build: ResolvedImage, reference: str) -> Mapping[str, str]:
    """The build that stands in for another program's image, such as MySQL's, keeps that program's names."""
    image = parse_image(reference)
    major = int(image.line.partition(".")[0] or _WITHOUT_MYSQL_NAMES_SINCE)
    lacks_names = image.name == "mariadb" and major >= _WITHOUT_MYSQL_NAMES_SINCE and not reference.startswith("sim/")
    return {**mysql.layout_arguments(build, reference), "MYSQL_NAMES": "no" if lacks_names else "yes"}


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
    inspection=replace(INSPECTION, programs=("mariadbd", *INSPECTION.programs), is_server=lambda _: True),
    kept_log=capacity.kept_log,
    tuning=replace(tuning.TUNING, configured=_configured),
    image=ImageRecipe(
        "mariadb",
        "mariadb",
        ("mariadb",),
        Path(__file__).with_name("official"),
        _layout_arguments,
        borrowed=tuple(_OF_MYSQL / name for name in ("docker-entrypoint.sh", "initialise.sh", "my.cnf")),
    ),
    managed=replace(MANAGED, names="MARIA(?:DB)?", image="mariadb:{version}", version="11.4"),
)
