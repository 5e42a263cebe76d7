"""The isolation matrix: who can access what, documented and observed, as an accessible and printable HTML table.

A cell stands for a pair. Its mark shows the worst result between the two, by shape as well as colour. Hovering over or
focusing a cell shows the questions, answers and packet counts. The Tab key stops only where a pair is not as
documented, because about a thousand are. The table needs no script, which the page's policy forbids.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.report.charts.isolation import DIFFERENCES, AccessResult, State, summary, worded, worst
from sim.report.charts.svg import element

_MOST_DIFFERENCES = 100
_MANY_TARGETS = 16
_LABEL = 40
_MARKS = {State.REFUSED: "·", State.OPEN: "●", State.INCONCLUSIVE: "?", State.BLOCKED: "!", State.BREACH: "✗"}
_CLASSES = {
    State.REFUSED: "closed",
    State.OPEN: "open",
    State.INCONCLUSIVE: "inconclusive",
    State.BLOCKED: "blocked",
    State.BREACH: "breach",
}
_PARTLY, _PARTLY_CLASS = "◐", "open partly"
_LEGEND = (
    ("open", "●", "allowed, as documented"),
    (_PARTLY_CLASS, _PARTLY, "partly allowed, as documented"),
    ("closed", "·", "refused, as documented"),
    ("breach", "✗", "allowed, documented as refused"),
    ("blocked", "!", "refused, documented as allowed"),
    ("inconclusive", "?", "inconclusive answer"),
)

_Pairs = Mapping[tuple[str, str], Sequence[AccessResult]]


@dataclass(frozen=True, slots=True)
class _Axis:
    """The names of one axis in order, the group of each, and the suffix that all share."""

    title: str
    names: tuple[str, ...]
    groups: Mapping[str, str]
    suffix: str

    def label(self, name: str) -> str:
        """The name without its group and the shared suffix, which are shown elsewhere."""
        short = name.removesuffix(self.suffix)
        group = self.groups[name]
        return short.removeprefix(f"{group}/") if group else short

    @property
    def only_group(self) -> str:
        """The group that all names share; empty when there are several."""
        found = set(self.groups.values())
        return found.pop() if len(found) == 1 else ""

    def runs(self) -> list[tuple[str, int]]:
        """Consecutive names of the same group, with their number."""
        found: list[tuple[str, int]] = []
        for name in self.names:
            group = self.groups[name]
            if found and found[-1][0] == group:
                found[-1] = (group, found[-1][1] + 1)
            else:
                found.append((group, 1))
        return found


def isolation_matrix(
    questions: Sequence[AccessResult], *, most_differences: int = _MOST_DIFFERENCES, flat: bool = False
) -> Markup:
    """The differences as text, the table, and the legend. ``flat``: without groups, and the targets sorted."""
    pairs: dict[tuple[str, str], list[AccessResult]] = defaultdict(list)
    for question in questions:
        pairs[question.source, question.target].append(question)
    sources = _axis("from", [(q.source, "" if flat else _namespace(q.source)) for q in questions])
    asked = [(q.target, q.group or _namespace(q.target)) for q in questions]
    targets = _axis("to", sorted({(q.target, "") for q in questions}) if flat else asked)
    turned = len(targets.names) > max(_MANY_TARGETS, 2 * len(sources.names))
    rows, columns = (targets, sources) if turned else (sources, targets)
    cells = {(target, source) if turned else (source, target): results for (source, target), results in pairs.items()}
    table = element(
        "table", _head(rows, columns), *_body(rows, columns, cells), class_="access", aria_label=summary(questions)
    )
    scroll = element(
        "div", table, class_="access-scroll", tabindex="0", role="group", aria_label="the matrix, scrollable"
    )
    return Markup("").join((_differences(questions, most_differences), scroll, _legend(questions)))


def common_suffix(names: Sequence[str]) -> str:
    """The suffix shared by all names, from a hyphen on. It is shown once instead of in every heading."""
    if len(names) < 2:
        return ""
    parts = [name.split("-") for name in names]
    shared = 0
    while all(len(p) > shared + 1 and p[-shared - 1] == parts[0][-shared - 1] for p in parts):
        shared += 1
    return "-" + "-".join(parts[0][-shared:]) if shared else ""


def _label(name: str) -> str:
    """Shortens a long name in the middle, because both its ends are needed to recognise it."""
    half = _LABEL // 2
    return name if len(name) <= _LABEL else f"{name[:half]}…{name[-half:]}"


def _axis(title: str, members: Iterable[tuple[str, str]]) -> _Axis:
    groups = dict(members)
    order = list(dict.fromkeys(groups.values()))
    names = tuple(sorted(groups, key=lambda name: order.index(groups[name])))
    return _Axis(title, names, groups, common_suffix(names))


def _namespace(name: str) -> str:
    """The namespace of a pod's full name; a path or a plain name has none."""
    namespace, slash, rest = name.partition("/")
    return namespace if slash and namespace and rest and "/" not in rest and " " not in name else ""


