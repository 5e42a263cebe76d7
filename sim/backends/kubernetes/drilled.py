"""What ``sim verify`` needs of a cluster beyond the Kubernetes API. Its steps know nothing else of the nodes."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Protocol

from sim.backends.control import HostLoad
from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.resources import Object
from sim.backends.probing.model import Answer, Question
from sim.servers.endpoint import Endpoint
from sim.verdict import Fidelity

STAND_IN = "sim/stand-in"
"""An image that every cluster runs: it answers 200 on its container's ports, and ignores its command."""


@dataclass(frozen=True, slots=True)
class Provided:
    """What runs for an image reference. ``software`` and ``version`` are empty for the very image that was named."""

    fidelity: Fidelity = Fidelity.DOCUMENTED
    software: str = ""
    version: str = ""
    reason: str = ""


class PodProber(Protocol):
    """Sends packets from inside pods, which are named ``namespace/name``. A dead prober is a result, not an error."""

    def probe(self, questions: Sequence[Question], timeout_s: float) -> tuple[Answer, ...]:
        """All at once; the answers are in order."""
        ...

    def resolve(self, pod: str, name: str, timeout_s: float) -> Answer:
        """Ask the cluster's DNS for a fully qualified name; the addresses are the evidence."""
        ...


class DrilledCluster(Protocol):
    """A cluster that belongs to one verification: its nodes may be tainted and drained."""

    @property
    def api(self) -> KubernetesApi:
        """With the administrator's rights."""
        ...

    def image_for(self, reference: str) -> Provided | None:
        """None if nothing can run for it. Raises RigError when an image that had to be built could not be."""
        ...

    def endpoint(self, address: str, port: int) -> Endpoint:
        """Where this process reaches a port of a pod's address. It comes from the node, which no policy blocks."""
        ...

    def kill(self, pod: Object, container: str) -> None:
        """Send SIGKILL to a container. Raises RigError."""
        ...

    def prober(self, pods: Sequence[Object]) -> AbstractContextManager[PodProber]:
        """For these running pods, once the policies that the API server has are in force. Raises RigError."""
        ...

    def host(self) -> HostLoad | None:
        """The CPU time of the machine under the nodes; None if it cannot be read."""
        ...

    def cpu_s(self, pod: Object) -> float:
        """The CPU time of the pod's running containers."""
        ...
