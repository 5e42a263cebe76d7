"""Writes boards as Grafana reads them."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any

from sim.documented.boards.model import Board, Panel, Variable
from sim.documented.boards.table import boards
from sim.support.quantities import format_duration
from sim.topology.model import Topology

_SCHEMA = 39
_COLUMNS = 24
_LONGEST_NAME = 25
"""An identifier has at most 40 characters, the board's own key included."""
_SOURCE = {"type": "prometheus", "uid": "$datasource"}
GOOD, BAD = "green", "red"
AUTOMATIC = "__auto"
"""The legend with which Grafana names series by the labels in which they differ."""


def board_documents(topology: Topology) -> Mapping[str, dict[str, Any]]:
    """Identifier → Grafana's JSON model."""
    platform = topology.name[:_LONGEST_NAME]
    interval = format_duration(max(job.interval_s for job in topology.monitoring.prometheus.scrape_jobs))
    return {f"{platform}-{board.key}": _document(board, platform, interval) for board in boards(topology)}


def board_files(topology: Topology) -> Mapping[str, str]:
    """File name → text."""
    return {
        f"{name}.json": json.dumps(document, indent=2, ensure_ascii=False) + "\n"
        for name, document in board_documents(topology).items()
    }


def _document(board: Board, platform: str, interval: str) -> dict[str, Any]:
    return {
        "uid": f"{platform}-{board.key}",
        "title": board.title,
        "description": board.description,
        "tags": [platform],
        "schemaVersion": _SCHEMA,
        "editable": True,
        "refresh": "30s",
        "time": {"from": "now-1h", "to": "now"},
        "timezone": "browser",
        "graphTooltip": 1,
        "links": [{"title": "Boards", "type": "dashboards", "tags": [platform], "asDropdown": True, "keepTime": True}],
        "templating": {"list": [_data_source(), *([_choice(board.variable)] if board.variable else [])]},
        "panels": [
            _panel(panel, number, place, interval)
            for number, (panel, place) in enumerate(zip(board.panels, _places(board.panels), strict=True), 1)
        ],
    }


def _data_source() -> dict[str, Any]:
    return {"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus", "refresh": 1}


def _choice(variable: Variable) -> dict[str, Any]:
    return {
        "name": variable.name,
        "label": variable.name.capitalize(),
        "type": "query",
        "datasource": _SOURCE,
        "query": {"query": f"label_values({variable.metric}, {variable.label})", "refId": variable.name},
        "refresh": 2,
        "sort": 1,
        "multi": True,
        "includeAll": True,
        "current": {"text": ["All"], "value": ["$__all"]},
    }


def _places(panels: tuple[Panel, ...]) -> Iterator[dict[str, int]]:
    """From left to right, in rows of panels of one height."""
    x = y = row_height = 0
    for panel in panels:
        width, height = (6, 4) if panel.latest else (12, 8)
        if x + width > _COLUMNS or (x and height != row_height):
            x, y = 0, y + row_height
        row_height = height
        yield {"x": x, "y": y, "w": width, "h": height}
        x += width


def _panel(panel: Panel, number: int, place: dict[str, int], interval: str) -> dict[str, Any]:
    style: dict[str, Any] = {} if panel.latest else {"custom": {"thresholdsStyle": {"mode": "line"}, "fillOpacity": 5}}
    shown: dict[str, Any] = {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "background"}
    if not panel.latest:
        legend = {"displayMode": "table", "placement": "bottom", "showLegend": True, "calcs": ["lastNotNull", "max"]}
        shown = {"legend": legend, "tooltip": {"mode": "multi", "sort": "desc"}}
    return {
        "id": number,
        "type": "stat" if panel.latest else "timeseries",
        "title": panel.title,
        "description": panel.description,
        "datasource": _SOURCE,
        "interval": interval,
        "gridPos": place,
        "fieldConfig": {"defaults": {"unit": panel.unit, "thresholds": _thresholds(panel), **style}, "overrides": []},
        "options": shown,
        "targets": [
            {
                "refId": chr(ord("A") + position),
                "datasource": _SOURCE,
                "expr": query.expression,
                "legendFormat": query.legend or AUTOMATIC,
                "range": not panel.latest,
                "instant": panel.latest,
            }
            for position, query in enumerate(panel.queries)
        ],
    }


def _thresholds(panel: Panel) -> dict[str, Any]:
    """Each step has the colour of the values from its own up."""
    limit, first = panel.limit, GOOD
    steps: list[dict[str, Any]] = []
    if limit is not None:
        first, then = (BAD, GOOD) if limit.below else (GOOD, BAD)
        steps = [{"color": then, "value": limit.value}]
    return {"mode": "absolute", "steps": [{"color": first, "value": None}, *steps]}
