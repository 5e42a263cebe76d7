"""Where ``--deploy`` deploys. It loads no client, so that the command line and the options can name it."""

from __future__ import annotations

from dataclasses import dataclass

from sim.cluster.shared.limits import RunLimits


@dataclass(frozen=True, slots=True)
class DeploySite:
    """The cluster that ``--deploy`` deploys to.

    ``storage_class``: the one that all PVCs get; if empty, each keeps its own.
    """

    context: str
    limits: RunLimits
    storage_class: str = ""
    trusted_provisioners: tuple[str, ...] = ()
