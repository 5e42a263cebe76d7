"""The five documented boards, as far as a topology's scrape jobs have the data for them."""

from __future__ import annotations

from dataclasses import replace

from sim.documented.boards.asking import filled
from sim.documented.boards.model import Board, Panel, Query
from sim.documented.boards.servers import broker, databases, infrastructure
from sim.documented.boards.shop import overview, services
from sim.topology.metrics import nobody_gives
from sim.topology.model import Topology
from sim.topology.promql import alternatives


def boards(topology: Topology) -> tuple[Board, ...]:
    found = (overview, services, broker, *((databases,) if topology.databases else ()), infrastructure)
    return tuple(_with_data(made(topology), topology) for made in found)


def _with_data(board: Board, topology: Topology) -> Board:
    """Without the queries that no scrape job can answer, and the panels that have no others."""
    panels = [replace(panel, queries=_answerable(panel, topology)) for panel in board.panels]
    return replace(board, panels=tuple(panel for panel in panels if panel.queries))


def _answerable(panel: Panel, topology: Topology) -> tuple[Query, ...]:
    return tuple(
        query
        for query in panel.queries
        if any(
            not any(nobody_gives(topology, series) for series in way)
            for way in alternatives(filled(query.expression)) or ((),)
        )
    )
