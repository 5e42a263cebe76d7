"""Step 4's connections in the isolation matrix. In a large one, workloads that fare alike share a row or a column."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.report.charts.isolation import DIFFERENCES, AccessResult, State, state_of
from sim.report.charts.isolation_matrix import isolation_matrix
from sim.verify.events.operations import STRANGER
from sim.verify.report.pictures.connections import Connection

_MOST_UNMERGED = 12
_MOST_LISTED = 3
_Profile = dict[tuple[str, int], State]


@dataclass(frozen=True, slots=True)
class Matrix:
    """``rows`` and ``columns``: the workloads behind each heading that stands for several."""

    picture: Markup
    caption: str
    rows: Mapping[str, Sequence[str]]
    columns: Mapping[str, Sequence[str]]


def connection_matrix(connections: Sequence[Connection], names: Mapping[str, str]) -> Matrix:
    states = [state_of(documented=each.expected_open, let_in=each.is_open) for each in connections]
    sources: dict[str, _Profile] = defaultdict(dict)
    targets: dict[str, _Profile] = defaultdict(dict)
    for each, state in zip(connections, states, strict=True):
        source, target = names.get(each.source, each.source), names.get(each.target, each.target)
        sources[source][target, each.port] = targets[target][source, each.port] = state
    rows, columns = _merged(sources), _merged(targets)
    row_of, column_of = ({one: label for label, own in each.items() for one in own} for each in (rows, columns))
    cells: dict[tuple[str, str, int, State], dict[str, None]] = defaultdict(dict)
    for each, state in zip(connections, states, strict=True):
        ends = row_of[names.get(each.source, each.source)], column_of[names.get(each.target, each.target)]
        cells[*ends, each.port, state][each.why] = None
    questions = [
        AccessResult(source, target, "", f"port {port}", state, "", "; ".join(list(whys)[:_MOST_LISTED]), "expected")
        for (source, target, port, state), whys in cells.items()
    ]
    questions.sort(key=lambda each: (each.state not in DIFFERENCES, each.source))  # their rows come first
    picture = isolation_matrix(questions, most_differences=_MOST_LISTED, flat=True)
    several = ({label: own for label, own in each.items() if len(own) > 1} for each in (rows, columns))
    return Matrix(picture, _caption(Counter(states)), *several)


def _merged(profiles: Mapping[str, _Profile]) -> dict[str, list[str]]:
    groups: list[tuple[_Profile, list[str]]] = []
    for name in sorted(profiles, key=lambda each: (each == STRANGER, each)):
        own, may_merge = profiles[name], len(profiles) > _MOST_UNMERGED and name != STRANGER
        if alike := next((each for each in groups if may_merge and _agree(name, own, *each)), None):
            alike[0].update(own)
            alike[1].append(name)
        else:
            groups.append((dict(own), [name]))
    return {f"{own[0]} +{len(own) - 1}" if own[1:] else own[0]: own for _, own in groups}


def _agree(name: str, own: _Profile, others: _Profile, members: Sequence[str]) -> bool:
    """The same probes with the same outcomes, but for those that one would have had to send to itself."""
    if any(others.get(key, state if key[0] in members else None) is not state for key, state in own.items()):
        return False
    return all(other == name for other, _ in others.keys() - own.keys())


def _caption(counts: Counter[State]) -> str:
    words = {
        State.BREACH: "open that should be closed",
        State.BLOCKED: "closed that should be open",
        State.INCONCLUSIVE: "not checked",
        State.OPEN: "open as expected",
        State.REFUSED: "closed as expected",
    }
    return f"Probes: {', '.join(f'{counts[state]:,} {text}' for state, text in words.items() if counts[state])}."
