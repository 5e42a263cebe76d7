"""Signs that a container which is no recognised server keeps data that a new pod would not have."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from posixpath import join, normpath

from sim.manifests.discover.connections.dependencies import probe_text
from sim.manifests.discover.connections.possible_addresses import (
    STORE_WORDS,
    PossibleAddress,
    possible_addresses,
    service_names,
)
from sim.manifests.discover.model import Service, Workload
from sim.manifests.discover.recognition import COMPANIONS
from sim.manifests.discover.settings import Setting, settings_of
from sim.manifests.read.values import entries, mapping
from sim.servers.discovered.container import Container, Mount, parse_image
from sim.servers.stores import STORES
from sim.support.object_id import ObjectId
from sim.support.plain import at

_PRODUCT = re.compile(
    rf"{STORE_WORDS}|[a-z]{{3,}}db|datastore|kvstore|sqlservr|mysqld|mongod|postgis|pgvector|percona|db2|firebird|h2"
    "|tidb|tikv|yugabyte|scylla|crate|rqlited?|libsql|dgraph|memgraph|aerospike|tarantool|riak|hazelcast|ignite"
    "|infinispan|dragonfly|garnet|kvrocks|vault|openbao|consul|redpanda|activemq|artemis|nsqd?|mosquitto|emqx|vernemq"
    "|rocketmq|elasticmq|faktory|eventstore|typesense|manticore|weaviate|milvus|chroma|prometheus|victoria|loki"
    "|tempo|graphite|seaweedfs|garage|azurite|localstack|registry|nexus3?|verdaccio|gitea|forgejo|gitlab|jenkins"
    "|openldap|slapd|pocketbase|vaultwarden|wordpress|nextcloud|ghost|mailhog|mailpit",
    re.IGNORECASE,
)
_WITH_EMBEDDED_DATABASE = frozenset({"grafana", "keycloak", "n8n", "metabase", "sonarqube", "nocodb", "kuma"})
_FORWARDERS = COMPANIONS | {"envoy", "twemproxy", "mcrouter", "socat", "odyssey", "reloader"}
_CLIENTS = frozenset({"consumer", "producer", "worker", "api", "app", "web", "agent", "gateway", "express", "adapter"})
_IN_MANIFESTS = [store for store in STORES.values() if not store.is_only_supplied]
_PORTS = {store.port: store.title for store in _IN_MANIFESTS if store.port != 9000} | {  # PHP-FPM has 9000 too
    1433: "SQL Server",
    1521: "Oracle",
    1883: "MQTT",
    2181: "ZooKeeper",
    2379: "etcd",
    3050: "Firebird",
    4150: "NSQ",
    5433: "PostgreSQL",
    5671: "AMQP",
    5984: "CouchDB",
    6333: "Qdrant",
    6380: "Redis",
    6650: "Pulsar",
    7687: "Neo4j",
    7700: "Meilisearch",
    8086: "InfluxDB",
    8108: "Typesense",
    8200: "Vault",
    8500: "Consul",
    8529: "ArangoDB",
    8983: "Solr",
    11210: "Couchbase",
    11211: "Memcached",
    11300: "Beanstalkd",
    19530: "Milvus",
    26257: "CockroachDB",
    28015: "RethinkDB",
    61616: "ActiveMQ",
}
_SERVERS_VARIABLE = re.compile(
    r"ROOT_PASSWORD$|(?:^|_)SA_PASSWORD$|^MSSQL_PID$|INITDB|^ETCD_(?:NAME|LISTEN|INITIAL)|^ZOO_|^NEO4J_AUTH$"
    r"|^(?:POSTGRES|ORACLE|COUCHDB)_(?:PASSWORD|PWD)$|INFLUXDB_INIT|^KAFKA_(?:NODE|BROKER)_ID$|^APPENDONLY$"
)
_SERVERS_PROBE = re.compile(r"\b(?:pg_isready|mysqladmin|(?:redis|valkey)-cli|mongosh|sqlcmd|etcdctl|rabbitmq[\w-]+)\b")
_PROGRAM = re.compile(r"(?:^(?:\S*sh -\w*c )?|(?:&&|;|\bexec|entrypoint\S*) )(?:exec )?(?:\S*/)?([\w-]+)(?=$| [^=])")
_DATA_PATH = re.compile(
    r"(?:^|_)(?:(?:PG)?DATA|DB|DATABASE|SQLITE3?|STORE|STORAGE|STATE|UPLOADS?|MEDIA|ATTACHMENTS?|WAL|JOURNAL|SPOOL|QUEUE"
    r"|TSDB|PERSIST(?:ENCE)?|SESSIONS?|ROCKSDB|LEVELDB|BADGER|BOLT)"
    r"(?P<place>_?(?:DIRS?|DIRECTORY|PATH|FOLDER|ROOT|ROOTDIRECTORY|FILE|FILENAME|LOCATION|HOME))?$"
)
_READ_ONLY_DATA = re.compile(r"GEO_?IP|MAXMIND|(?:TRUST|KEY)_STORE|^XDG_|(?:^|_)(?:SEED|STATIC|CACHE|TE?MP)_")
_FILE_DATABASE = re.compile(
    r"\b(?:(?:sqlite3?|duckdb)(?:\+\w+)?|jdbc:(?:h2|hsqldb|derby)(?!:(?:tcp|ssl|hsql|//))(?::file)?)"
    r""":(?P<of_url>[^\s;?"']+)"""
    r"""|(?<![^\s="'])(?:file:)?(?P<file>[\w./~-]+\.(?:db3?|sqlite3?|duckdb|bolt|rdb|aof))(?![^\s;?"'])""",
    re.IGNORECASE,
)
_BACKEND = re.compile(
    r"(?:^|_)(?:DB|DATABASE|DATASTORE|STORE|STORAGE|PERSISTENCE|QUEUE|BROKER|SESSION|FILESYSTEM)(?:_|$)"
)
_EMBEDDED = re.compile(r"(?:[\w.-]*[._-])?sqlite3?|h2|duckdb|rocksdb|leveldb|badger|b?bolt(?:db)?", re.IGNORECASE)
_ON_DISK = re.compile(r"(?:dev-)?file|filesystem|local|disk|embedded", re.IGNORECASE)
_MEMORY = re.compile(r"(?:in[-_]?|dev-)?mem(?:ory)?(?:://)?", re.IGNORECASE)
_IN_MEMORY = re.compile(r":memory:|:(?:h2|hsqldb):mem:|^sqlite://$|(?<!\S)--?in-?memory(?!=false)\b", re.IGNORECASE)
_DEVELOPMENT_MODE = re.compile(r"\b(?:server|agent)\b.*\s-dev\b|\b(?:VAULT|BAO)_DEV_")
_FOR_OTHER_FILES = re.compile(r"backup|dump|export|import|\blogs?\b|conf|cert|tls|plugin|cache|\bte?mp\b|^/etc/")


def sign_of_unkept_data(container: Container, outer_signs: Sequence[str] = ()) -> str:
    """Why the container may have data on no lasting volume; empty without a sign. It quotes no value.

    ``outer_signs`` are those of its workload, from :func:`signs_by_workload`.
    """
    if sign := sign_of_data_in_memory(container):
        return sign
    settings = list(settings_of(container))
    paths = [(setting, path) for setting in settings for path in _data_paths(setting)]
    for setting, path in paths:
        if not _outlasts_pod(path, container):
            return f"{_origin(setting)} names a database file or a data directory"
    volumes = [mount for mount in container.mounts if _is_lasting(mount) and not _is_read_only(mount, container)]
    if any(paths or not _FOR_OTHER_FILES.search(mount.path) for mount in volumes):
        return ""
    if embedded := next(filter(_is_embedded, settings), None):
        return f"{_origin(embedded)} selects local storage"
    return "" if _only_forwards(container) else next(iter((*signs_of_a_store(container), *outer_signs)), "")


def sign_of_data_in_memory(container: Container) -> str:
    """Why the container may have data in no file at all; empty without a sign."""
    if _DEVELOPMENT_MODE.search(" ".join((container.command_line, *container.variables))):
        return "it runs in development mode"
    in_memory = next(filter(_is_in_memory, settings_of(container)), None)
    return f"{_origin(in_memory)} keeps its data in memory" if in_memory else ""


def signs_of_a_store(container: Container) -> Iterator[str]:
    """What makes it look like a server with data, wherever that data is."""
    image = parse_image(container.image)
    # A server's own image that is not recognised as that server runs one of its clients.
    runs_a_client = not container.ports and any(image.name in store.images for store in STORES.values())
    is_generic = image.name in {"server", "community", "enterprise", "standalone", "free", "express"}
    folder = image.repository.removesuffix(f"/{image.name}").rpartition("/")[2]
    name = folder if is_generic and not re.search("[.:]", folder) else image.name
    if _names_a_store(name) and not runs_a_client:
        yield f"its image is {container.image}"
    for program in () if runs_a_client else _PROGRAM.findall(container.command_line):
        if _PRODUCT.fullmatch(program.removesuffix("-server")) and not any(
            program in store.tools for store in STORES.values()
        ):
            yield f"it runs {program}"
    for number, port_name in container.ports.items():
        yield from _signs_of_port(number, port_name)
    # Clients often get their server's variables, and use it in place of an embedded database.
    if not any(map(_addresses_a_store, possible_addresses(container))):
        if _WITH_EMBEDDED_DATABASE.intersection(_words(name)):
            yield f"its image is {container.image}, and it names no database"
        yield from _signs_of_probes(container)
        names = (setting.name for setting in settings_of(container) if not setting.origin.startswith("/"))
        yield from (f"it has a server's setting {name}" for name in filter(_SERVERS_VARIABLE.search, names))


def _signs_of_probes(container: Container) -> Iterator[str]:
    """The signs in those probes that ask the pod itself."""
    for probe in ("startupProbe", "readinessProbe", "livenessProbe"):
        text = probe_text(container, probe)
        if re.search(r"(?:\s-h|host)[ =]?+(?!127\.)\S", text.replace("localhost", "127.")):
            continue
        if client := _SERVERS_PROBE.search(text):
            yield f"its {probe} runs {client[0]}"
        if isinstance(port := at(container.spec, probe, "tcpSocket", "port"), int):
            yield from _signs_of_port(port, "")


def signs_by_workload(workloads: Sequence[Workload], services: Iterable[Service]) -> dict[ObjectId, list[str]]:
    """The signs outside a workload's containers: its name, its Services' ports, and how its clients address it."""
    signs: dict[ObjectId, list[str]] = {workload.id: [] for workload in workloads}
    clients = dict(_addressed_as_stores(workloads))
    for service in services:
        for workload in service.workloads:
            for port in service.ports:
                signs[workload.id] += _signs_of_port(port.number, port.name)
                signs[workload.id] += _signs_of_port(port.target_in(workload) or 0, "")
            if client := clients.get((service.id.created_in, service.id.name)):
                signs[workload.id].append(client)
    for workload in workloads:
        roles = (workload.labels.get(key, "") for key in ("app.kubernetes.io/component", "component", "tier", "role"))
        names = (name for name in (workload.name, *roles) if _words(name)[-1] in {"db", "database", "datastore"})
        signs[workload.id] += (f"it is called {name}" for name in names)
    return signs


def _addressed_as_stores(clients: Iterable[Workload]) -> Iterator[tuple[tuple[str, str], str]]:
    """Namespace and name of each such Service, with the sign."""
    for client in clients:
        addresses = (address for container in client.containers for address in possible_addresses(container))
        for address in filter(_addresses_a_store, addresses):
            for service in service_names(address.host, client.namespace):
                yield service, f"{client.name} addresses it as a store, in {_origin(address.setting)}"


def _addresses_a_store(address: PossibleAddress) -> bool:
    """A database and its user are often called like their application, so a plain word needs a host's setting."""
    is_host = not address.is_only_a_word or re.search("HOST|SERVER", address.setting.name)
    return address.is_of_a_store and bool(is_host or re.search(r":\d+$", address.setting.text))


def _signs_of_port(number: int, name: str) -> Iterator[str]:
    if number in _PORTS:
        yield f"it has port {number}, like {_PORTS[number]}"
    elif re.fullmatch(rf"(?:tcp-)?(?:{STORE_WORDS}|raft)", name, re.IGNORECASE):
        yield f"it has a port named {name}"


def _names_a_store(name: str) -> bool:
    words = _words(name)
    return any(map(_PRODUCT.fullmatch, words)) and (_CLIENTS | _FORWARDERS).isdisjoint(words)


def _only_forwards(container: Container) -> bool:
    """Whether it is a pooler, an exporter or the like, which has a server's name or port and none of its data."""
    words = _words(parse_image(container.image).name)
    return words[-1] in _FORWARDERS or any(store.is_companion(container) for store in STORES.values())


def _is_in_memory(setting: Setting) -> bool:
    if _READ_ONLY_DATA.search(setting.name):
        return False
    is_switched_on = setting.name.endswith("IN_MEMORY") and setting.text.lower() in {"1", "true", "yes"}
    is_chosen = _BACKEND.search(setting.name) and _MEMORY.fullmatch(setting.text)
    return bool(is_switched_on or is_chosen or _IN_MEMORY.search(setting.text))


def _is_embedded(setting: Setting) -> bool:
    is_backend = _BACKEND.search(setting.name) and not _READ_ONLY_DATA.search(setting.name)
    if _EMBEDDED.fullmatch(setting.text):
        return bool(is_backend) or setting.text != "h2"  # also the name of HTTP/2
    return bool(is_backend and _ON_DISK.fullmatch(setting.text))


def _data_paths(setting: Setting) -> Iterator[str]:
    if _READ_ONLY_DATA.search(setting.name) or re.search("HOST|SERVER|ADDR", setting.name):
        return
    text = setting.text
    if database := _FILE_DATABASE.search(text):
        yield re.sub(r"^/+(?=\.)|^/+(?=/)", "", database["of_url"] or database["file"])
    elif text.startswith("file:") and _BACKEND.search(setting.name):
        yield re.sub(r"^file:(?://)?", "", text)
    elif (named := _DATA_PATH.search(setting.name)) and re.fullmatch(r"[\w./~$(){}-]+", text):
        is_path = named["place"] or text.startswith(("/", "./"))
        if is_path:
            yield text


def _outlasts_pod(path: str, container: Container) -> bool:
    """A relative path does not, without a ``workingDir``: only the image knows where it leads."""
    mount = container.mount_over(normpath(join(str(container.spec.get("workingDir") or ""), path)))
    return mount is not None and (_is_lasting(mount) or _is_read_only(mount, container))


def _is_lasting(mount: Mount) -> bool:
    return mount.persistent and mount.kind != "hostPath"  # a new pod may get another node


def _is_read_only(mount: Mount, container: Container) -> bool:
    written = mapping(entries(container.spec.get("volumeMounts"))[container.mounts.index(mount)])
    return bool(written.get("readOnly")) or mount.kind in {"configMap", "secret", "projected"}


def _origin(setting: Setting) -> str:
    return "its command" if setting.origin == "args" else setting.origin


def _words(name: str) -> list[str]:
    return re.split(r"[^a-z0-9]+", name.lower())
