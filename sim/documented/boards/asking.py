"""A board's queries, read from its file as Grafana would: expressions with variables filled in, and colours.

Pure functions of Grafana's JSON model, so what is checked and drawn is what is deployed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.documented.boards.model import Variable

_INTERVAL_S = 30.0
_SCRAPES = 4
"""Grafana's ``$__rate_interval`` covers so many scrapes, so that one that is missing leaves no gap."""
_VALUES = re.compile(r"label_values\((?P<metric>[^,]+), (?P<label>\w+)\)")
_SPECIAL = re.compile(r"([\\^$*+?.()|\[\]{}/])")
_NAMING = ("pod", "instance", "service", "job")


def filled(expression: str, chosen: Mapping[str, Sequence[str]] | None = None, interval_s: float = _INTERVAL_S) -> str:
    """The expression as Grafana sends it. ``chosen``: variable → the selected values."""
    expression = expression.replace("$__rate_interval", f"{_SCRAPES * interval_s:.0f}s")
    for name, values in (chosen or {}).items():
        # One backslash for the regular expression, and one for the string that contains it.
        escaped = [_SPECIAL.sub(r"\\\\\1", value) for value in values]
        expression = expression.replace(f"${name}", escaped[0] if len(escaped) == 1 else f"({'|'.join(escaped)})")
    return expression


def choice(document: Mapping[str, Any]) -> Variable | None:
    """The board's own variable, whose values come from Prometheus."""
    for variable in document["templating"]["list"]:
        if variable["type"] == "query" and (found := _VALUES.fullmatch(variable["query"]["query"])):
            return Variable(variable["name"], found["metric"], found["label"])
    return None


def values_of(variable: Variable, series: Sequence[tuple[Mapping[str, str], float]]) -> tuple[str, ...]:
    """The values to choose from, given the answer to a query of the variable's metric."""
    return tuple(sorted({labels[variable.label] for labels, _ in series if variable.label in labels}))


def questions(panel: Mapping[str, Any], chosen: Mapping[str, Sequence[str]]) -> Iterator[tuple[str, str]]:
    """(expression, legend) of each of the panel's queries."""
    for target in panel["targets"]:
        yield filled(target["expr"], chosen), target["legendFormat"]


def series_name(legend: str, labels: Mapping[str, str]) -> str:
    """The legend with its labels filled in; without one, the label that tells servers apart."""
    if "{{" in legend:
        return re.sub(r"\{\{(\w+)\}\}", lambda found: labels.get(found[1], ""), legend).strip()
    if not legend.startswith("__"):
        return legend
    return next((labels[name] for name in _NAMING if name in labels), "value")


def limit_of(panel: Mapping[str, Any]) -> float | None:
    """The value at which the panel's colour changes."""
    steps = panel["fieldConfig"]["defaults"]["thresholds"]["steps"]
    return next((step["value"] for step in steps if step["value"] is not None), None)


def is_bad(panel: Mapping[str, Any], value: float) -> bool:
    """Whether the panel shows this value in red."""
    steps = panel["fieldConfig"]["defaults"]["thresholds"]["steps"]
    return bool([step for step in steps if step["value"] is None or step["value"] <= value][-1]["color"] == "red")
