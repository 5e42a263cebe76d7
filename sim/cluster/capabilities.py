"""What sim may do in each kind of cluster that it drills."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum


class Activity(StrEnum):
    """What sim does in a cluster beside its drills. Each needs permissions of its own."""

    OBSERVE = "watch workloads and run sim's own pods"
    PROBE = "probe from inside pods"
    LEDGERS = "log in to the servers"
    SETTINGS = "read the pods' ConfigMaps"
    LOAD = "send load from pods"
    COMMANDS = "run commands in pods"


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """What sim can and may do in a cluster. Each guards the user's cluster, or keeps a result from misleading."""

    deploys_workloads: bool
    """sim applies the manifests. Otherwise it finds workloads that somebody else has deployed."""
    may_change_workloads: bool
    """sim may write to them, run commands in their pods and restart those. Otherwise only as the consent allows."""
    controls_nodes: bool
    """sim has started the control plane and the nodes. It supplies their images, changes them and enters their pods."""
    has_operators: bool
    """The operators and the service mesh that the manifests rely on are there."""
    knows_all_secrets: bool
    """sim can redact whatever a pod prints."""

    @property
    def deploys_on_foreign_nodes(self) -> bool:
        """Whether the workloads have to be confined, and may fail for reasons that lie in the cluster."""
        return self.deploys_workloads and not self.controls_nodes


ON_OWN_CLUSTER = Capabilities(
    deploys_workloads=True, may_change_workloads=True, controls_nodes=True, has_operators=False, knows_all_secrets=True
)
IN_NEW_NAMESPACES = replace(ON_OWN_CLUSTER, controls_nodes=False)
"""What sim can do with ``--context`` and ``--deploy``."""
ON_EXISTING_WORKLOADS = Capabilities(
    deploys_workloads=False,
    may_change_workloads=False,
    controls_nodes=False,
    has_operators=True,
    knows_all_secrets=False,
)
"""What sim can do with ``--context`` alone."""
