"""What describes one kind of server: the fields of a row in :data:`sim.servers.kinds.KINDS`."""

from __future__ import annotations

import re
from collections.abc import Callable, Container, Mapping
from dataclasses import dataclass
from importlib import import_module
from typing import Any, NamedTuple

from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.draft import Draft
from sim.topology.plan.model import ServerSpec
from sim.topology.policy.objects import NetworkPolicy


class Part(NamedTuple):
    """A function, ``module:function``, that is imported when first used."""

    name: str

    def load(self) -> Callable[..., Any]:
        module, _, function = self.name.partition(":")
        found: Callable[..., Any] = getattr(import_module(module), function)
        return found


class HttpReadiness(NamedTuple):
    """Ready when a GET of ``path`` on the named port answers 2xx."""

    port: str
    path: str


class ExecReadiness(NamedTuple):
    """Ready when this command succeeds in the server's container; for a server that listens on no port."""

    command: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Kind:
    """One row of ``KINDS``.

    ``image`` is its component in ``sim/backends/images/lock.yaml``. ``memory_bytes`` is the resident memory measured on
    an idle server, used instead of the pod's memory request, which may be higher or missing. ``readiness`` makes a
    :data:`sim.servers.readiness.Probe`.

    The other parts take a :class:`sim.servers.connector.Connector` and a server: ``client`` makes its client, which is
    kept for the whole stack with ``keeps_client`` because it caches answers or holds connections open; ``access`` makes
    the client for permission tests; ``settings`` makes the :class:`sim.servers.settings.ServerSettings` that a
    reset compares and restores. ``fake`` takes a server and the modelled processes and makes its client in memory;
    kinds whose models act on each other have none, and are connected in ``sim/backends/memory/platform.py``.

    ``set_up`` also takes the topology, and runs as soon as the server is ready. ``wait_for_cluster`` takes the first
    server's client, all servers of the kind and a clock, and returns when they have formed a cluster. ``hung_start``
    matches the log of a start that will never finish: that server is restarted once, as its startup probe would.

    ``variables`` are what ``sim env`` prints: (server, published ports, secrets) → name → value. ``terminal`` is what
    ``sim shell`` opens: (server, secrets, as administrator) → command line and environment. ``console`` is the name of
    its web console and the port that serves it. ``on_request``: it runs only when a scenario needs it or the user
    names it.
    """

    plan: Callable[[Draft], tuple[ServerSpec, ...]]
    image: str
    memory_bytes: int
    readiness: Part | HttpReadiness | ExecReadiness
    client: Part
    keeps_client: bool = False
    access: Part | None = None
    settings: Part | None = None
    fake: Part | None = None
    set_up: Part | None = None
    wait_for_cluster: Part | None = None
    hung_start: re.Pattern[str] | None = None
    variables: Callable[[ServerSpec, Mapping[str, int], Mapping[str, str]], Mapping[str, str]] | None = None
    terminal: Callable[[ServerSpec, Mapping[str, str], bool], tuple[tuple[str, ...], dict[str, str]]] | None = None
    console: tuple[str, str] | None = None
    on_request: bool = False
    optional_image: bool = False
    """Not every machine can get its image. A run then leaves out the scenarios that need it, instead of failing."""
    data: Part | None = None
    """The :class:`sim.servers.data_parts.DataPart` that a reset restores."""
    cluster_name: str = ""
    """What a reset calls its servers where they share their data and settings."""
    cluster_variables: Callable[[ServerSpec, Callable[[str, int], int], Mapping[str, str]], dict[str, str]] | None = (
        None
    )
    """Replaces ``variables`` where a client needs every node: its second argument gives any server's published port."""
    rotator: Part | None = None
    """The :class:`sim.servers.credentials.Rotator` that changes its credentials."""
    fake_metrics: Part | None = None
    """Takes a :class:`sim.servers.fake.scrape.Scrape` and returns its metrics page in memory."""
    policies: Callable[[Topology, EnvironmentName, Container[str]], tuple[NetworkPolicy, ...]] | None = None
    """The network policies that it needs beyond the documented ones, on a stack with these pods."""
    own_software: str = ""
    """The software in its image, where sim chooses the image and not the topology."""
    workload: str = "Deployment"
    """The kind of Kubernetes object that owns its pods."""
    runs_as: tuple[int, int] = (1000, 1000)
    """(user, group) in the rendered manifests of a store: those of its official image."""
    web_page: tuple[str, str] | None = None
    """Port and path of a page that the dashboard links to, where it has no ``console``."""
    logs_requests: bool = False
    """Its log lines name the request that they are about."""
