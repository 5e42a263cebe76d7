"""The results that an incremental run takes from an earlier one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.result import Place, Result, Step
from sim.servers.discovered.container import FieldPath
from sim.support.object_id import ObjectId
from sim.verify.checks.outcome import Covered, Repeat

Anchor = tuple[ObjectId, FieldPath, Place]
"""A field of an object, and where it is written."""


@dataclass(frozen=True, slots=True)
class Carried:
    """What an incremental run takes over from the earlier one.

    ``results`` are marked with their run, and have today's places. ``anchors``: the fields at those places.
    ``kept``: by step, the subjects that this run has not tried in full. ``covered``: what was seen of such workloads.
    """

    results: tuple[Result, ...] = ()
    kept: Mapping[Step, tuple[str, ...]] = field(default_factory=dict)
    keeps_connections: bool = False
    watched: tuple[str, ...] = ()
    """Dependencies whose clients have all run, so that their blast radius is this run's."""
    anchors: tuple[Anchor, ...] = ()
    covered: Mapping[str, Covered] = field(default_factory=dict)
    repeats: tuple[Repeat, ...] = ()
