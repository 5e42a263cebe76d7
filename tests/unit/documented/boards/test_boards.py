"""Grafana boards generated from the topology: expressions, units, panels and the files written."""

from __future__ import annotations

import json
import re
from itertools import chain
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.render import render
from sim.documented.boards.alerts import alert_panels
from sim.documented.boards.asking import choice, filled, is_bad, questions, series_name, values_of
from sim.documented.boards.grafana import board_documents, board_files
from sim.documented.boards.rates import rate_from_zero
from sim.documented.boards.table import boards
from sim.documented.boards.units import units_of
from sim.topology.load import load_topology
from sim.topology.model import Topology
from sim.topology.promql import expression_problem
from tests.unit.samples.topologies.topology_variants import variant, without_optional_parts

TOPOLOGY = load_topology()
_PANELS = [(board.title, panel) for board in boards(TOPOLOGY) for panel in board.panels]


def _rules(*rules: dict[str, Any]) -> Topology:
    """The packaged topology with these alert rules instead of its own."""
    shape = {"severity": "info", "for": "1m", "summary": "It is so", "section": "9"}
    return variant(lambda data: data["monitoring"]["prometheus"].update(rules=[{**shape, **rule} for rule in rules]))


def test_each_documented_grafana_board_exists() -> None:
    grafana = TOPOLOGY.observability.grafana
    assert grafana is not None
    titles = [board.title.lower() for board in boards(TOPOLOGY)]
    assert titles == [name.lower() for name in grafana.dashboards]


@pytest.mark.parametrize("board", boards(TOPOLOGY), ids=lambda board: board.key)
def test_every_panel_has_valid_expressions_and_the_unit_of_its_metrics(board: Any) -> None:
    assert len({panel.title for panel in board.panels}) == len(board.panels)
    for panel in board.panels:
        assert panel.description.endswith("."), panel.title
        for query in panel.queries:
            expression = filled(query.expression)
            assert not expression_problem(expression), panel.title
            assert panel.unit in units_of(expression), panel.title


@pytest.mark.parametrize(
    ("expression", "units"),
    [
        ("process_resident_memory_bytes", ("bytes",)),
        ("rate(mysql_global_status_bytes_sent[5m])", ("Bps",)),
        ("sum(rate(requests_total[5m]))", ("ops", "reqps")),
        ("rate(process_cpu_seconds_total[5m])", ("percentunit",)),
        ("rate(duration_seconds_sum[5m]) / rate(duration_seconds_count[5m])", ("s",)),
        ("histogram_quantile(0.9, sum by (le) (rate(duration_seconds_bucket[5m])))", ("s",)),
        ("100 * (1 - free_bytes / size_bytes)", ("percent",)),
        ("sum(errors) / sum(requests) or vector(0)", ("percentunit",)),
        ("count(size_bytes)", ("none",)),
        ("up * on (pod) group_left (node) identity_info", ("none",)),
        ("sum(", ()),
        ("nobody_knows(a)", ()),
    ],
)
def test_unit_is_derived_from_the_names_of_the_metrics(expression: str, units: tuple[str, ...]) -> None:
    assert units_of(expression) == units


def test_user_defined_alert_gets_a_panel_with_its_threshold() -> None:
    """It is on the board of the servers whose metrics it uses. An alert without a threshold has no panel."""
    topology = _rules(
        {"name": "DiskFull", "severity": "warning", "expr": "node_filesystem_avail_bytes < 1e9"},
        {"name": "Gone", "expr": "(up == 0)"},
        {"name": "Silent", "expr": "absent(node_load1)"},
    )
    (disk,) = alert_panels(topology, "node")
    assert (disk.title, disk.unit) == ("Alert DiskFull", "bytes")
    assert disk.description == "It is so. Fires as warning when the threshold is exceeded for 1m."
    assert disk.queries[0].expression == "bottomk(5, node_filesystem_avail_bytes)"
    (gone,) = alert_panels(topology, "microservices")
    documents = board_documents(topology)
    panels = {panel["title"]: panel for name in documents for panel in documents[name]["panels"]}
    assert [is_bad(panels[disk.title], value) for value in (0.9e9, 1e9)] == [True, False]
    assert [is_bad(panels[gone.title], value) for value in (0, 1)] == [True, False]
    assert "Alert Silent" not in panels


