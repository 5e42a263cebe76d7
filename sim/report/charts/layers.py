"""Places the nodes of a directed graph in columns, so that its edges run from left to right and past no node."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from statistics import fmean

from sim.manifests.discover.connections.dependencies import reachable

ROW, _PASSAGE = 35.0, 10.0
_GAP = 14.0
MANY_EDGES = 6
"""A node with more incoming edges is placed after the others, which can then stay beside their only neighbour."""

Slot = tuple[int, str]
"""A column, and the node in it or the node to which edges pass through it."""
_Edges = Mapping[str, Collection[str]]


@dataclass(frozen=True, slots=True)
class Layout:
    """``y``: the middle of each slot."""

    column: Mapping[str, int]
    y: Mapping[Slot, float]

    @property
    def columns(self) -> int:
        return max(self.column.values()) + 1

    @property
    def height(self) -> float:
        return max(self.y.values()) + ROW / 2

    def route(self, source: str, target: str) -> list[Slot]:
        return _route(source, target, self.column)


def laid_out(edges: _Edges, columns: int) -> Layout:
    """``edges`` has every node as a key. Parts that are not connected stand side by side within ``columns``."""
    column: dict[str, int] = {}
    y: dict[Slot, float] = {}
    left, top, height = 0, 0.0, 0.0
    for part in sorted(_parts(edges), key=len, reverse=True):
        own = _one_part({each: edges[each] for each in part})
        if left and left + own.columns > columns:
            gap = _GAP if height > ROW else 0
            left, top, height = 0, top + height + gap, 0.0
        column |= {name: left + at for name, at in own.column.items()}
        y |= {(left + at, name): top + middle for (at, name), middle in own.y.items()}
        left, height = left + own.columns, max(height, own.height)
    return Layout(column, y)


def _parts(edges: _Edges) -> Iterator[list[str]]:
    neighbours = {name: set(own) for name, own in edges.items()}
    for source, targets in edges.items():
        for target in targets:
            neighbours[target].add(source)
    placed: set[str] = set()
    for name in sorted(edges):
        if name not in placed:
            part = reachable(name, neighbours) | {name}
            placed |= part
            yield sorted(part)


def _columns(edges: _Edges) -> dict[str, int]:
    """As far right as its edges allow. The nodes of a cycle share a column."""
    below = {name: reachable(name, edges) | {name} for name in edges}
    depth: dict[str, int] = {}
    for name in sorted(edges, key=lambda each: len(below[each])):
        depth[name] = max((depth[each] + 1 for each in below[name] if name not in below[each]), default=0)
    deepest = max(depth.values())
    return {name: deepest - depth[name] for name in edges}


def _route(source: str, target: str, column: Mapping[str, int]) -> list[Slot]:
    passed = range(column[source] + 1, column[target])
    return [(column[source], source), *((at, target) for at in passed), (column[target], target)]


def _one_part(edges: _Edges) -> Layout:
    column, incoming = _columns(edges), Counter(each for own in edges.values() for each in own)
    before: dict[Slot, set[Slot]] = {(at, name): set() for name, at in column.items()}
    for source, targets in edges.items():
        for target in (each for each in targets if column[each] > column[source]):
            for left, right in pairwise(_route(source, target, column)):
                before.setdefault(right, set()).add(left)
    by_column: dict[int, list[Slot]] = defaultdict(list)
    for slot in sorted(before):
        by_column[slot[0]].append(slot)
    y: dict[Slot, float] = {}
    for at, slots in by_column.items():
        heights = {each: ROW if column[each[1]] == at else _PASSAGE for each in slots}
        wanted = {each: fmean(y[one] for one in before[each]) for each in slots if before[each]}
        shared = {each for each in slots if incoming[each[1]] > MANY_EDGES and len(before[each]) > 1}
        ordered = sorted(slots, key=lambda each: (each not in wanted, each in shared, wanted.get(each, 0.0)))
        y |= _stacked(ordered, wanted, heights)
    return Layout(column, y)


def _stacked(slots: Sequence[Slot], wanted: Mapping[Slot, float], heights: Mapping[Slot, float]) -> dict[Slot, float]:
    """Each where it is wanted, or just below the one before it."""
    y, bottom = {}, 0.0
    for each in slots:
        y[each] = max(wanted.get(each, 0.0), bottom + heights[each] / 2)
        bottom = y[each] + heights[each] / 2
    return y
