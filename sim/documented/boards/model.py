"""A board as plain values, from which the file for Grafana is written."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

Unit = Literal["none", "s", "bytes", "Bps", "reqps", "ops", "percent", "percentunit"]
"""Grafana's names: plain numbers, seconds, bytes, bytes, requests or operations a second, 0 to 100, and 0 to 1."""


@dataclass(frozen=True, slots=True)
class Query:
    """A PromQL expression; ``legend`` names its series by their labels, as in ``{{route}}``."""

    expression: str
    legend: str = ""


@dataclass(frozen=True, slots=True)
class PanelThreshold:
    """Values from here on are shown in red; with ``below`` those that are smaller."""

    value: float
    below: bool = False


@dataclass(frozen=True, slots=True)
class Panel:
    """``latest``: show the latest value alone, instead of a time series."""

    title: str
    description: str
    unit: Unit
    queries: tuple[Query, ...]
    limit: PanelThreshold | None = None
    latest: bool = False


@dataclass(frozen=True, slots=True)
class Variable:
    """A choice above the board, used in expressions as ``$name``. Its values are those of ``label`` on ``metric``."""

    name: str
    metric: str
    label: str


@dataclass(frozen=True, slots=True)
class Board:
    """``key`` distinguishes the boards of one platform in names of files and in links."""

    key: str
    title: str
    description: str
    panels: tuple[Panel, ...]
    variable: Variable | None = None
