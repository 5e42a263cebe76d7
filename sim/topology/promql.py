"""Finds the series that an alert expression needs to fire, with a PromQL parser if one is installed.

Pure functions. A running Prometheus is authoritative: it may have functions that the parser does not know.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any

try:
    import promql_parser as promql
except ImportError:  # older installations lack the parser; Prometheus itself then reports errors
    promql = None  # type: ignore[assignment, unused-ignore]

_UNTOLD = "invalid promql query"
_UNKNOWN_FUNCTION = "unknown function"
_MOST_WAYS = 64
_COMPARISONS = frozenset({"<", "<=", "==", ">=", ">"})
_NAME, _JOB = "__name__", "job"
# These functions return a result when the series is missing.
_OF_ABSENCE = frozenset({"absent", "absent_over_time"})


@dataclass(frozen=True, slots=True)
class Series:
    """What a selector selects: a metric and the ``job`` label it must have, empty for any."""

    metric: str
    job: str = ""

    def __str__(self) -> str:
        return f'{self.metric}{{job="{self.job}"}}' if self.job else self.metric


Way = tuple[Series, ...]


def expression_problem(expression: str) -> str:
    """The error for which Prometheus would refuse the expression, in its own words if available; empty if valid."""
    if promql is None:
        return ""
    try:
        promql.parse(expression)
    except ValueError as error:
        said = str(error)
        if said.startswith(_UNKNOWN_FUNCTION):
            return ""
        return "not a PromQL expression" if said == _UNTOLD else said
    return ""


@dataclass(frozen=True, slots=True)
class Condition:
    """``value operator threshold``, such as ``sum(up) < 3``."""

    value: str
    operator: str
    threshold: float


def parsed(expression: str) -> Any:
    """The syntax tree; None if the expression, or the parser, is not available."""
    if promql is None:
        return None
    try:
        return promql.parse(expression)
    except ValueError:
        return None


def conditions(expression: str) -> tuple[Condition, ...]:
    """The comparisons with a number that the expression consists of; several if they are joined by ``or``."""
    return tuple(_comparisons(parsed(expression)))


def _comparisons(part: Any) -> Iterator[Condition]:
    if type(part).__name__ == "ParenExpr":
        yield from _comparisons(part.expr)
    elif type(part).__name__ == "BinaryExpr":
        operator = str(part.op).strip()
        if operator == "or":
            yield from _comparisons(part.lhs)
            yield from _comparisons(part.rhs)
        elif operator in _COMPARISONS and type(part.rhs).__name__ == "NumberLiteral":
            # The parser writes the empty braces that people leave out.
            yield Condition(re.sub(r"(?<=[\w:])\{\}", "", str(part.lhs)), operator, part.rhs.val)


@cache
def alternatives(expression: str) -> tuple[Way, ...]:
    """The alternatives that make the expression true, each as the series it needs; several if it contains an ``or``.

    Empty if the expression cannot be analysed. An alternative without series needs none.
    """
    if promql is None:
        return ()
    try:
        return _ways(promql.parse(expression))
    except ValueError:
        return ()


def _ways(part: Any) -> tuple[Way, ...]:
    match type(part).__name__:
        case "VectorSelector":
            return (tuple(_series(part)),)
        case "MatrixSelector":
            return _ways(part.vector_selector)
        case "BinaryExpr":
            return _ways_of_both(part)
        case "Call":
            return _together(() if part.func.name in _OF_ABSENCE else part.args)
        case "AggregateExpr" | "ParenExpr" | "UnaryExpr" | "SubqueryExpr":
            return _ways(part.expr)
        case _:  # a number or a string
            return ((),)


def _ways_of_both(part: Any) -> tuple[Way, ...]:
    operator = str(part.op).strip().lower()
    if operator == "unless":
        return _ways(part.lhs)
    if operator == "or":
        return tuple(dict.fromkeys((*_ways(part.lhs), *_ways(part.rhs))))
    return _together((part.lhs, part.rhs))


def _together(parts: Iterable[Any]) -> tuple[Way, ...]:
    """Every combination of one alternative from each part."""
    found: tuple[Way, ...] = ((),)
    for part in parts:
        found = tuple(dict.fromkeys(_joined(before, way) for before in found for way in _ways(part)))
        if len(found) > _MOST_WAYS:
            raise ValueError("too many alternatives")
    return found


def _joined(*ways: Way) -> Way:
    """All series without duplicates, in the order of the expression."""
    return tuple(dict.fromkeys(series for way in ways for series in way))


def _series(selector: Any) -> Iterator[Series]:
    """The selector's series; nothing if it does not select exactly one metric name."""
    equal = {m.name: m.value for m in selector.matchers.matchers if m.op == promql.MatchOp.Equal}
    metric = selector.name or equal.get(_NAME, "")
    if metric:
        yield Series(metric, equal.get(_JOB, ""))
