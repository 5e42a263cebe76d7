"""The backends, by the names that the command line uses."""

from __future__ import annotations

from sim.documented.backends.interface import Backend
from sim.documented.compose.backend import Compose
from sim.documented.containers.backend import Containers
from sim.documented.kubernetes.backend import Kubernetes

BACKENDS: dict[str, Backend] = {
    "docker": Containers(),
    "kubernetes": Kubernetes(),
    "compose": Compose(),
}
WITH_THEIR_OWN_OPTION = ("kubernetes", "compose")
"""``--on`` and ``--compose`` choose these, and ``--runtime`` any other."""


def runtimes() -> tuple[str, ...]:
    return tuple(name for name in BACKENDS if name not in WITH_THEIR_OWN_OPTION)
