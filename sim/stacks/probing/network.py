"""A pod network with policies and probes: that of the running stack, or a small one started for a single purpose."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Protocol as TypingProtocol

from sim.policies.counters import Counters
from sim.policies.nftables import Established
from sim.policies.objects import Direction, PolicyCluster, Protocol
from sim.stacks.probing.calls import Called, CallTarget, Series
from sim.stacks.probing.model import Edge, Listener, ProbeAnswer, ProbeQuestion


class PodNetwork(TypingProtocol):
    """Pods are named ``namespace/name``.

    Raises RigError where the rig cannot act; a dead prober is a result, not an error.
    """

    enforced: bool
    """Whether the topology's policies are enforced here by default; False under ``--no-policies``."""

    @property
    def cluster(self) -> PolicyCluster:
        """The pods, with the labels and policies that were applied last."""
        ...

    def enforce(self, cluster: PolicyCluster, established: Established = Established.SURVIVES) -> None:
        """Apply ``cluster``'s policies in every pod of the network."""
        ...

    def leave_open(self, direction: Direction) -> None:
        """Allow all traffic in that direction; keep the current rules of the other direction."""
        ...

    def remove_policies(self) -> None:
        """Remove all policies from every pod."""
        ...

    def counters(self) -> Mapping[str, Counters]:
        """Pod → packets per rule since the rule was set.

        Pods without a rule table, where nothing is enforced, are left out.
        """
        ...

    def probe(self, questions: Sequence[ProbeQuestion], timeout_s: float) -> tuple[ProbeAnswer, ...]:
        """Run all probes at once; results are in order. A UDP probe needs one of our listeners to confirm arrival."""
        ...

    def listening(self, listeners: Sequence[Listener]) -> AbstractContextManager[None]:
        """Run these listeners inside the ``with`` block. Raises RigError for a port that is taken."""
        ...

    def resolve(self, pod: str, name: str, protocol: Protocol, timeout_s: float) -> ProbeAnswer:
        """Resolve a fully qualified name from inside ``pod``; the addresses are the evidence."""
        ...

    def open_flow(self, edge: Edge, timeout_s: float) -> ProbeAnswer:
        """Open a connection to one of our listeners and keep it open."""
        ...

    def ask_flow(self, edge: Edge, timeout_s: float) -> ProbeAnswer:
        """Check whether that connection still carries bytes both ways. The check leaves it open."""
        ...

    def call(self, pod: str, target: CallTarget, series: Sequence[Series]) -> tuple[tuple[Called, ...], ...]:
        """Send these HTTPS requests from ``pod``, one after the other; returns their results, by series."""
        ...

    def first_packets(self, pod: str, questions: Sequence[ProbeQuestion], timeout_s: float) -> tuple[ProbeAnswer, ...]:
        """Start a container in ``pod`` whose first packets are these probes, and wait until it exits."""
        ...
