"""Recognises MySQL, RabbitMQ, Redis and S3 servers by image, ports, labels and name. Knows nothing of Kubernetes."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from sim.manifests.discover.model import ServerKind

DEFAULT_PORTS = {
    ServerKind.MYSQL: 3306,
    ServerKind.RABBITMQ: 5672,
    ServerKind.REDIS: 6379,
    ServerKind.OBJECT_STORE: 9000,
}
_SOFTWARE = {
    ServerKind.MYSQL: ("mysql", "mysql-server", "mariadb", "mariadb-galera", "percona", "percona-server"),
    ServerKind.RABBITMQ: ("rabbitmq",),
    ServerKind.REDIS: ("redis", "redis-stack", "redis-stack-server", "valkey", "keydb"),
    ServerKind.OBJECT_STORE: ("minio", "versitygw", "seaweedfs"),
}
# Programs that are named after a server, and often listen on its port, without being one.
_COMPANIONS = frozenset(
    {"exporter", "operator", "proxy", "proxysql", "haproxy", "router", "sentinel", "commander", "insight"}
    | {"admin", "client", "cli", "mc", "backup", "console", "ui"}
)
_NAMING_LABELS = ("app.kubernetes.io/name", "app", "name", "service", "component", "app.kubernetes.io/component")
_VERSION = re.compile(r"v?(\d+(?:\.\d+)?)")


@dataclass(frozen=True, slots=True)
class Image:
    """``name`` is the last part of ``repository``. ``tag`` is empty if the reference has none."""

    repository: str
    name: str
    tag: str
    digest: str

    @property
    def line(self) -> str:
        """Major and minor version as far as the tag has them: ``8.0`` of ``8.0.36-debian``; empty for ``latest``."""
        version = _VERSION.match(self.tag)
        return version[1] if version else ""


@dataclass(frozen=True, slots=True)
class Recognition:
    """``by`` is the evidence: ``image mysql:8.0``."""

    kind: ServerKind
    by: str


def parse_image(reference: str) -> Image:
    named, _, digest = reference.partition("@")
    folder, slash, last = named.rpartition("/")
    name, _, tag = last.partition(":")
    return Image(f"{folder}{slash}{name}", name, tag, digest)


def recognize(
    image: str, ports: Collection[int] = (), labels: Mapping[str, str] | None = None, name: str = ""
) -> Recognition | None:
    """Which server a container is, if any.

    A known image is enough. Another image must have the server's port; port 9000, which many programs use, counts only
    with a label or a name. Without any port, the image's name and a label or the name must both mention the server.
    """
    image_name = parse_image(image).name.lower()
    for kind, software in _SOFTWARE.items():
        if image_name in software:
            return Recognition(kind, f"image {image}")
    if _COMPANIONS & _words(image_name):
        return None
    naming = {f"label {key}={labels[key]}": labels[key] for key in _NAMING_LABELS if labels and key in labels}
    naming[f"name {name}"] = name
    for kind, software in _SOFTWARE.items():
        in_image = bool(_words(image_name).intersection(software))
        named = next((by for by, text in naming.items() if _words(text).intersection(software)), "")
        port = DEFAULT_PORTS[kind]
        if port in ports and (in_image or named):
            return Recognition(kind, f"port {port} and {f'image {image}' if in_image else named}")
        if set(ports) == {port} and kind is not ServerKind.OBJECT_STORE:
            return Recognition(kind, f"port {port}")
        if not ports and in_image and named:
            return Recognition(kind, f"image {image} and {named}")
    return None


def _words(text: str) -> set[str]:
    return set(re.split(r"[^a-z0-9]+", text.lower()))
