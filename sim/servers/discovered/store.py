"""A kind of server that keeps data, as it is found in anybody's manifests: the ``STORE`` of its folder's ``store.py``.

It imports no driver. The folder's ``ledger.py``, which does, exports ``LEDGER`` and is loaded when a drill needs it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

from sim.servers.discovered.capacity import ConnectionLimit, KeptLog
from sim.servers.discovered.clustering import Clustering
from sim.servers.discovered.container import Container, Mount, Value, text_of
from sim.servers.discovered.conventions import Conventions
from sim.servers.discovered.corrections import Corrections
from sim.servers.discovered.inspection import Inspection
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.managed import Managed
from sim.servers.discovered.operand import Operand
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.tuning import SettingValues, Tuning
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    from sim.servers.ledger_store import LedgerAccess


ONLY_TLS = "it accepts only TLS connections"


class TopologySection(StrEnum):
    """The sections of a topology that describe a store."""

    DATABASE = "databaseServer"
    BROKER = "broker"
    OBJECT_STORE = "objectStore"
    CACHE = "cache"


@dataclass(frozen=True, slots=True)
class Listener:
    """``obstacle``: why sim's clients cannot use that port."""

    port: int
    obstacle: str = ""


@dataclass(frozen=True, slots=True)
class DataDirectory:
    """``image_volume``: the image's ``VOLUME``, which hides a volume that is mounted above it.

    ``must_be_empty``: the server refuses to initialise a directory that has ``lost+found`` in it.
    """

    path: str
    image_volume: str = ""
    is_guess: bool = False
    must_be_empty: bool = False


@dataclass(frozen=True, slots=True)
class RefusedMount:
    """A mount with which the image refuses to start. ``fix`` keeps the data that a persistent volume has."""

    mount: Mount
    why: str
    fix: str
    is_certain: bool


@dataclass(frozen=True, slots=True)
class ServerPod:
    """What a server's durability depends on outside its container."""

    has_volume: bool
    keeps_hostname: bool


@dataclass(frozen=True, slots=True)
class Setting:
    """A setting that loses data even on a PVC. Not ``is_certain``: sim could not read all of the configuration."""

    why: str
    fix: str
    is_certain: bool = True


@dataclass(frozen=True, slots=True)
class Durability:
    """``is_cache``: it is not meant to keep anything."""

    is_cache: bool = False
    lost_in_crash: Setting | None = None
    lost_with_pod: Setting | None = None


@dataclass(frozen=True, slots=True)
class Ledger:
    """How drills and the rate test speak of what they write. ``package`` has the ``ledger.py`` that writes it."""

    package: str
    entries: str
    operations: str
    place: str
    """Where the entries are, for ``--dry-run``."""
    crash_loss_s: float = 0.0
    """How much the server may lose in a crash by design."""

    @property
    def access(self) -> LedgerAccess:
        found: LedgerAccess = import_module(f"{self.package}.ledger").LEDGER
        return found


