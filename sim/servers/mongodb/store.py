"""MongoDB in anybody's manifests."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from sim.servers.discovered.container import Container, Value, parse_image, text_of
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import (
    ONLY_TLS,
    DataDirectory,
    Durability,
    ImageRecipe,
    Ledger,
    Listener,
    ServerPod,
    Store,
)
from sim.servers.discovered.tuning import SettingValues
from sim.servers.discovered.undrilled import guessed_directory
from sim.servers.mongodb import capacity
from sim.servers.mongodb.clustering import CLUSTERING
from sim.servers.mongodb.configuration import has_flag, is_arbiter, port_of, setting, sharding_role
from sim.servers.mongodb.inspection import INSPECTION
from sim.servers.mongodb.managed import MANAGED
from sim.servers.mongodb.tuning import ARBITER, NO_MEMBER, ROLE, TUNING, options_in
from sim.servers.scratch import SCRATCH
from sim.support.npm import NpmPackages
from sim.topology.resolved_image import ResolvedImage

_LAYOUT = Path(__file__).with_name("official")
_IN_SHARDS = {
    "configsvr": "it is a config server, which keeps none of the applications' documents",
    "shardsvr": "it is a shard, which takes writes only through a mongos",
}
_BY_ROLE = {
    ARBITER: "it is an arbiter, which keeps no data",
    NO_MEMBER: "it has no primary, because nothing has initiated its replica set with rs.initiate",
}
_JOURNAL_DELAY_S = 0.5
"""Unless a client waits for it, the journal is written every 100 ms, and later on a busy machine."""


def _listener(container: Container) -> Listener | None:
    tls = setting(container, "tlsMode", "net.tls.mode") or setting(container, "sslMode", "net.ssl.mode")
    obstacle = ONLY_TLS if text_of(tls).startswith("require") else _IN_SHARDS.get(sharding_role(container), "")
    is_given = obstacle or text_of(setting(container, "port", "net.port", "MONGODB_PORT_NUMBER"))
    return Listener(port_of(container), obstacle) if is_given else None


def _credentials(container: Container) -> Credentials:
    password = container.variable("MONGO_INITDB_ROOT_PASSWORD", "MONGODB_INITDB_ROOT_PASSWORD", "MONGODB_ROOT_PASSWORD")
    user = container.variable("MONGO_INITDB_ROOT_USERNAME", "MONGODB_INITDB_ROOT_USERNAME", "MONGODB_ROOT_USER")
    if password is not None:  # its other accounts come from scripts, and are not known
        return Credentials(user=Value(None), root_user=user or Value("root"), root_password=password)
    if container.is_bitnami and (password := container.variable("MONGODB_PASSWORD")):
        return Credentials(container.variable("MONGODB_USERNAME"), password, container.variable("MONGODB_DATABASE"))
    may_ask = has_flag(container, "(?:auth|keyFile)") or container.files or container.has_unread_settings
    is_open = container.variable("ALLOW_EMPTY_PASSWORD") if container.is_bitnami else not may_ask
    return Credentials(user=Value(None), asks_no_password=bool(is_open) and not container.has_unread_variables)


def _login_database(url: str) -> str:
    path = re.match(r"[^/?]*/([^?\s]*)", url.partition("://")[2].rpartition("@")[2])
    return options_in(url).get("authsource") or (path[1] if path else "")


def _data_directory(container: Container) -> DataDirectory:
    usual = "/data/configdb" if sharding_role(container) == "configsvr" else "/data/db"
    given = setting(container, "dbpath", "storage.dbPath")
    return guessed_directory(usual, "/bitnami/mongodb/data", lambda _: given, is_volume=True)(container)


def _reported_durability(settings: SettingValues, _pod: ServerPod) -> Durability | None:
    return Durability(is_cache=True) if settings.get(ROLE) == ARBITER else None


def _arguments(_build: ResolvedImage, reference: str) -> Mapping[str, str]:
    return {"NAMED_MAJOR": parse_image(reference).line.partition(".")[0] or "0"}


STORE = Store(
    name="mongodb",
    title="MongoDB",
    images=("mongo", "mongodb", "mongodb-community-server", "percona-server-mongodb"),
    port=27017,
    schemes={"mongodb": 27017},
    port_suffices=True,
    programs=r"mongod\b",
    tools=("mongo", "mongos", "mongosh", "mongodump", "mongorestore"),
    operators=(
        Operator("mongodbcommunity.mongodb.com", "MongoDBCommunity", "members"),
        Operator("psmdb.percona.com", "PerconaServerMongoDB", "replsets.size", "replsets.volumeSpec.emptyDir"),
    ),
    is_companion=lambda container: is_arbiter(container) or sharding_role(container) == "mongos",
    listener=_listener,
    data_directory=_data_directory,
    reported_durability=_reported_durability,
    reported_obstacle=lambda settings: _BY_ROLE.get(settings.get(ROLE, ""), ""),
    inspection=INSPECTION,
    connection_limit=capacity.connection_limit,
    kept_log=capacity.kept_log,
    credentials=_credentials,
    login_database=_login_database,
    keeps_accounts=True,
    tuning=TUNING,
    is_database=True,
    managed=MANAGED,
    clustering=CLUSTERING,
    ledger=Ledger(__package__, "documents", "inserts", f"collections {SCRATCH}_*", _JOURNAL_DELAY_S),
    image=ImageRecipe("mongodb", "mongodb", ("mongo",), _LAYOUT, _arguments, borrowed=NpmPackages(_LAYOUT)),
)
