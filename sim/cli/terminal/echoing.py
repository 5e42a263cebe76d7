"""Prints findings on whatever terminal there is."""

from __future__ import annotations

import os
import shutil
import sys

import click

_NARROWEST, _WIDEST = 60, 110
_IN_ASCII = str.maketrans({"✓": "+", "✗": "x", "≈": "~", "·": "-", "…": "..."})


def text_columns() -> int:
    return max(_NARROWEST, min(_WIDEST, shutil.get_terminal_size().columns))


def echo_text(text: str) -> None:
    encoding = sys.stdout.encoding or "utf-8"
    if not encoding.lower().startswith("utf"):
        text = text.translate(_IN_ASCII)
    click.echo(text.encode(encoding, "replace").decode(encoding), color=False if os.environ.get("NO_COLOR") else None)
