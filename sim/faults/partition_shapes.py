"""Partition shapes, after Jepsen's nemeses.

Source: jepsen.nemesis (``split-one``, ``bisect``, ``majorities-ring-perfect``), jepsen-io/jepsen.
"""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle
from sim.faults.partition import BlockedPeers, drop_packets
from sim.scenario import ScenarioContext

Sides = tuple[tuple[str, ...], tuple[str, ...]]


def halves(nodes: Sequence[str], rng: random.Random) -> Sides:
    """Two random halves, the smaller one first."""
    order = list(nodes)
    rng.shuffle(order)
    return tuple(order[: len(order) // 2]), tuple(order[len(order) // 2 :])


def fixed_halves(nodes: Sequence[str]) -> Sides:
    """The same two halves each time, in order of name."""
    order = sorted(nodes)
    return tuple(order[: len(order) // 2]), tuple(order[len(order) // 2 :])


def isolated(nodes: Sequence[str], node: str) -> Sides:
    """One node against all the others."""
    return (node,), tuple(other for other in nodes if other != node)


def bridge(nodes: Sequence[str], between: str) -> Sides:
    """Two halves that both still reach ``between``."""
    others = tuple(node for node in nodes if node != between)
    return others[: len(others) // 2], others[len(others) // 2 :]


def majorities_ring(nodes: Sequence[str], rng: random.Random) -> Mapping[str, tuple[str, ...]]:
    """Node → the nodes it no longer receives from: every node sees a majority, and no two see the same one."""
    order = list(nodes)
    rng.shuffle(order)
    size = len(order) // 2 + 1
    deaf: dict[str, tuple[str, ...]] = {}
    for start in range(len(order)):
        window = [order[(start + step) % len(order)] for step in range(size)]
        deaf[window[len(window) // 2]] = tuple(node for node in order if node not in window)
    return deaf


@dataclass(frozen=True, slots=True)
class MajoritiesRing:
    """With three nodes, every pair loses one direction, so no two nodes can communicate."""

    nodes: tuple[str, ...]
    seed: int
    name: str = "majorities ring"

    @property
    def target(self) -> str:
        return ",".join(self.nodes)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        deaf = majorities_ring(self.nodes, random.Random(self.seed))  # noqa: S311 - repeatable, not secret
        blocked = {
            node: BlockedPeers(
                send_to=tuple(other for other in self.nodes if node in deaf[other]), receive_from=deaf[node]
            )
            for node in self.nodes
        }
        return drop_packets(context, self.name, self.target, blocked)
