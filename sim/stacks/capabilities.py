"""What a scenario may need of the place where it runs, beyond its servers.

A scenario states its ``capabilities``, a backend those that it lacks; what cannot be tried is left out with the reason.
"""

from __future__ import annotations

from enum import StrEnum


class Capability(StrEnum):
    """The first eight are parts of :class:`sim.stacks.control.Control`."""

    FAULTS = "faults"
    """Kill, stop, pause and limit containers, and store how to undo that."""
    PACKET_FAULTS = "packet-faults"
    """Drop and delay packets in a pod's network namespace."""
    POD_CHANGES = "pod-changes"
    """Add, replace and remove pods."""
    SPARE_CONTAINERS = "spare-containers"
    """Run a server's image beside the stack."""
    STOCK_SERVERS = "stock-servers"
    """Start a server beside the stack as a manifest would, through its image's entrypoint."""
    POWER_LOSS = "power-loss"
    """Restart servers on disks that can lose what was not synced."""
    POLICIES = "policies"
    """Probe the stack's pods under its network policies, and change those."""
    BARE_NETWORK = "bare-network"
    """Try policies on a separate network of empty pods."""

    NAMESPACED_NAMES = "namespaced-names"
    """A short host name resolves only within its namespace."""
    PLANNED_SERVERS = "planned-servers"
    """The servers run as sim's plan configures them, and ask the engine's DNS server."""
    EVERY_SERVER = "every-server"
    """No kind of server that the topology documents is missing."""
    USAGE = "usage"
    """The servers are reached directly, and their use of CPU and memory can be read."""
    CLUSTER = "cluster"
    """``context.cluster``, a Kubernetes cluster."""
    EMPTY_CLUSTER = "empty-cluster"
    """A cluster without the platform, whose namespaces a scenario may remove."""