@dataclass(frozen=True, slots=True)
class ImageRecipe:
    """What runs for the official image where no registry has it."""

    component: str
    """In the image lock. Its closest build runs for every tag."""
    software: str
    repositories: tuple[str, ...]
    layout: Path
    """A Dockerfile's folder, which lays a build out like the official image: entrypoint, variables, users and paths."""
    arguments: Callable[[ResolvedImage, str], Mapping[str, str]] = lambda _build, _reference: {}
    """That Dockerfile's, from the build and the reference that it runs for."""
    tools: tuple[tuple[str, str], ...] = ()
    """Further arguments, each with the component whose image it gets."""
    borrowed: Iterable[Path] = ()
    """Files of another kind's layout, or ``NpmPackages``. The Dockerfile has them as ``KIND-NAME`` or ``npm-NAME``."""
    cannot_run: Callable[[Container], str] = lambda _: ""
    """Why the build cannot do what the container asks of the image, which then counts as not available."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Store:
    name: str
    title: str
    compatible_with: str = ""
    """The store whose part it can play in a topology, and under whose name reports list it."""
    section: TopologySection | None = None

    images: tuple[str, ...]
    """The last part of the repository of its official image, of Bitnami's and of well-known derived ones."""
    port: int
    port_suffices: bool = False
    """Only it listens there, so any image that declares just this port is one."""
    other_ports: tuple[int, ...] = ()
    """Its ports that are not for clients."""
    names_its_clients: bool = False
    """They are often named after it and declare its port, so that a name counts only with one of ``other_ports``."""
    marks: tuple[str, ...] = ()
    """Variables with which an image of another name is derived from the official one, if it has the port or volume."""
    programs: str = ""
    """A regular expression: a command that starts the server."""
    tools: tuple[str, ...] = ()
    """The other programs in its image. A container that runs one is no server."""
    is_companion: Callable[[Container], bool] = lambda _: False
    """Whether the server's own program runs in another role there."""
    operators: tuple[Operator, ...] = ()
    operand: Operand | None = None
    schemes: Mapping[str, int] = field(default_factory=dict)
    """Of the URLs that lead to it, each with its usual port."""

    listener: Callable[[Container], Listener | None] = lambda _: None
    """None where nothing is configured."""
    credentials: Callable[[Container], Credentials] = lambda _: Credentials()
    login_database: Callable[[str], str] = lambda _connection_string: ""
    """The database that a client's user belongs to, for a server whose databases have users of their own."""
    built_in_databases: tuple[str, ...] = ()
    data_directory: Callable[[Container], DataDirectory]
    durability: Callable[[Container, ServerPod], Durability] = lambda _container, _pod: Durability()
    reported_durability: Callable[[SettingValues, ServerPod], Durability | None] = lambda _settings, _pod: None
    """From the settings that the running server reports. None where they do not tell."""
    reported_obstacle: Callable[[SettingValues], str] = lambda _settings: ""
    """Why it takes no test writes, where only the running server shows that."""
    inspection: Inspection | None = None
    """How it is recognised and asked once it runs. All that is read from a container is then only the first guess."""
    connection_limit: Callable[[Container], ConnectionLimit | None] = lambda _: None
    kept_log: Callable[[Container], KeptLog | None] = lambda _: None
    data_version: Callable[[Container], int | None] = lambda _: None
    """It starts only on a data directory of the same number. None: not known, or it converts the directory itself."""
    data_directory_variable: str = ""
    """It moves the data directory below a mount, for a server that must own it. A subPath would belong to root."""
    refused_mount: Callable[[Container], RefusedMount | None] = lambda _: None
    starts_as_root: bool = True
    """Its official image does, and hands the data directory over to the server's user."""
    volume_advice: str = ""
    """What else it needs on a new PVC."""
    keeps_accounts: bool = False
    """It reads its ``credentials`` only when its data directory is empty."""
    tuning: Tuning | None = None
    often_a_cache: bool = False
    """Lost writes are then a warning."""
    has_heartbeats: bool = False
    """Its protocol ends a silent connection by itself, with the default interval later than a drill waits."""
    starts_slowly: bool = False
    first_probe_s: int = 5
    """From its start until a probe can do it no harm."""
    is_database: bool = False
    """Its pods share nothing unless replication is set up, and none may use another's data directory."""
    is_broker: bool = False
    """Its clients may be workers, also those that have a Service."""
    clustering: Clustering = field(default_factory=Clustering)
    corrections: Corrections = field(default_factory=dict)

    ledger: Ledger | None = None
    """None: it is not drilled."""
    image: ImageRecipe | None = None
    managed: Managed | None = None
    """None: one outside the cluster is not supplied."""
    is_only_supplied: bool = False
    """It is never looked for in the user's manifests."""
    conventions: Conventions | None = None
    """How its clients name such a one. None: as they name a database."""

    @property
    def kind(self) -> str:
        return self.compatible_with or self.name


def listener_at(given: Value | None, obstacle: str = "") -> Listener | None:
    """From ``6380`` or ``0.0.0.0:6380``."""
    number = re.search(r"(?:^|:)([1-9][0-9]{0,4})$", text_of(given))
    return Listener(int(number[1]), obstacle) if number else None


def directory_of(
    container: Container, given: Value | None, usual: DataDirectory, bitnami: tuple[str, ...]
) -> DataDirectory:
    """``given`` by a setting; else the official image's, or the one of Bitnami's directories that has a volume."""
    if text_of(given).startswith("/"):
        return DataDirectory(text_of(given).rstrip("/") or "/", usual.image_volume, must_be_empty=usual.must_be_empty)
    unknown = given is not None and given.text is None
    mounted = [path for path in bitnami if container.mount_over(path)]
    # A mirror of Bitnami's image may have any name.
    if container.is_bitnami or (mounted and not container.mount_over(usual.path)):
        return DataDirectory((*mounted, *bitnami, usual.path)[0], is_guess=unknown)
    return DataDirectory(usual.path, usual.image_volume, usual.is_guess or unknown, usual.must_be_empty)
