"""Wraps text for a terminal of 80 columns. Names and paths stay whole, so that they can be copied."""

from __future__ import annotations

import textwrap

from sim.support.redaction import GATE

COLUMNS = 80


def wrapped(text: str, first: str = "  ", following: str = "      ") -> str:
    """``text`` with ``first`` before its first line and ``following`` before the others."""
    return textwrap.fill(
        GATE.safeguard(text),  # a line break inside a passphrase would hide it from the gate
        COLUMNS,
        initial_indent=first,
        subsequent_indent=following,
        break_on_hyphens=False,
        break_long_words=False,
    )
