"""A kind of server. Its folder has one module for each use, so that a command imports only what it needs.

``kind.py`` exports the :class:`Kind`, and every command loads it. The others are loaded on demand: ``plan.py`` exports
``PLANNERS``, ``readiness.py`` exports ``PROBE``, and ``connect.py`` exports ``LIVE``, which needs the server's driver.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple

from sim.topology.plan.model import ServerKind, ServerSpec

MIB = 2**20


class HttpReadiness(NamedTuple):
    """Ready when a GET of ``path`` on the named port answers 2xx."""

    port: str
    path: str


class ExecReadiness(NamedTuple):
    """Ready when this command succeeds in the server's container; for a server that listens on no port."""

    command: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Kind:
    name: ServerKind
    package: str
    """Its folder: ``__package__``."""
    image: str
    """Its component in the image lock."""
    memory_bytes: int
    """The resident memory measured on an idle server; the pod's request may be higher, or missing."""
    readiness: HttpReadiness | ExecReadiness | None = None
    """None where the probe speaks the server's own protocol: it is ``PROBE`` in its ``readiness.py`` then."""
    probed_like: ServerKind = ""
    """The kind whose ``PROBE`` it shares."""
    hung_start: re.Pattern[str] | None = None
    """Matches the log of a start that will never finish. That server is restarted once, as its startup probe would."""
    transient_crash: re.Pattern[str] | None = None
    """Matches the log of a start that lost a race and exited. That server is restarted once, as a kubelet would."""
    has_documented_settings: bool = False
    """Its plan declares each setting that differs from the document's. Otherwise all its settings count as sim's."""
    on_request: bool = False
    """It runs only when a scenario needs it or the user names it."""
    optional_image: bool = False
    """Not every machine can get its image. A run then leaves out the scenarios that need it, instead of failing."""
    own_software: str = ""
    """The software in its image, where sim chooses the image and not the topology."""
    cluster_name: str = ""
    """What its servers are called together, where they form a cluster that shares data and settings."""
    sidecar_of: ServerKind = ""
    """The kind in whose pod it runs."""
    adds_policies: bool = False
    """It needs NetworkPolicies beyond the documented ones: ``added_policies`` in its ``policies.py`` returns them."""

    on_kubernetes: Literal["", "overlay", "beside"] = ""
    """Whether the rendered overlay has it, or sim deploys it beside the overlay. Otherwise a cluster lacks it."""
    workload: str = "Deployment"
    """The kind of Kubernetes object that owns its pods."""
    runs_as: tuple[int, int] = (1000, 1000)
    """(user, group) in the rendered manifests of a store: those of its official image."""

    variables: Callable[[ServerSpec, Mapping[str, int], Mapping[str, str]], Mapping[str, str]] | None = None
    """What ``sim env`` prints: (server, published ports, secrets) → name → value."""
    cluster_variables: Callable[[ServerSpec, Callable[[str, int], int], Mapping[str, str]], dict[str, str]] | None = (
        None
    )
    """Replaces ``variables`` where a client needs every node: its second argument gives any server's published port."""
    terminal: Callable[[ServerSpec, Mapping[str, str], bool], tuple[tuple[str, ...], dict[str, str]]] | None = None
    """What ``sim shell`` opens: (server, secrets, as administrator) → command line and environment."""
    console: tuple[str, str] | None = None
    """The name of its web console, and the port that serves it."""
    web_page: tuple[str, str] | None = None
    """Port and path of a page that the dashboard links to, where it has no ``console``."""
    logs_requests: bool = False
    """Its log lines name the request that they are about."""
    stores_traces: bool = False
    """Its client is a :class:`sim.servers.protocols.trace_protocol.TraceServer`."""