def _head(rows: _Axis, columns: _Axis) -> Markup:
    corner = f"{rows.title} ↓ {columns.title} →"
    if columns.suffix:
        corner += f" <name>{columns.suffix}"
    if columns.only_group:
        corner += f" on {columns.only_group}"
    grouped = any(columns.groups.values()) and not columns.only_group
    names = [
        element("th", element("span", _label(columns.label(name))), scope="col", title=name) for name in columns.names
    ]
    head = [element("tr", element("th", corner, scope="col", class_="corner"), *names)]
    if grouped:
        spans = [
            element("th", group, colspan=count, scope="colgroup", class_="group", title=group)
            for group, count in columns.runs()
        ]
        head.insert(0, element("tr", element("td", "", class_="corner"), *spans))
    return element("thead", *head)


def _body(rows: _Axis, columns: _Axis, cells: _Pairs) -> list[Markup]:
    """One table section for each group of rows."""
    bodies: list[Markup] = []
    begin = 0
    for group, count in rows.runs():
        lines = [_row(name, rows, columns, cells) for name in rows.names[begin : begin + count]]
        if group:
            wide = element("th", group, colspan=len(columns.names) + 1, scope="rowgroup", class_="group")
            lines.insert(0, element("tr", wide))
        bodies.append(element("tbody", *lines))
        begin += count
    return bodies


def _row(name: str, rows: _Axis, columns: _Axis, cells: _Pairs) -> Markup:
    mine = [q for column in columns.names for q in cells.get((name, column), ())]
    label = f"{name}: {summary(mine)}"
    heading = element("button", _label(rows.label(name)), type="button", aria_label=label, tabindex="-1")
    tip = _tip(name, _counted(mine))
    return element(
        "tr",
        element("th", heading, tip, scope="row", title=name),
        *(_cell(name, column, cells.get((name, column), ())) for column in columns.names),
    )


def _cell(row: str, column: str, results: Sequence[AccessResult]) -> Markup:
    if not results:
        return element("td", "", class_="untested")
    states = {question.state for question in results}
    state = worst(states)
    partly = states == {State.OPEN, State.REFUSED}
    mark, class_ = (_PARTLY, _PARTLY_CLASS) if partly else (_MARKS[state], _CLASSES[state])
    tip = _tip(f"{results[0].source} → {results[0].target}", _answers(results))
    if state is State.REFUSED:
        return element("td", element("span", mark), tip, class_=class_)
    label = f"{row}, {column}: {worded(state, results[0].basis)}"
    button = element("button", mark, type="button", aria_label=label, tabindex="-1" if state is State.OPEN else "0")
    return element("td", button, tip, class_=class_)


def _tip(title: str, lines: Iterable[str]) -> Markup:
    """A tooltip, shown while its cell is hovered over or focused."""
    return element(
        "span", element("b", title), *(element("span", line) for line in lines), class_="tip", role="tooltip"
    )


def _answers(results: Sequence[AccessResult]) -> list[str]:
    """The questions, grouped by answer, the worst first."""
    together: dict[tuple[State, str, str], list[str]] = defaultdict(list)
    for question in results:
        together[question.state, question.answer, question.note].append(question.request)
    order = sorted(together, key=lambda key: list(State).index(key[0]), reverse=True)
    return [f"{', '.join(together[key])}: {key[1]}{f'; {key[2]}' if key[2] else ''}" for key in order]


def _counted(results: Sequence[AccessResult]) -> list[str]:
    counts: dict[State, int] = defaultdict(int)
    for question in results:
        counts[question.state] += 1
    return [f"{counts[state]} {worded(state, results[0].basis)}" for state in reversed(State) if counts[state]]


def _differences(questions: Sequence[AccessResult], most: int) -> Markup:
    """The differences as text before the table, so that readers who cannot see the table miss nothing important."""
    differing = sorted((q for q in questions if q.state in DIFFERENCES), key=lambda q: q.state is State.BLOCKED)
    if not differing:
        return Markup("")
    lines = [_difference(question) for question in differing[:most]]
    if len(differing) > most:
        lines.append(element("li", f"{len(differing) - most} more in the table", class_="quiet"))
    return element("ul", *lines, class_="differences", aria_label=f"differences from what is {differing[0].basis}")


def _difference(question: AccessResult) -> Markup:
    mark = element("span", _MARKS[question.state], class_=f"mark {_CLASSES[question.state]}", aria_hidden="true")
    note = element("span", question.note, class_="under") if question.note else Markup("")
    return element("li", mark, element("span", str(question), note))


def _legend(questions: Sequence[AccessResult]) -> Markup:
    states = {_CLASSES[question.state] for question in questions}
    if {"open", "closed"} <= states:
        states.add(_PARTLY_CLASS)
    shown = [
        element(
            "li",
            element("span", mark, class_=f"mark {class_}", aria_hidden="true"),
            f" {worded(words, questions[0].basis)}",
        )
        for class_, mark, words in _LEGEND
        if class_ in states
    ]
    return element("ul", *shown, class_="access-legend")
