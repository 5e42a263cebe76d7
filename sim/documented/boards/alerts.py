"""A panel for each alert of the topology: the alert's own expression, with its threshold as the limit."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.documented.boards.model import Panel, PanelThreshold, Query
from sim.documented.boards.units import units_of
from sim.support.quantities import format_duration
from sim.topology.metrics import target_of
from sim.topology.model import AlertRule, Topology
from sim.topology.promql import Condition, alternatives, conditions

_MOST_SERIES = 5
_SERVICES = "microservices"
"""The target of metrics whose name does not tell where they come from."""


def alert_panels(topology: Topology, *targets: str) -> tuple[Panel, ...]:
    """Those of alerts on metrics of these scrape targets. An alert without a threshold has none."""
    return tuple(_panels(topology.monitoring.prometheus.rules, targets))


def _panels(rules: tuple[AlertRule, ...], targets: tuple[str, ...]) -> Iterator[Panel]:
    for rule in rules:
        found = conditions(rule.expr)
        if found and _target(rule) in targets:
            since = f" for {format_duration(rule.for_s)}" if rule.for_s else ""
            yield Panel(
                title=f"Alert {rule.name}",
                description=f"{rule.summary}. Fires as {rule.severity} when the threshold is exceeded{since}.",
                unit=next(iter(units_of(found[0].value)), "none"),
                queries=tuple(_worst(condition, rule.name) for condition in found),
                limit=_limit(found[0]),
            )


def _target(rule: AlertRule) -> str:
    metrics = [series.metric for way in alternatives(rule.expr) for series in way]
    return next(filter(None, map(target_of, metrics)), _SERVICES)


def _limit(condition: Condition) -> PanelThreshold:
    """An alert on one value, such as ``up == 0``, is about a flag: whatever is greater is good."""
    if condition.operator == "==":
        return PanelThreshold(condition.threshold + 1, below=True)
    return PanelThreshold(condition.threshold, below=condition.operator in {"<", "<="})


def _worst(condition: Condition, name: str) -> Query:
    """An alert may look at each server by itself; more lines than these would be unreadable."""
    if re.match(r"(sum|min|max|avg|count)\b(?! by)|histogram_quantile\b", condition.value):
        return Query(condition.value, name)
    function = "bottomk" if _limit(condition).below else "topk"
    return Query(f"{function}({_MOST_SERIES}, {condition.value})")
