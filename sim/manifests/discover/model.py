"""What discovery finds in manifests."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from sim.manifests.read.objects import ObjectId
from sim.topology.marked_yaml import Plain


@dataclass(frozen=True, slots=True, order=True)
class Place:
    file: str
    line: int

    def __str__(self) -> str:
        return f"{self.file}:{self.line}" if self.line else self.file


NOWHERE = Place("", 0)

FieldPath = tuple[str | int, ...]
"""Keys and indexes that lead from an object to one of its fields."""


class ServerKind(StrEnum):
    MYSQL = "mysql"
    RABBITMQ = "rabbitmq"
    REDIS = "redis"
    OBJECT_STORE = "object-store"


@dataclass(frozen=True, slots=True)
class Value:
    """A variable, a word of a command or a mounted file.

    ``text`` is None if it is only known in a cluster. ``source`` is the Secret or ConfigMap that it comes from, with
    its ``key``; None if it is written in the workload itself.
    """

    text: str | None = field(repr=False)
    source: ObjectId | None = None
    key: str = ""

    @property
    def from_secret(self) -> bool:
        return self.source is not None and self.source.kind == "Secret"


@dataclass(frozen=True, slots=True)
class Mount:
    """``kind`` is the volume's field in the pod (``emptyDir``); a claim template is a ``persistentVolumeClaim``."""

    path: str
    volume: str
    kind: str
    claim: str = ""
    size_bytes: int | None = None

    @property
    def persistent(self) -> bool:
        return self.kind not in {"emptyDir", "ephemeral", "configMap", "secret", "projected", "downwardAPI", ""}


@dataclass(frozen=True, slots=True)
class Container:
    """``words`` are command and arguments, with ``$(NAME)`` expanded. ``ports`` maps numbers to their names."""

    name: str
    image: str
    ports: Mapping[int, str]
    variables: Mapping[str, Value]
    words: tuple[Value, ...]
    files: Mapping[str, Value]
    mounts: tuple[Mount, ...]
    spec: Mapping[str, Plain] = field(repr=False)
    path: FieldPath
    init: bool = False


@dataclass(frozen=True, slots=True)
class Workload:
    """``labels`` and ``spec`` are those of its pods, and ``path`` leads to that spec.

    ``replicas`` is an autoscaler's minimum where there is one.
    """

    id: ObjectId
    replicas: int
    labels: Mapping[str, str]
    containers: tuple[Container, ...]
    spec: Mapping[str, Plain] = field(repr=False)
    path: FieldPath

    @property
    def name(self) -> str:
        return self.id.name

    @property
    def namespace(self) -> str:
        return self.id.created_in

    @property
    def runs_to_completion(self) -> bool:
        return self.id.kind in {"Job", "CronJob"} or self.spec.get("restartPolicy") in ("Never", "OnFailure")


@dataclass(frozen=True, slots=True)
class ServicePort:
    number: int
    target: int | str
    name: str = ""
    protocol: str = "TCP"

    def target_in(self, workload: Workload) -> int | None:
        """The pod's port; None if it has no port of the target's name."""
        if isinstance(self.target, int):
            return self.target
        named = (number for each in workload.containers for number, name in each.ports.items() if name == self.target)
        return next(named, None)


@dataclass(frozen=True, slots=True)
class Service:
    """``workloads`` are those that it selects. ``id`` may name a Service that an operator makes."""

    id: ObjectId
    type: str
    ports: tuple[ServicePort, ...]
    workloads: tuple[Workload, ...] = field(repr=False)
    external_name: str = ""
    headless: bool = False

    @property
    def host(self) -> str:
        return f"{self.id.name}.{self.id.created_in}.svc.cluster.local"


@dataclass(frozen=True, slots=True)
class Credentials:
    """An account, and for MySQL the root password. None where the manifests give none and the image has no default.

    ``database`` is MySQL's schema or RabbitMQ's virtual host. For S3, user and password are access and secret key.
    """

    user: Value | None = None
    password: Value | None = None
    database: Value | None = None
    root_password: Value | None = None


@dataclass(frozen=True, slots=True)
class Server:
    """A container that is recognised as a server. ``data`` is the volume under ``data_path``, if there is one."""

    kind: ServerKind
    workload: Workload
    container: Container
    port: int
    services: tuple[Service, ...]
    credentials: Credentials
    data_path: str
    data: Mount | None
    recognized_by: str


@dataclass(frozen=True, slots=True)
class HostReference:
    """A host name in a container's environment.

    ``in_cluster``: only the cluster's DNS could resolve it. ``service`` is what it resolves to, after any ExternalName.
    """

    workload: Workload
    container: str
    variable: str
    host: str
    port: int | None
    in_cluster: bool
    service: Service | None
    source: ObjectId | None = None

    @property
    def targets(self) -> tuple[Workload, ...]:
        return self.service.workloads if self.service else ()
