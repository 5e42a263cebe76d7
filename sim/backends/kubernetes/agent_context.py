"""What the parts of the agent work with: the one process that is all nodes, the network and the operators."""

from __future__ import annotations

import threading
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.cache import Cache
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.resources import Object

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class AgentContext:
    cluster: Cluster
    api: KubernetesApi
    cache: Cache
    engine: docker.DockerClient
    stopping: threading.Event


class PodNetworking(Protocol):
    """What a node asks of the network, as a kubelet asks its plug-in. Called from many threads; raises SimError."""

    def resolv_conf(self, pod: Object) -> str:
        """The text of ``/etc/resolv.conf`` in each of the pod's containers."""
        ...

    def attach(self, pod: Object, address: str) -> None:
        """Returns once policies and Service addresses are in force in the pod, and its peers accept it.

        Called when its pause container runs and before any other does; again for each pod that a new agent finds.
        """
        ...

    def detach(self, pod: Object) -> None:
        """Returns once no policy knows the pod's address any more, so that another pod can have it."""
        ...
