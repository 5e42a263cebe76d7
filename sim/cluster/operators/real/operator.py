"""The record of a real operator."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import yaml

from sim.cluster.resources import Object
from sim.topology.model import Topology

_RBAC = "rbac.authorization.k8s.io"


@dataclass(frozen=True, slots=True)
class ClusterPurpose:
    """What a cluster was made for. Its LoadBalancer Services get their connections from ``load_balancer``."""

    topology: Topology
    load_balancer: str


@dataclass(frozen=True, slots=True)
class RealOperator:
    """All that sim needs to install one."""

    name: str
    """As ``--with`` takes it."""
    product: str
    """As a sentence names it."""
    groups: tuple[str, ...]
    """The API groups of its custom resources."""
    components: tuple[str, ...]
    """Its images in the lock file. The ``go_files`` of the first are its makers' manifests."""
    objects: Callable[[Path], list[Object]]
    """From a folder with those files to the objects to apply."""
    canary: Object | None = None
    """A valid object that its webhooks see. They work once a dry run of this is accepted."""
    on_platform: Callable[[list[Object], ClusterPurpose], list[Object]] | None = None
    """Adapts the objects to the rendered tree. Custom resources among them are created once the operator is ready."""


def read_objects(file: Path) -> list[Object]:
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    return [found for found in yaml.load_all(file.read_bytes(), loader) if found]


def service_account(name: str, namespace: str, *, cluster_role: str) -> list[Object]:
    own = {"name": name, "namespace": namespace}
    return [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": own},
        {
            "apiVersion": f"{_RBAC}/v1",
            "kind": "ClusterRoleBinding",
            "metadata": {"name": name},
            "roleRef": {"apiGroup": _RBAC, "kind": "ClusterRole", "name": cluster_role},
            "subjects": [{"kind": "ServiceAccount", **own}],
        },
    ]
