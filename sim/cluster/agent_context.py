"""What the parts of the agent work with: the process that is to a cluster what a cloud and its operators are."""

from __future__ import annotations

import threading
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.cluster.api import KubernetesApi
from sim.cluster.cache import Cache
from sim.cluster.cluster import Cluster

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class AgentContext:
    cluster: Cluster
    api: KubernetesApi
    cache: Cache
    engine: docker.DockerClient
    stopping: threading.Event
