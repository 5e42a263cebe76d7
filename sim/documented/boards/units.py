"""Derives the unit of a PromQL expression from the names of its metrics, which end in their base unit."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from typing import Any

from sim.documented.boards.model import Unit
from sim.topology.promql import parsed

_SUFFIX = re.compile(r"_(total|bucket|sum|count|info)$")
_PER_SECOND = frozenset({"rate", "irate", "deriv"})
_COUNTING = frozenset({"changes", "resets", "count_over_time"})


@dataclass(frozen=True, slots=True)
class _Dimension:
    """Powers of seconds and bytes. ``share``: a quotient of equal dimensions; ``literal``: a number by itself."""

    seconds: int = 0
    bytes: int = 0
    share: bool = False
    literal: float | None = None


_UNITS: dict[tuple[int, int], tuple[Unit, ...]] = {
    (0, 0): ("none",),
    (1, 0): ("s",),
    (0, 1): ("bytes",),
    (-1, 1): ("Bps",),
    (-1, 0): ("ops", "reqps"),
}


def units_of(expression: str) -> tuple[Unit, ...]:
    """The units that fit, the most general first. Empty if the expression does not tell."""
    tree = parsed(expression)
    found = None if tree is None else _dimension(tree)
    if found is None:
        return ()
    if found.share:
        return ("percent",) if found.literal == 100 else ("percentunit",)
    return _UNITS.get((found.seconds, found.bytes), ())


def _dimension(part: Any) -> _Dimension | None:
    found: _Dimension | None = None
    match type(part).__name__:
        case "NumberLiteral":
            found = _Dimension(literal=part.val)
        case "VectorSelector":
            found = _of_metric(part.name or "")
        case "MatrixSelector":
            found = _dimension(part.vector_selector)
        case "AggregateExpr":
            found = _Dimension() if str(part.op) == "count" else _dimension(part.expr)
        case "ParenExpr" | "UnaryExpr" | "SubqueryExpr":
            found = _dimension(part.expr)
        case "Call":
            found = _of_call(part.func.name, part.args)
        case "BinaryExpr":
            found = _of_both(str(part.op).strip(), _dimension(part.lhs), _dimension(part.rhs))
    return found


def _of_metric(name: str) -> _Dimension:
    """``x_seconds_count`` and buckets are numbers of observations, ``x_seconds_sum`` and ``_total`` are seconds."""
    base = _SUFFIX.sub("", name)
    if name.endswith(("_count", "_bucket", "_info")):
        return _Dimension()
    return _Dimension(seconds=int(base.endswith("_seconds")), bytes=int("bytes" in base.split("_")))


def _of_call(name: str, arguments: list[Any]) -> _Dimension | None:
    if name == "vector":
        return _dimension(arguments[0])
    if name in _COUNTING:
        return _Dimension()
    if name == "histogram_quantile":
        metric = re.search(r"([a-zA-Z_:][\w:]*)_bucket", str(arguments[1]))
        return _of_metric(metric[1]) if metric else None
    if not arguments:
        return None
    inner = _dimension(arguments[0])
    if inner is not None and name in _PER_SECOND:
        # Seconds a second, such as processor time, are a share.
        return replace(inner, seconds=inner.seconds - 1, share=inner.seconds == 1)
    return inner


def _of_both(operator: str, left: _Dimension | None, right: _Dimension | None) -> _Dimension | None:
    if left is None or right is None:
        return None
    if operator == "/":
        if right.literal is not None:
            return left
        seconds, size = left.seconds - right.seconds, left.bytes - right.bytes
        return _Dimension(seconds, size, share=not (seconds or size))
    if operator == "*":
        number, other = (left, right) if left.literal is not None else (right, left)
        if other.share:
            return replace(other, literal=number.literal)
        return _Dimension(left.seconds + right.seconds, left.bytes + right.bytes)
    # A count that is divided by a number of seconds shows its unit only in the rate that it replaces.
    replaces_rate = operator == "or" and left == _Dimension() and right == _Dimension(seconds=-1)
    return right if left.literal is not None or replaces_rate else left
