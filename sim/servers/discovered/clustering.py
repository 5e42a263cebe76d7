"""How the pods of a server form a cluster: the ``CLUSTERING`` of its folder's ``clustering.py``. It imports no driver.

Functions that take a ``text`` get the commands, variables and files of all containers of a pod, without comments.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.login import Client

Command = Callable[[Sequence[str]], tuple[int, str]]
"""Runs a program in the server's container: its exit code and output. Raises Unreachable."""


@dataclass(frozen=True, slots=True)
class Monitor:
    """A program that promotes a replica when the primary at ``host`` is silent for ``notices_s``.

    ``group`` is its name for that server. After a failed election it waits for ``retries_s``. ``quorum`` is None, and
    ``host`` is empty, where only the running pod knows them.
    """

    title: str
    group: str
    host: str
    quorum: int | None
    port: int
    password: Value | None
    notices_s: float
    retries_s: float


@dataclass(frozen=True, slots=True)
class MonitorState:
    """What a running monitor says. ``obstacle``: why it could not promote a replica now, with the ``fix`` for that."""

    notices_s: float
    retries_s: float
    obstacle: str = ""
    fix: str = ""


@dataclass(frozen=True, slots=True)
class Membership:
    """What one member says. ``sees``: how many members it works with, itself included; 0 while it has paused.

    ``stays_split``: the setting for which it will not rejoin the others, once it has noticed a split.
    """

    sees: int
    stays_split: str = ""


@dataclass(frozen=True, slots=True)
class Queue:
    """A queue that is meant to outlast its clients. ``nodes`` have a copy of it; empty for one that does not run yet.

    ``is_replicated``: its type or a policy asks for copies. ``replication`` is the part of a policy that does.
    """

    name: str
    vhost: str
    type: str
    is_durable: bool
    is_replicated: bool
    nodes: tuple[str, ...] = ()
    replication: Mapping[str, Any] = field(default_factory=dict)

    @property
    def label(self) -> str:
        return self.name if self.vhost == "/" else f"{self.name} in {self.vhost}"


@dataclass(frozen=True, slots=True)
class Queues:
    """How a broker's queues are found. All but ``declared`` raise SimError."""

    declared: Callable[[Container, str], Sequence[Queue]]
    """Those that its manifests define."""
    by_command: Callable[[Command], Sequence[Queue]]
    by_api: Callable[[Callable[[str], Any]], Sequence[Queue]]
    """From a function that gets the JSON at a path, where sim may run no command."""
    api_port: int
    imitate: Callable[[Command, Queue, str], None]
    """Gives sim's queues in that virtual host the replication policy of this one."""
    fix: str
    """For a queue without copies."""
    grow_fix: str
    """For one with too few."""


@dataclass(frozen=True, slots=True)
class Assumption:
    """``what`` sim takes a client's library to do, where that ``applies_to`` a client that does not show it."""

    applies_to: Callable[[Client], bool]
    what: str
    fix: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Clustering:
    follows: str = ""
    """A regular expression for a setting that makes a pod a replica. Its first group that matches is the primary."""
    manages_itself: str = ""
    """One for a setting with which the members notice a loss and act on it, without a monitor."""
    monitors: Callable[[Container, str], Sequence[Monitor]] = lambda _container, _text: ()
    """Of any container, also of one that is no server."""
    monitor_sign: str = ""
    """A regular expression for a client's variable, as ``NAME=value``, with which it finds the primary by itself."""
    stays_with_its_seed: Callable[[Container], bool] = lambda _container: False
    """Whether a client's library does not look for the primary, although it has the ``monitor_sign``."""
    assumption: Assumption | None = None
    rejected_write: str = ""
    """One for the line that a replica logs when it rejects a write."""
    client_fix: str = ""
    """For a client whose writes reach replicas, where it could find the primary by itself."""
    has_own_sharding: bool = False
    """Applications then do not divide their data among its pods, so those that share nothing are a mistake."""

    stays_split: Callable[[Container, str], str] = lambda _container, _text: ""
    """The setting for which it does not heal after a partition."""
    splits_otherwise: Callable[[Container], str] = lambda _container: ""
    """Why a partition of sim's build would say nothing about this image."""
    membership: Callable[[Command], Membership] | None = None
    """For a server whose members are equals. Raises SimError."""
    split_fix: str = (
        "Make each pod look up the current primary and replicate from it, at startup and after a partition."
    )
    fencing_fix: str = "Make the primary acknowledge a write only once a replica has it."
    lost_in_failover: Callable[[Mapping[str, str]], tuple[str, str] | None] = lambda _settings: None
    """The reported setting with which a failover loses writes, and a closer fix than ``fencing_fix``."""

    waits_for_peers: Callable[[Container, str], bool] = lambda _container, _text: False
    """Whether a member that restarts does not become Ready before its peers run."""
    waited_in_vain: str = ""
    """A regular expression for the line that it logs when such a wait has timed out."""

    election_s: float = 0.0
    """How long its members take by design to notice that one has crashed, and to take over from it."""
    downtime_fix: Callable[[Mapping[str, str]], str] = lambda _settings: ""
    """From its reported settings: what to change if it accepts no writes while just one member is away."""

    queues: Queues | None = None
