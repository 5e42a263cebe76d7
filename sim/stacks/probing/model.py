"""One probe of one edge and its result.

A dropped packet means denied; a refused connection means the server is down.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sim.policies.objects import Protocol

NODE = "node"
"""A probe source that is not a pod: the node, where kubelet probes and this rig's own clients originate."""


NO_GREETING = "no greeting"
"""Evidence for a connection that opened but on which the server then sent nothing."""

NO_REPLY = "the receiver has it; its reply did not come back"
"""Evidence for a datagram that arrived although its reply did not come back."""


class Reach(StrEnum):
    """The result of a probe. DROPPED: no reply in time and, for UDP, no datagram seen at the receiver."""

    CONNECTED = "connected"
    REFUSED = "refused"
    DROPPED = "dropped"
    NO_ROUTE = "no route"
    NAME_NOT_FOUND = "name not found"
    PROBER_FAILED = "prober failed"


@dataclass(frozen=True, slots=True, order=True)
class Edge:
    """``source`` and ``target`` are pods as ``namespace/name``; a source may be NODE, a target any address."""

    source: str
    target: str
    protocol: Protocol
    port: int

    def __str__(self) -> str:
        return f"{self.source} → {self.target} {self.protocol} {self.port}"


@dataclass(frozen=True, slots=True)
class ProbeQuestion:
    """``hello`` None: a connection is enough.

    Otherwise send it (empty: send nothing) and wait for the server's answer.
    """

    edge: Edge
    hello: str | None = None


@dataclass(frozen=True, slots=True)
class ProbeAnswer:
    """``evidence`` is what the probe received: a greeting, the kernel's error text, or addresses."""

    reach: Reach
    elapsed_ms: float
    evidence: str = ""


@dataclass(frozen=True, slots=True, order=True)
class Listener:
    """A test listener that the rig opens in a pod. It replies, which proves that the port is reachable."""

    pod: str
    protocol: Protocol
    port: int
