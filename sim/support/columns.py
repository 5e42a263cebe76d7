"""Aligns plain text in columns. ``rich`` would add 30 ms to commands that must start quickly."""

from __future__ import annotations

from collections.abc import Sequence

_GAP = "  "


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Returns a line for each row, with every cell but the last padded to the widest of its column."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = []
    for *cells, last in rows:
        padded = [cell.ljust(width) for cell, width in zip(cells, widths, strict=False)]
        lines.append(_GAP.join([*padded, last]))
    return lines
