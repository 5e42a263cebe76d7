"""Selectors and quantities in plain YAML values; a value of the wrong type counts as empty."""

from __future__ import annotations

from sim.policies.objects import LabelSelector, Operator, Requirement
from sim.support.marked_yaml import Plain
from sim.support.plain import entries, labels, mapping, texts
from sim.support.quantities import parse_quantity

__all__ = ["amount", "entries", "labels", "mapping", "selector", "texts"]


def selector(value: Plain) -> LabelSelector:
    expressions = [
        Requirement(
            str(expression.get("key")), Operator(str(expression["operator"])), tuple(texts(expression.get("values")))
        )
        for expression in map(mapping, entries(mapping(value).get("matchExpressions")))
        if expression.get("operator") in list(Operator)
    ]
    return LabelSelector.of(labels(mapping(value).get("matchLabels")), *expressions)


def amount(value: Plain) -> float | None:
    """A quantity of memory in bytes, of CPU in cores, or a number; None for anything else."""
    try:
        return float(parse_quantity(value))
    except ValueError:
        return None
