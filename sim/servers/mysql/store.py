"""MySQL in anybody's manifests."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from sim.servers.discovered.container import Container, Value, parse_image, text_of
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import (
    DataDirectory,
    Durability,
    ImageRecipe,
    Ledger,
    Listener,
    ServerPod,
    Setting,
    Store,
    TopologySection,
    directory_of,
    listener_at,
)
from sim.servers.discovered.tuning import SettingValues
from sim.servers.mysql.discovered import capacity
from sim.servers.mysql.discovered.clustering import CLUSTERING
from sim.servers.mysql.discovered.corrections import CORRECTIONS
from sim.servers.mysql.discovered.inspection import INSPECTION
from sim.servers.mysql.discovered.managed import MANAGED
from sim.servers.mysql.discovered.tuning import FLUSH, TUNING
from sim.servers.mysql.startup import AUTHENTICATION_FLAG, DATA_PATH, documented_flags
from sim.servers.scratch import SCRATCH
from sim.topology.resolved_image import ResolvedImage


def credentials(container: Container, prefixes: tuple[str, ...] = ("MYSQL", "MARIADB")) -> Credentials:
    """Each variable is read under the first of ``prefixes`` that has it."""

    def variable(*names: str, default: str | None = None) -> Value | None:
        return container.variable(*(f"{prefix}_{name}" for prefix in prefixes for name in names), default=default)

    empty = variable("ALLOW_EMPTY_PASSWORD", "ALLOW_EMPTY_ROOT_PASSWORD") or container.variable("ALLOW_EMPTY_PASSWORD")
    return Credentials(
        variable("USER"),
        variable("PASSWORD"),
        variable("DATABASE"),
        # A replica gets its accounts from its primary.
        variable("ROOT_PASSWORD") or variable("MASTER_ROOT_PASSWORD", default="" if empty else None),
        (variable("ROOT_USER") if container.is_bitnami else None) or Value("root"),
        root_from_anywhere=text_of(variable("ROOT_HOST", default="%")) == "%",
    )


def _listener(container: Container) -> Listener | None:
    return listener_at(container.configured("port") or container.variable("MYSQL_TCP_PORT", "MYSQL_PORT_NUMBER"))


def _data_directory(container: Container) -> DataDirectory:
    image = parse_image(container.image)
    # Later versions ignore lost+found.
    strict = image.name == "mysql" and image.line in {"5", "5.7"} and not container.configured("ignore-db-dir")
    usual = DataDirectory(DATA_PATH, DATA_PATH, must_be_empty=strict)
    given = container.configured("datadir") or container.variable("MYSQL_DATA_DIR")
    return directory_of(container, given, usual, ("/bitnami/mysql/data",))


def _durability(settings: SettingValues, _pod: ServerPod) -> Durability:
    if settings.get(FLUSH) != "0":
        return Durability()
    why = "with innodb_flush_log_at_trx_commit=0 a commit is acknowledged before it is written"
    return Durability(lost_in_crash=Setting(why, "Set innodb_flush_log_at_trx_commit to 1."))


def ignored_flag(build: ResolvedImage, reference: str) -> str:
    """A flag that the version in ``reference`` knows and the one that runs in its place does not; else empty."""
    _, unknown = documented_flags(build, (AUTHENTICATION_FLAG,))
    named = tuple(map(int, re.findall(r"\d+", parse_image(reference).line)))
    knew_it = reference.startswith("sim/") or (len(named) > 1 and named < (8, 4)) or named == (5,)
    return "".join(unknown) if knew_it else ""


def layout_arguments(build: ResolvedImage, reference: str) -> Mapping[str, str]:
    return {"IGNORED_FLAG": ignored_flag(build, reference)}


STORE = Store(
    name="mysql",
    title="MySQL",
    section=TopologySection.DATABASE,
    images=("mysql", "mysql-server", "percona", "percona-server"),
    port=3306,
    schemes={"mysql": 3306},
    port_suffices=True,
    other_ports=(33060, 33061, 4444, 4567, 4568),
    marks=("MYSQL_ROOT_PASSWORD", "MYSQL_RANDOM_ROOT_PASSWORD", "MYSQL_ALLOW_EMPTY_PASSWORD"),
    programs=r"mysqld(?!ump)",
    tools=("mysql", "mysqldump", "mysqladmin"),
    operators=(
        Operator("mysql.oracle.com", "InnoDBCluster", "instances"),
        Operator("pxc.percona.com", "PerconaXtraDBCluster", "pxc.size", ephemeral="pxc.volumeSpec.emptyDir"),
    ),
    listener=_listener,
    credentials=credentials,
    built_in_databases=("mysql",),
    data_directory=_data_directory,
    durability=lambda container, pod: _durability(TUNING.configured(container), pod),
    reported_durability=_durability,
    inspection=INSPECTION,
    connection_limit=capacity.connection_limit,
    kept_log=capacity.kept_log,
    keeps_accounts=True,
    tuning=TUNING,
    starts_slowly=True,
    is_database=True,
    clustering=CLUSTERING,
    corrections=CORRECTIONS,
    ledger=Ledger(__package__, "rows", "commits", f"tables {SCRATCH}_*"),
    image=ImageRecipe("mysql", "mysql", ("mysql",), Path(__file__).with_name("official"), layout_arguments),
    managed=MANAGED,
)
