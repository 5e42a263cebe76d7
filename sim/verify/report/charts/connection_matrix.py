"""Step 4's connections in the isolation matrix. In a large one, workloads that fare alike share a row or a column."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from markupsafe import Markup

from sim.report.charts.isolation import DIFFERENCES, AccessResult, State, state_of
from sim.report.charts.isolation_matrix import isolation_matrix
from sim.verify.events.operations import STRANGER
from sim.verify.report.pictures.connections import ProbedConnection

_MAX_UNMERGED_WORKLOADS = 12
_MAX_LISTED_ITEMS = 3
_Profile = dict[tuple[str, int], State]
"""The outcomes of one workload's probes, by the workload at the other end and the port."""


@dataclass(frozen=True, slots=True)
class Matrix:
    """The drawn matrix. ``rows`` and ``columns``: the workloads behind each heading that stands for several."""

    picture: Markup
    caption: str
    rows: Mapping[str, Sequence[str]]
    columns: Mapping[str, Sequence[str]]


def connection_matrix(connections: Sequence[ProbedConnection], names: Mapping[str, str]) -> Matrix:
    """Draws the connections. ``names``: the short name of each workload."""
    connections = [_with_short_names(connection, names) for connection in connections]
    sources: dict[str, _Profile] = defaultdict(dict)
    targets: dict[str, _Profile] = defaultdict(dict)
    for connection in connections:
        sources[connection.source][connection.target, connection.port] = _state(connection)
        targets[connection.target][connection.source, connection.port] = _state(connection)
    rows = _headings(sources)
    columns = _headings(targets)
    return Matrix(
        picture=isolation_matrix(_cells(connections, rows, columns), most_differences=_MAX_LISTED_ITEMS, flat=True),
        caption=_caption(Counter(map(_state, connections))),
        rows=_shared(rows),
        columns=_shared(columns),
    )


def _with_short_names(connection: ProbedConnection, names: Mapping[str, str]) -> ProbedConnection:
    return replace(
        connection,
        source=names.get(connection.source, connection.source),
        target=names.get(connection.target, connection.target),
    )


def _state(connection: ProbedConnection) -> State:
    return state_of(documented=connection.expected_open, let_in=connection.is_open)


def _cells(
    connections: Sequence[ProbedConnection], rows: Mapping[str, Sequence[str]], columns: Mapping[str, Sequence[str]]
) -> list[AccessResult]:
    """One for each row, column, port and outcome. The unexpected ones come first, and so do their rows."""
    row_of = {name: heading for heading, names in rows.items() for name in names}
    column_of = {name: heading for heading, names in columns.items() for name in names}
    reasons_by_cell: dict[tuple[str, str, int, State], list[str]] = defaultdict(list)
    for connection in connections:
        cell = (row_of[connection.source], column_of[connection.target], connection.port, _state(connection))
        reasons_by_cell[cell].append(connection.why)
    cells = [
        AccessResult(
            source=row,
            target=column,
            group="",
            what=f"port {port}",
            state=state,
            code="",
            note="; ".join(list(dict.fromkeys(reasons))[:_MAX_LISTED_ITEMS]),
            basis="expected",
        )
        for (row, column, port, state), reasons in reasons_by_cell.items()
    ]
    return sorted(cells, key=lambda cell: (cell.state not in DIFFERENCES, cell.source))


def _shared(headings: Mapping[str, Sequence[str]]) -> dict[str, Sequence[str]]:
    return {heading: names for heading, names in headings.items() if len(names) > 1}


@dataclass(slots=True)
class _Group:
    """Workloads that share a row or a column, and all their probes."""

    names: list[str]
    profile: _Profile

    @property
    def heading(self) -> str:
        first, *others = self.names
        return f"{first} +{len(others)}" if others else first

    def agrees_with(self, name: str, profile: _Profile) -> bool:
        """Whether a workload has the same probes and outcomes, but for those that one would send to itself."""
        for (peer, port), state in profile.items():
            if (peer, port) in self.profile:
                if self.profile[peer, port] is not state:
                    return False
            elif peer not in self.names:
                return False
        return all(peer == name for peer, _ in self.profile.keys() - profile.keys())


def _headings(profiles: Mapping[str, _Profile]) -> dict[str, list[str]]:
    """The workloads under each heading of one axis. On a long axis, those that agree share a heading."""
    is_long = len(profiles) > _MAX_UNMERGED_WORKLOADS
    groups: list[_Group] = []
    for name in sorted(profiles, key=lambda name: (name == STRANGER, name)):
        profile = profiles[name]
        group = None
        if is_long and name != STRANGER:
            group = next((group for group in groups if group.agrees_with(name, profile)), None)
        if group:
            group.names.append(name)
            group.profile.update(profile)
        else:
            groups.append(_Group([name], dict(profile)))
    return {group.heading: group.names for group in groups}


def _caption(counts: Counter[State]) -> str:
    words = {
        State.BREACH: "open that should be closed",
        State.BLOCKED: "closed that should be open",
        State.INCONCLUSIVE: "not checked",
        State.OPEN: "open as expected",
        State.REFUSED: "closed as expected",
    }
    return f"Probes: {', '.join(f'{counts[state]:,} {text}' for state, text in words.items() if counts[state])}."
