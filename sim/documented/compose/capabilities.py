"""What cannot be tried on a Compose project."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.backends.interface import NO_CLUSTER
from sim.stacks.capabilities import Capability

LACKS: Mapping[Capability, str] = {
    **NO_CLUSTER,
    **dict.fromkeys(
        (Capability.FAULTS, Capability.PACKET_FAULTS, Capability.POD_CHANGES, Capability.SPARE_CONTAINERS),
        "containers of a Compose project are not stopped, changed or replaced",
    ),
    **dict.fromkeys((Capability.POLICIES, Capability.BARE_NETWORK), "a Compose project enforces no network policies"),
    Capability.POWER_LOSS: "containers of a Compose project are not stopped, changed or replaced",
    Capability.STOCK_SERVERS: "no container is added to a Compose project",
    Capability.NAMESPACED_NAMES: "Compose gives each service's short name to every namespace",
}
