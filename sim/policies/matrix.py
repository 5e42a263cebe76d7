"""Prints the table of allowed connections in 80 columns: a matrix, then the open ports of partly allowed pairs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.policies.objects import Direction
from sim.policies.places import by_namespace, listed, split_place
from sim.policies.table import PolicyEdge, Table
from sim.support.wording import counted
from sim.support.wrapping import COLUMNS, wrapped

_NAME_COLUMNS = 34
_ALL, _SOME, _NONE, _ITSELF = "✓", "◐", "✗", "·"
_LEGEND = f"{_ALL} every port   {_SOME} some ports (below)   {_NONE} none   {_ITSELF} itself"
_Pairs = dict[tuple[str, str], list[PolicyEdge]]


def matrix_text(table: Table) -> str:
    """Rows are sources, columns are numbered destinations; both are grouped by namespace."""
    pairs: _Pairs = defaultdict(list)
    for edge in table.edges:
        pairs[edge.source, edge.destination].append(edge)
    places = [place for members in by_namespace(table.places).values() for place in members]
    parts = [_summary(table), *_blocks(places, pairs), _LEGEND, *_ranges(table)]
    parts += [*_partly(places, pairs), *_policies(table)]
    return "\n".join(line.rstrip() for part in parts for line in part.splitlines()) + "\n"


def _summary(table: Table) -> str:
    allowed = sum(edge.decision.allowed for edge in table.edges)
    cluster = table.cluster
    counts = [(len(cluster.pods), "pod"), (len(cluster.namespaces), "namespace"), (len(cluster.policies), "policy")]
    words = ", ".join(counted(number, word) for number, word in counts)
    return f"{words}: {allowed} of {len(table.edges)} edges allowed\n\n"


def _blocks(places: Sequence[str], pairs: _Pairs) -> Iterator[str]:
    """The matrix in blocks: as many columns as fit, then the next columns below."""
    width = len(str(len(places))) + 1  # a number and the space before it
    per_block = (COLUMNS - _NAME_COLUMNS - 1 - width) // width
    for start in range(0, len(places), per_block):
        columns = places[start : start + per_block]
        head = "".join(f"{start + number:>{width}}" for number in range(1, len(columns) + 1))
        lines = [f"{'from ↓  to →':<{width + 1 + _NAME_COLUMNS}}{head}"]
        shown_namespace = ""
        for row, source in enumerate(places, 1):
            namespace, name = split_place(source)
            if namespace != shown_namespace:
                lines.append(f" {namespace}")
                shown_namespace = namespace
            marks = "".join(f"{_mark(source, column, pairs):>{width}}" for column in columns)
            lines.append(f"{row:>{width}} {_clipped(name):<{_NAME_COLUMNS}}{marks}")
        yield "\n".join(lines) + "\n\n"


def _mark(source: str, destination: str, pairs: _Pairs) -> str:
    if source == destination:
        return _ITSELF
    verdicts = {edge.decision.allowed for edge in pairs.get((source, destination), ())}
    if not verdicts:  # both are outside the cluster, where no policy applies
        return ""
    return _SOME if len(verdicts) == 2 else _ALL if verdicts == {True} else _NONE


def _ranges(table: Table) -> Iterator[str]:
    """The address blocks that share one row."""
    for each in table.ranges:
        if len(each.cidrs) > 1:
            yield f"\n{each.name} stands for\n{wrapped(', '.join(each.cidrs))}"


def _partly(places: Sequence[str], pairs: _Pairs) -> Iterator[str]:
    """For each destination, the sets of open ports and the sources that may use them."""
    for number, destination in enumerate(places, 1):
        sources: dict[tuple[str, ...], list[str]] = defaultdict(list)
        for source in places:
            if _mark(source, destination, pairs) == _SOME:
                ports = tuple(str(edge.asked) for edge in pairs[source, destination] if edge.decision.allowed)
                sources[ports].append(source)
        if sources:
            yield f"\n{_SOME} to {number} {destination}"
        for ports, names in sources.items():
            yield wrapped(f"{', '.join(ports)} from {listed(names)}")


def _policies(table: Table) -> Iterator[str]:
    """The pods that each policy isolates: this explains rows or columns that are closed entirely."""
    if table.cluster.policies:
        yield "\nPolicies"
    for policy in table.cluster.policies:
        pods = [pod.full_name for pod in table.cluster.pods if policy.selects(pod)]
        types = " and ".join(str(direction) for direction in Direction if direction in policy.policy_types)
        added = f" (added: {policy.added})" if policy.added else ""
        yield wrapped(f"{policy.full_name}{added} isolates {types} of {listed(pods) or 'no pod here'}")


def _clipped(name: str) -> str:
    """Shorten a long name in the middle, because names often differ only at the end."""
    half = (_NAME_COLUMNS - 1) // 2
    return name if len(name) <= _NAME_COLUMNS else f"{name[:half]}…{name[-half:]}"
