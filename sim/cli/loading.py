"""Wraps the long imports of a command."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager

from sim.cli.terminal.spinner import spinner


@contextmanager
def loading() -> Iterator[None]:
    """Shows a spinner, and pauses the garbage collector: imports create many objects and almost no garbage."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        with spinner("loading"):
            yield
    finally:
        if was_enabled:
            # Together these move all objects to the oldest generation, without scanning them twice on the way there.
            gc.freeze()
            gc.unfreeze()
            gc.enable()
