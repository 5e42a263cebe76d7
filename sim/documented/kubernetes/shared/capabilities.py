"""What scenarios cannot do in a cluster of the user's, each with the reason."""

from __future__ import annotations

from collections.abc import Mapping

from sim.stacks.capabilities import Capability

_NOT_OURS = "it holds servers down or changes their settings, and this cluster is yours: sim verify --context drills it"

LACKS: Mapping[Capability, str] = {
    **dict.fromkeys(
        (Capability.FAULTS, Capability.PACKET_FAULTS, Capability.POD_CHANGES, Capability.SPARE_CONTAINERS), _NOT_OURS
    ),
    **dict.fromkeys(
        (Capability.POLICIES, Capability.BARE_NETWORK),
        "it changes network policies, and these are yours: sim verify --context measures them as they are",
    ),
    **dict.fromkeys((Capability.CLUSTER, Capability.EMPTY_CLUSTER), "it needs a cluster of sim's own: omit --context"),
    Capability.STOCK_SERVERS: "it starts a container of its own, and tests nothing of the cluster",
    Capability.POWER_LOSS: "it cuts the power of volumes, and these are yours",
    Capability.PLANNED_SERVERS: "it is not made for a cluster, where your manifests configure servers and names",
    Capability.EVERY_SERVER: "it expects every documented server, and sim sees only some namespaces",
    Capability.USAGE: "it measures the machine under the servers, which sim does not see",
}
