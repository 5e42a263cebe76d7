"""Finds data that is lost with its pod, and secrets and buckets that anyone can read."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import PurePosixPath

from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.model import Remark, Rule, Severity
from sim.manifests.discover.containers import content_of
from sim.manifests.discover.model import Container, ServerKind, Workload
from sim.manifests.discover.recognition import parse_image
from sim.manifests.discover.secrets import names_a_secret, passwords_in
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.objects import ObjectId
from sim.manifests.read.values import mapping

_NAMES = {
    ServerKind.MYSQL: "MySQL",
    ServerKind.RABBITMQ: "RabbitMQ",
    ServerKind.REDIS: "Redis",
    ServerKind.OBJECT_STORE: "the object store",
}
# Servers that discovery does not know: image → name, and the folders in which its usual images keep data.
_OTHER_SERVERS = {
    image: (name, folders)
    for images, name, folders in (
        (("postgres", "postgresql", "postgis", "timescaledb"), "PostgreSQL", ("/var/lib/postgresql", "/bitnami")),
        (("mongo", "mongodb"), "MongoDB", ("/data/db", "/bitnami")),
        (("kafka", "cp-kafka"), "Kafka", ("/var/lib/kafka", "/bitnami")),
        (("elasticsearch",), "Elasticsearch", ("/usr/share/elasticsearch/data", "/bitnami")),
        (("opensearch",), "OpenSearch", ("/usr/share/opensearch/data", "/bitnami")),
        (("cassandra",), "Cassandra", ("/var/lib/cassandra", "/bitnami")),
        (("clickhouse", "clickhouse-server"), "ClickHouse", ("/var/lib/clickhouse", "/bitnami")),
    )
    for image in images
}
_ONLY_A_CACHE = re.compile(r"""--save\s+(?:""|''|--|$)|^save\s+(?:""|'')""", re.MULTILINE)
_NO_SECRET = re.compile(r"true|false|yes|no|none|null|\d{1,3}|/.*|.*\$[({].*|.*\{\{.*|\w+:/.*", re.IGNORECASE)
_PLACEHOLDER = re.compile(
    r"change[-_ ]?(?:me|this|it\b)|replace[-_ ]?(?:me|this)|(?<![a-z])your[-_]?(?:company|domain|org)|(?:^|:)your[-_]"
    r"|^<[\w -]+>$|^(?:todo|fixme|x{3,})$",
    re.IGNORECASE,
)
_PUBLIC_BUCKET = re.compile(
    r"\bmc\s+(?:anonymous|policy)\s+(?:set\s+)?(download|upload|public)\s+[\"']?[\w-]+/([^\s;&\"']+)"
)
_ANYONE_MAY = {"download": "list and read", "upload": "write to", "public": "list, read and write"}


def _stores(audited: Audited) -> Iterator[tuple[Workload, Container, str, tuple[str, ...]]]:
    """Each server that keeps data, its name, and the folders in which that may be."""
    for each in audited.inventory.servers:
        settings = "\n".join(value.text or "" for value in each.container.files.values())
        words = " ".join(word.text or '""' for word in each.container.words)
        unsaved = each.data is None or _ONLY_A_CACHE.search(words) or _ONLY_A_CACHE.search(settings)
        if each.kind is ServerKind.REDIS and unsaved and "appendonly yes" not in f"{words}\n{settings}":
            continue
        yield each.workload, each.container, _NAMES[each.kind], (each.data_path,)
    for workload, container in audited.containers():
        server = _OTHER_SERVERS.get(parse_image(container.image).name)
        if server and not (
            workload.runs_to_completion or container.init or (container.spec.get("command") and not container.ports)
        ):
            moved = container.variables.get("PGDATA")
            yield workload, container, server[0], (moved.text,) if moved and moved.text else server[1]


def _not_persistent(audited: Audited) -> Iterator[Remark]:
    for workload, container, name, folders in _stores(audited):
        holding = [
            mount
            for mount in container.mounts
            for folder in folders
            if PurePosixPath(folder).is_relative_to(mount.path) or PurePosixPath(mount.path).is_relative_to(folder)
        ]
        temporary = next((mount for mount in holding if mount.kind in {"emptyDir", "ephemeral"}), None)
        if any(mount.persistent for mount in holding):
            continue
        if temporary is not None:
            volumes = members(workload.spec, workload.path, "volumes")
            path = next((path for path, each in volumes if each.get("name") == temporary.volume), workload.path)
            yield Remark(
                workload.id, f"the data of {name} in {temporary.path} is on {temporary.kind}", (*path, temporary.kind)
            )
        elif not any(mount.persistent for mount in container.mounts):  # otherwise it may be configured to use that
            yield Remark(workload.id, f"the data of {name} in {folders[0]} is on no volume", container.path)


def _diverging(audited: Audited) -> Iterator[Remark]:
    for workload, _, name, _ in _stores(audited):
        if workload.id.kind == "Deployment" and workload.replicas > 1 and name in {"MySQL", "PostgreSQL", "MongoDB"}:
            yield Remark(
                workload.id, f"{workload.replicas} replicas of {name}, each with data of its own", ("spec", "replicas")
            )


def _plain_secret(audited: Audited) -> Iterator[Remark]:
    for secret, data in audited.of("Secret"):
        key = next((key for key in ("data", "stringData") if any(mapping(data.get(key)).values())), None)
        if key is not None:
            yield Remark(secret, "anyone who can read this manifest can read the secret's values", (key,))


def _settings(audited: Audited, *kinds: str) -> Iterator[tuple[ObjectId, FieldPath, str, str]]:
    """Name and text of each literal variable, and of each key in objects of these kinds."""
    for workload, container in audited.containers():
        for path, variable in members(container.spec, container.path, "env"):
            if variable.get("value"):
                yield workload.id, (*path, "value"), str(variable.get("name")), str(variable["value"])
    for known, data in audited.of(*kinds):
        for key, text in content_of(known.kind, data).items():
            yield known, ("stringData" if key in mapping(data.get("stringData")) else "data", key), key, text


def _commands(audited: Audited) -> Iterator[tuple[ObjectId, FieldPath, str]]:
    """As written: a password that a variable brings in is not in the command."""
    for workload, container in audited.containers():
        for key in ("command", "args"):
            if isinstance(words := container.spec.get(key), list):
                yield workload.id, (*container.path, key), " ".join(map(str, words))


def _literal_password(audited: Audited) -> Iterator[Remark]:
    for known, path, name, text in _settings(audited, "ConfigMap"):
        a_value = text and "\n" not in text and not _NO_SECRET.fullmatch(text) and not audited.named("Secret", text)
        if (a_value and names_a_secret(name)) or passwords_in(text):
            yield Remark(known, f"{name} holds a password or key in plain text", path)
    for known, path, text in _commands(audited):
        if passwords_in(text):
            yield Remark(known, "its command holds a password in plain text", path)


def _placeholder(audited: Audited) -> Iterator[Remark]:
    for known, path, name, text in _settings(audited, "ConfigMap", "Secret"):
        if "\n" not in text.strip() and _PLACEHOLDER.search(text):
            yield Remark(known, f"{name} looks like a placeholder that was never replaced", path)


def _public_bucket(audited: Audited) -> Iterator[Remark]:
    scripts = ((known, path, text) for known, path, _, text in _settings(audited, "ConfigMap"))
    for known, path, text in (*_commands(audited), *scripts):
        for access, bucket in _PUBLIC_BUCKET.findall(text):
            yield Remark(known, f"anyone may {_ANYONE_MAY[access]} bucket {bucket} without credentials", path)


RULES = (
    Rule(
        "data-not-persistent",
        Severity.WARNING,
        "A server's data is lost with its pod",
        "A node drain, an eviction or any update deletes it. Checked: MySQL, RabbitMQ, Redis, S3 servers, PostgreSQL, "
        "MongoDB, Kafka, Elasticsearch, OpenSearch, Cassandra and ClickHouse. A Redis without a volume or with saving "
        "switched off counts as a cache.",
        "Mount a PersistentVolumeClaim there; in a StatefulSet, use volumeClaimTemplates.",
        _not_persistent,
    ),
    Rule(
        "database-replicas-diverge",
        Severity.WARNING,
        "A Deployment runs several copies of a database",
        "They do not replicate. A Service spreads connections over them, so a row that was written seems to vanish.",
        "Run one replica, or a cluster that an operator manages.",
        _diverging,
    ),
    Rule(
        "bucket-public",
        Severity.WARNING,
        "A script makes a bucket public",
        "`mc anonymous set` lets everyone who reaches the store use the bucket; `download` also lists its objects.",
        "Remove the command and hand out presigned URLs, unless all of the bucket is meant for everyone.",
        _public_bucket,
    ),
    Rule(
        "password-literal",
        Severity.WARNING,
        "A password is written outside a Secret",
        "Everyone who may read the repository, the workload or the ConfigMap has it. The audit never prints it.",
        "Take it from a Secret with secretKeyRef, and change it.",
        _literal_password,
    ),
    Rule(
        "secret-in-manifest",
        Severity.WARNING,
        "A secret is in the manifests",
        "Base64 is no encryption, and the repository's history keeps the value.",
        "Let an ExternalSecret or a SealedSecret make it, and change the values.",
        _plain_secret,
    ),
    Rule(
        "placeholder-value",
        Severity.WARNING,
        "A value is still a placeholder",
        "A value such as `change-me` or `your-key` is deployed as it is, and is known to everyone.",
        "Set the real value, in the overlay or the values file.",
        _placeholder,
    ),
)
