"""Section 9: the MySQL exporter reaches every database, and the node exporter measures the node."""

from __future__ import annotations

import functools

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, ask, at_least, equals
from sim.scenario import Scenario, ScenarioContext
from sim.servers.exposition import samples

_SECTION = "9"
_NODE_METRICS = ("node_cpu_seconds_total", "node_memory_MemAvailable_bytes", "node_memory_MemTotal_bytes")


def _database_exporter(context: ScenarioContext) -> None:
    """Query the exporter as Prometheus does: one server at a time, by its name on the pod network."""
    exporter = context.servers.exporter(context.plan.of_kind("mysql-exporter")[0].name)
    for spec in context.plan.of_kind("mysql"):
        target = f"{spec.aliases[-1]}:{spec.port('mysql').number}"
        page = functools.partial(exporter.metrics, "/probe", {"target": target})
        ask(context, ops.PROBE, spec.name, lambda page=page: _value(page(), "mysql_up"))  # type: ignore[misc]


def _value(page: str, metric: str) -> float | None:
    """The first sample of a metric; None if the page has none."""
    return next((sample.value for sample in samples(page, metric) if sample.name == metric), None)


def _names(page: str) -> set[str]:
    return {sample.name for sample in samples(page)}


def _node_exporter(context: ScenarioContext) -> None:
    exporter = context.servers.exporter(context.plan.of_kind("node-exporter")[0].name)
    ask(context, ops.METRICS, exporter.name, lambda: sorted(_names(exporter.metrics()) & set(_NODE_METRICS)))


SCENARIOS = (
    Scenario(
        "conformance/mysql-exporter-sees-databases",
        "The exporter can log in to each of the eleven databases and reports it as up.",
        _SECTION,
        ("mysql-exporter", "mysql"),
        _database_exporter,
        Fact(
            ops.PROBE,
            _SECTION,
            lambda e: tables.on_databases(e, 1),
            equals("mysql_up"),
            "mysql_up is 1 for every database",
        ),
    ),
    Scenario(
        "conformance/node-exporter-measures",
        "The node exporter reports the node's memory and CPU time.",
        _SECTION,
        ("node-exporter",),
        _node_exporter,
        Fact(
            ops.METRICS,
            _SECTION,
            lambda e: {e.topology.monitoring.node_exporter.name: _NODE_METRICS},
            at_least("metrics"),
            "memory and CPU metrics are exported",
        ),
    ),
)
