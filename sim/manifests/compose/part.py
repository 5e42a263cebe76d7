"""One container of a team's platform, as a Compose file and manifests both describe it."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.servers.discovered.login import Credentials
from sim.servers.discovered.store import TopologySection
from sim.support.settings.image_build import Build
from sim.support.settings.syncs import Sync


@dataclass(frozen=True, slots=True)
class Variable:
    """The value of an environment variable.

    ``text`` is None where the files do not say. ``private``: it comes from a Secret or an ``.env`` file.
    """

    text: str | None = field(repr=False)
    private: bool = False


@dataclass(frozen=True, slots=True)
class ComposeMount:
    """What a service has at ``target``: the file or folder ``source``, a ``text``, or else an empty volume."""

    target: str
    source: Path | None = None
    text: str | None = field(default=None, repr=False)
    is_temporary: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class HowItRuns:
    """What else it takes to run a Compose service. ``published``: by port of the host, the container's."""

    mounts: tuple[ComposeMount, ...] = ()
    published: Mapping[int, int] = field(default_factory=dict)
    user: str = ""
    working_dir: str = ""
    health_check: tuple[str, ...] = field(default=(), repr=False)
    powers: tuple[str, ...] = ()
    """The keys with which it reaches beyond its container, such as ``privileged``."""
    unread: tuple[str, ...] = ()
    """Its keys and env files that sim has left out."""


@dataclass(frozen=True, slots=True)
class PlatformPart:
    """One container of a team's platform.

    ``hosts`` are its further DNS names. ``ports`` are its own, the likeliest for HTTP first.
    ``readiness`` has the keys of the topology's. ``not_taken`` names what it has and a topology cannot say.
    """

    name: str
    source: str
    image: str = ""
    build: Build | None = None
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()
    variables: Mapping[str, Variable] = field(default_factory=dict)
    ports: tuple[int, ...] = ()
    hosts: tuple[str, ...] = ()
    depends_on: tuple[str, ...] = ()
    readiness: Mapping[str, str | int | list[str]] = field(default_factory=dict)
    migration: tuple[str, ...] = ()
    memory_bytes: int | None = None
    runs_once: bool = False
    profiles: tuple[str, ...] = ()
    """Compose starts it only when one of these is asked for."""
    guesses: tuple[str, ...] = ()
    not_taken: tuple[str, ...] = ()
    syncs: tuple[Sync, ...] = ()
    kind: TopologySection | None = None
    credentials: Credentials = field(default_factory=Credentials)
    runs: HowItRuns = field(default_factory=HowItRuns)

    @property
    def label(self) -> str:
        """Returns its name as Kubernetes allows it, with room for the endings of pods and databases."""
        return re.sub(r"[^a-z0-9]+", "-", self.name.lower())[:50].strip("-") or "service"
