"""What ``--fix`` sets for PostgreSQL."""

from __future__ import annotations

from sim.servers.discovered.container import Container, text_of
from sim.servers.discovered.corrections import Concern, Correction, Corrections
from sim.servers.discovered.tuning import is_off
from sim.servers.postgresql.capacity import parameter


def _flush(container: Container, _amount: int) -> list[Correction]:
    off = (name for name in ("fsync", "synchronous_commit") if is_off(text_of(parameter(container, name))))
    return [Correction(name.replace("_", "[-_]"), "on") for name in off]


CORRECTIONS: Corrections = {Concern.FLUSH: _flush}
