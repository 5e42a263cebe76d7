"""Evaluates the part of PromQL that the boards use, on modelled servers.

They keep no history, so a range covers all the time since they started: ``rate`` is an average over that time,
and ``offset`` changes nothing.
"""

from __future__ import annotations

import math
import operator
import re
import statistics
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from sim.errors import Refused, RigError
from sim.topology.promql import parsed

Labels = Mapping[str, str]
Vector = Sequence[tuple[Labels, float]]
_Value = float | Vector
_NAME = "__name__"

_ARITHMETIC: Mapping[str, Callable[[float, float], float]] = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "/": lambda left, right: left / right if right else math.nan if not left else math.inf,
}
_COMPARISONS: Mapping[str, Callable[[float, float], bool]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
_AGGREGATIONS: Mapping[str, Callable[[Sequence[float]], float]] = {
    "sum": sum,
    "min": min,
    "max": max,
    "avg": statistics.fmean,
    "count": len,
}
_MATCHES: Mapping[str, Callable[[str, str], bool]] = {
    "Equal": operator.eq,
    "NotEqual": operator.ne,
    "Re": lambda pattern, value: re.fullmatch(pattern, value) is not None,
    "NotRe": lambda pattern, value: re.fullmatch(pattern, value) is None,
}


class Evaluator:
    """``select`` returns all samples of a metric; ``age_s`` is the time since the servers started."""

    def __init__(self, select: Callable[[str], Iterable[tuple[Labels, float]]], age_s: float) -> None:
        self._select = select
        self._age_s = max(age_s, 1.0)

    def query(self, expression: str) -> tuple[tuple[Labels, float], ...]:
        """Raises Refused for an invalid expression, RigError for what is not modelled."""
        tree = parsed(expression)
        if tree is None:
            raise Refused("The in-memory Prometheus refused a query.", "400", evidence=expression)
        found = self._value(tree)
        return (({}, found),) if isinstance(found, float) else tuple(found)

    def _value(self, part: Any) -> _Value:
        kinds: Mapping[str, Callable[[], _Value]] = {
            "NumberLiteral": lambda: float(part.val),
            "VectorSelector": lambda: [s for s in self._select(part.name or "") if _matches(part, s[0])],
            "MatrixSelector": lambda: self._value(part.vector_selector),
            "SubqueryExpr": lambda: self._value(part.expr),
            "ParenExpr": lambda: self._value(part.expr),
            "AggregateExpr": lambda: self._aggregated(part),
            "Call": lambda: self._called(part.func.name, part.args),
            "BinaryExpr": lambda: _combined(part, self._value(part.lhs), self._value(part.rhs)),
        }
        kind = type(part).__name__
        if kind not in kinds:
            raise _not_modelled(kind)
        return kinds[kind]()

    def _vector(self, part: Any) -> Vector:
        found = self._value(part)
        return [({}, found)] if isinstance(found, float) else found

    def _called(self, name: str, arguments: Sequence[Any]) -> Vector:
        last = self._vector(arguments[-1])
        if name == "histogram_quantile":
            return _quantile(float(arguments[0].val), last)
        values: Mapping[str, Callable[[float], float]] = {
            "vector": float,
            "increase": float,
            "max_over_time": float,
            "min_over_time": float,
            "rate": lambda value: value / self._age_s,
            "timestamp": lambda _: self._age_s,
            "changes": lambda _: 0.0,
            "resets": lambda _: 0.0,
        }
        if name not in values:
            raise _not_modelled(name)
        return [(_without_name(labels), values[name](value)) for labels, value in last]

    def _aggregated(self, part: Any) -> Vector:
        name, samples = str(part.op), self._vector(part.expr)
        if name in {"topk", "bottomk"}:
            ordered = sorted(samples, key=lambda sample: sample[1], reverse=name == "topk")
            return ordered[: int(part.param.val)]
        kept = tuple(part.modifier.labels) if part.modifier else ()
        groups: dict[Labels, list[float]] = {}
        for labels, value in samples:
            groups.setdefault(_Frozen({key: labels[key] for key in kept if key in labels}), []).append(value)
        return [(dict(labels), float(_AGGREGATIONS[name](values))) for labels, values in groups.items()]


class _Frozen(dict[str, str]):
    """Labels as a key."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


def _not_modelled(what: str) -> RigError:
    return RigError(f"The in-memory Prometheus does not model {what}.", next_step="run this on real servers")


def _without_name(labels: Labels) -> Labels:
    return {key: value for key, value in labels.items() if key != _NAME}


def _matches(selector: Any, labels: Labels) -> bool:
    return all(
        _MATCHES[str(matcher.op).rpartition(".")[2]](*_sides(matcher, labels)) for matcher in selector.matchers.matchers
    )


def _sides(matcher: Any, labels: Labels) -> tuple[str, str]:
    return matcher.value, labels.get(matcher.name, "")


def _combined(part: Any, left: _Value, right: _Value) -> _Value:
    """Arithmetic and comparisons; of vectors between samples with the same labels."""
    name = str(part.op).strip()
    if isinstance(left, float) and isinstance(right, float):
        return float(_ARITHMETIC[name](left, right))
    if isinstance(left, float):
        return [(_without_name(labels), _ARITHMETIC[name](left, value)) for labels, value in right]  # type: ignore[union-attr]
    if isinstance(right, float):
        if name in _COMPARISONS:
            return [(labels, value) for labels, value in left if _COMPARISONS[name](value, right)]
        return [(_without_name(labels), _ARITHMETIC[name](value, right)) for labels, value in left]
    if name in {"and", "or", "unless"}:
        return _set_operation(name, part.modifier and part.modifier.matching, left, right)
    known = {_Frozen(_without_name(labels)): value for labels, value in right}
    if name not in _ARITHMETIC or (part.modifier and part.modifier.matching):
        raise _not_modelled(f"{name} between these vectors")
    pairs = [(_Frozen(_without_name(labels)), value) for labels, value in left]
    return [(dict(key), _ARITHMETIC[name](value, known[key])) for key, value in pairs if key in known]


def _set_operation(name: str, matching: Any, left: Vector, right: Vector) -> Vector:
    """``and``, ``or`` or ``unless``. ``matching`` is its ``on`` or ``ignoring``, if it has one."""
    listed = set(matching.labels) if matching else set()
    only_listed = bool(matching) and str(matching.type).endswith("Include")

    def key(labels: Labels) -> Labels:
        return _Frozen(
            {label: text for label, text in _without_name(labels).items() if (label in listed) == only_listed}
        )

    if name == "or":
        on_left = {key(labels) for labels, _ in left}
        return [*left, *((_without_name(labels), value) for labels, value in right if key(labels) not in on_left)]
    on_right = {key(labels) for labels, _ in right}
    return [(labels, value) for labels, value in left if (key(labels) in on_right) == (name == "and")]


def _quantile(share: float, buckets: Vector) -> Vector:
    """Linear between the bounds of the bucket that the quantile falls into, as Prometheus estimates it."""
    histograms: dict[Labels, list[tuple[float, float]]] = {}
    for labels, count in buckets:
        key = _Frozen({name: value for name, value in labels.items() if name not in {_NAME, "le"}})
        histograms.setdefault(key, []).append((float(labels["le"]), count))
    return [(dict(labels), _at(share, sorted(counts))) for labels, counts in histograms.items()]


def _at(share: float, counts: Sequence[tuple[float, float]]) -> float:
    total, low, below = counts[-1][1], 0.0, 0.0
    if not total:
        return math.nan
    for bound, count in counts:
        if count >= share * total:
            return low if math.isinf(bound) else low + (bound - low) * (share * total - below) / (count - below)
        low, below = bound, count
    return low