def test_metrics_without_a_scrape_job_are_on_no_board() -> None:
    def without_node_exporter(data: dict[str, Any]) -> None:
        prometheus = data["monitoring"]["prometheus"]
        prometheus["scrapeJobs"] = [job for job in prometheus["scrapeJobs"] if job["target"] != "node"]
        prometheus["rules"] = [rule for rule in prometheus["rules"] if "node_" not in rule["expr"]]

    text = "".join(board_files(variant(without_node_exporter)).values())
    assert "node_cpu_seconds_total" not in text
    assert "prometheus_tsdb_head_series" in text


def test_variables_are_substituted_as_grafana_does() -> None:
    """One value is inserted as it is, several become a regular expression with special characters escaped."""
    assert filled("rate(a[$__rate_interval])", interval_s=30) == "rate(a[120s])"
    expression = 'up{x=~"$x"}'
    assert filled(expression, {"x": ["a-b"]}) == 'up{x=~"a-b"}'
    assert filled(expression, {"x": ["a.b:1", "c"]}) == 'up{x=~"(a\\\\.b:1|c)"}'
    assert not expression_problem(filled(expression, {"x": ["a.b:1", "(c"]}))


def test_board_file_defines_its_variable_and_the_panels_queries() -> None:
    document = json.loads(board_files(TOPOLOGY)["ecommerce-mysql.json"])
    variable = choice(document)
    assert variable is not None
    assert (variable.name, variable.metric, variable.label) == ("database", "mysql_up", "instance")
    assert values_of(variable, [({"instance": "b"}, 1), ({"instance": "a"}, 0), ({}, 1)]) == ("a", "b")
    queries = next(panel for panel in document["panels"] if panel["title"] == "Queries")
    expected = 'rate(mysql_global_status_queries{instance=~"a"}[120s])'
    assert list(questions(queries, {"database": ["a"]})) == [(expected, "{{instance}}")]
    assert choice(board_documents(TOPOLOGY)["ecommerce-overview"]) is None


@pytest.mark.parametrize(
    ("legend", "name"),
    [("{{route}} {{gone}}", "GET"), ("failed", "failed"), ("__auto", "orders-0")],
)
def test_series_is_named_by_the_panels_legend(legend: str, name: str) -> None:
    assert series_name(legend, {"route": "GET", "job": "services", "pod": "orders-0"}) == name


def test_panels_do_not_overlap() -> None:
    for document in board_documents(TOPOLOGY).values():
        taken = [
            (x, y)
            for panel in document["panels"]
            for place in [panel["gridPos"]]
            for x in range(place["x"], place["x"] + place["w"])
            for y in range(place["y"], place["y"] + place["h"])
        ]
        assert len(taken) == len(set(taken))
        assert max(x for x, _ in taken) < 24


def test_render_boards_writes_identical_files_each_time(tmp_path: Path) -> None:
    for folder in ("one", "two"):
        done = CliRunner().invoke(render, ["boards", str(tmp_path / folder)])
        assert done.exit_code == 0, done.output
    written = {path.name: path.read_bytes() for path in (tmp_path / "one").iterdir()}
    assert written == {path.name: path.read_bytes() for path in (tmp_path / "two").iterdir()}
    assert len(written) == 5
    assert {json.loads(text)["uid"] + ".json" for text in written.values()} == set(written)


def test_rendered_kustomization_has_boards_as_configmaps_for_grafanas_sidecar(tmp_path: Path) -> None:
    done = CliRunner().invoke(render, ["kustomize", str(tmp_path)])
    assert done.exit_code == 0, done.output
    file = tmp_path / "k8s/manifests/monitoring/grafana-boards.yaml"
    found = list(yaml.load_all(file.read_text(), Loader=yaml.CSafeLoader))
    assert {name: text for each in found for name, text in each["data"].items()} == dict(board_files(TOPOLOGY))
    assert {each["metadata"]["labels"]["grafana_dashboard"] for each in found} == {"1"}


def test_topology_without_optional_parts_has_all_boards() -> None:
    assert len(board_files(variant(without_optional_parts))) == 5


def test_request_counters_are_counted_from_zero_on_every_panel_that_is_no_alert() -> None:
    panels = chain.from_iterable(board.panels for board in boards(load_topology()))
    queries = chain.from_iterable(panel.queries for panel in panels if not panel.title.startswith("Alert "))
    expressions = " ".join(query.expression for query in queries)
    selectors = re.findall(r"rate\(((?:gateway|service)_[^\[]+)\[", expressions)
    assert selectors
    for selector in selectors:
        assert expressions.count(rate_from_zero(selector)) == selectors.count(selector)
