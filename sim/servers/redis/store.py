"""Redis in anybody's manifests: alone, or as a primary with replicas that Sentinel watches."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

from sim.servers.discovered.container import Container, parse_image, text_of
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
    Setting,
    Store,
    TopologySection,
    directory_of,
    listener_at,
)
from sim.servers.discovered.tuning import with_all_flags
from sim.servers.redis.discovered import capacity
from sim.servers.redis.discovered.clustering import CLUSTERING, PORT, SENTINEL_PORT, is_sentinel
from sim.servers.redis.discovered.corrections import CORRECTIONS
from sim.servers.redis.discovered.directives import APPEND_ONLY_FIX, directives_of, is_official
from sim.servers.redis.discovered.inspection import INSPECTION, reported_durability
from sim.servers.redis.discovered.managed import MANAGED
from sim.servers.redis.discovered.tuning import TUNING
from sim.servers.scratch import SCRATCH

DATA_PATH = "/data"
EVERYSEC_LOSS_S = 2.0
"""How much a Redis with ``appendfsync everysec`` may lose when it is killed.

It syncs once a second, but while one sync is in progress it delays further writes for up to two seconds
(``flushAppendOnlyFile`` in its ``src/aof.c``).
"""
_MAY_SET_A_PASSWORD = re.compile(r"^[^#\n]*(?:requirepass|aclfile)|(?:^\s*|--)(?:user|include)\s", re.MULTILINE)
_OF_A_SENTINEL = re.compile(r"^[ \t]*sentinel[ \t]+monitor\b", re.MULTILINE)


def _as_the_server_reads(container: Container) -> Container:
    """With the flags in its variables, and without a Sentinel's file that is mounted beside its own."""
    files = {
        path: file
        for path, file in container.files.items()
        if not (path.endswith(".conf") and _OF_A_SENTINEL.search(text_of(file)))
    }
    return replace(with_all_flags(container), files=files)


def _listener(container: Container) -> Listener | None:
    container = _as_the_server_reads(container)
    port = container.configured("port") or container.variable("REDIS_PORT_NUMBER")
    tls_port = container.configured("tls-port") or container.variable("REDIS_TLS_PORT_NUMBER", "REDIS_TLS_PORT")
    if text_of(port) == "0" or text_of(container.variable("REDIS_TLS_ENABLED")) in {"yes", "true"}:
        return listener_at(tls_port, ONLY_TLS) or Listener(PORT, ONLY_TLS)
    return listener_at(port)


def _settings(container: Container) -> str:
    return "\n".join((container.command_line, *map(text_of, container.files.values())))


def _credentials(container: Container) -> Credentials:
    # The official images ignore REDIS_PASSWORD; images that start through a script of their own read it.
    direct = any("-server" in text_of(word) or text_of(word).startswith("--") for word in container.words)
    is_valkey = f"/{parse_image(container.image).repository}".endswith("/valkey/valkey")
    ignored = direct or ((is_official(container) or is_valkey) and not container.words)
    container = _as_the_server_reads(container)
    password = (
        container.configured("requirepass")
        or (None if ignored else container.variable("REDIS_PASSWORD", "VALKEY_PASSWORD"))
        # Its probes log in with the password that a script or an init container writes into its configuration.
        or (container.variable("REDISCLI_AUTH", "VALKEYCLI_AUTH") if container.has_unread_settings else None)
        or next((file for file in container.files.values() if file.text is None and file.from_secret), None)
    )
    is_unread = container.has_unread_settings or (container.has_unread_variables and not ignored)
    hidden = is_unread or _MAY_SET_A_PASSWORD.search(_settings(container))
    return Credentials(password=password, asks_no_password=password is None and not hidden)


def _data_directory(container: Container) -> DataDirectory:
    bitnami = ("/bitnami/redis/data", "/bitnami/valkey/data", DATA_PATH)
    given = _as_the_server_reads(container).configured("dir")
    return directory_of(container, given, DataDirectory(DATA_PATH, DATA_PATH), bitnami)


def _durability(container: Container, pod: ServerPod) -> Durability:
    directives = directives_of(container)
    if directives.values.get("appendonly") == "yes":
        return Durability()
    # Other images, such as Bitnami's, have other defaults; a script may write the configuration.
    is_certain = is_official(container) and directives.is_complete and not _may_hide_settings(container)
    saves_nothing = directives.values.get("save") == ""
    lost_with_pod = None
    if saves_nothing:
        lost_with_pod = Setting("Redis has snapshots switched off", APPEND_ONLY_FIX, is_certain)
    elif "save" not in directives.values and not directives.is_complete:
        lost_with_pod = Setting(
            "settings that sim has not read may switch snapshots off", APPEND_ONLY_FIX, is_certain=False
        )
    return Durability(
        is_cache=saves_nothing or not pod.has_volume,
        lost_in_crash=Setting("sim sees no append-only file among Redis' settings", APPEND_ONLY_FIX, is_certain),
        lost_with_pod=lost_with_pod,
    )


def _may_hide_settings(container: Container) -> bool:
    return container.has_unread_settings or "appendonly yes" in _settings(container) or ".sh" in container.command_line


_OPSTREE = "redis.redis.opstreelabs.in"

STORE = Store(
    name="redis",
    title="Redis",
    section=TopologySection.CACHE,
    images=("redis", "redis-stack", "redis-stack-server", "valkey", "keydb"),
    schemes={"redis": PORT},
    port=PORT,
    port_suffices=True,
    other_ports=(16379, SENTINEL_PORT, 8001),
    programs=r"(?:redis|valkey|keydb)-server",
    tools=("redis-cli", "valkey-cli"),
    is_companion=is_sentinel,
    operators=(
        Operator(
            "databases.spotahome.com", "RedisFailover", "redis.replicas", "", "redis.storage.persistentVolumeClaim"
        ),
        *(
            Operator(_OPSTREE, kind, "clusterSize", persistent="storage.volumeClaimTemplate")
            for kind in ("Redis", "RedisReplication", "RedisCluster")
        ),
    ),
    listener=_listener,
    credentials=_credentials,
    data_directory=_data_directory,
    durability=_durability,
    reported_durability=reported_durability,
    inspection=INSPECTION,
    connection_limit=capacity.connection_limit,
    kept_log=capacity.kept_log,
    tuning=TUNING,
    often_a_cache=True,
    clustering=CLUSTERING,
    corrections=CORRECTIONS,
    ledger=Ledger(__package__, "keys", "SET commands", f"the prefix {SCRATCH}:", EVERYSEC_LOSS_S),
    image=ImageRecipe("redis", "redis", ("redis",), Path(__file__).with_name("official")),
    managed=MANAGED,
)
