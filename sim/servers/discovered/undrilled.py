"""Well-known servers of which sim knows only the data directory. It finds a missing volume, and writes nothing."""

from __future__ import annotations

import re
from collections.abc import Callable

from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.managed import INIT_SCRIPTS
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import DataDirectory, Durability, ServerPod, Store, directory_of

_Given = Callable[[Container], Value | None]


def guessed_directory(
    usual: str, bitnami: str, given: _Given = lambda _: None, *, is_volume: bool = False
) -> Callable[[Container], DataDirectory]:
    def directory(container: Container) -> DataDirectory:
        # Their configuration files have formats of their own, and may name another directory.
        is_guess = any(_may_be_configuration(path, file) for path, file in container.files.items())
        default = DataDirectory(usual, usual if is_volume else "", is_guess=is_guess)
        return directory_of(container, given(container), default, (bitnami,))

    return directory


def _may_be_configuration(path: str, file: Value) -> bool:
    """False for an init script, a certificate, a key and a password, none of which can move the data directory."""
    if path.startswith(f"{INIT_SCRIPTS}/") or path.endswith((".js", ".sql", ".cql", ".pem", ".crt", ".key")):
        return False
    return file.text is None or not re.fullmatch(r"[^\s/=:]*=*", file.text.strip())


def _search_durability(container: Container, _pod: ServerPod) -> Durability:
    """A node that only coordinates keeps nothing."""
    roles = container.variables.get("node.roles")
    return Durability(is_cache=roles is not None and not any(each in text_of(roles) for each in ("data", "master")))


def _nats_durability(container: Container, _pod: ServerPod) -> Durability:
    """Only JetStream stores messages."""
    settings = " ".join((container.command_line, *map(text_of, container.files.values())))
    return Durability(is_cache="jetstream" not in settings and not {"-js", "--js"} & set(settings.split()))


def _nats_directory(container: Container) -> DataDirectory:
    given = text_of(container.option("store_dir") or container.option("sd"))
    return DataDirectory(given or "/data", is_guess=not given)


UNDRILLED = (
    *(
        Store(
            name=name,
            title=title,
            images=(name,),
            port=9200,
            other_ports=(9300, 9600),
            programs=rf"bin/{name}\b",
            operators=operators,
            data_directory=guessed_directory(
                f"/usr/share/{name}/data", f"/bitnami/{name}/data", lambda container: container.variable("path.data")
            ),
            durability=_search_durability,
            starts_as_root=False,
        )
        for name, title, operators in (
            (
                "elasticsearch",
                "Elasticsearch",
                (Operator("elasticsearch.k8s.elastic.co", "Elasticsearch", "nodeSets.count"),),
            ),
            ("opensearch", "OpenSearch", ()),
        )
    ),
    Store(
        name="cassandra",
        title="Cassandra",
        images=("cassandra",),
        port=9042,
        other_ports=(7000, 7001, 7199, 9160),
        programs=r"cassandra -f",
        tools=("cqlsh", "nodetool"),
        data_directory=guessed_directory("/var/lib/cassandra", "/bitnami/cassandra/data", is_volume=True),
    ),
    Store(
        name="clickhouse",
        title="ClickHouse",
        images=("clickhouse-server", "clickhouse"),
        port=8123,
        other_ports=(9000, 9004, 9005, 9009),
        programs=r"clickhouse.server",
        tools=("clickhouse-client",),
        data_directory=guessed_directory("/var/lib/clickhouse", "/bitnami/clickhouse/data", is_volume=True),
    ),
    Store(
        name="nats",
        title="NATS",
        images=("nats",),
        port=4222,
        other_ports=(6222, 7422, 8222),
        programs=r"nats-server",
        data_directory=_nats_directory,
        durability=_nats_durability,
    ),
)
