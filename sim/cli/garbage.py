"""Tunes Python's garbage collector for commands that read manifests."""

from __future__ import annotations

import gc

_OBJECTS_PER_COLLECTION = 100_000


def collect_garbage_rarely() -> None:
    """Modules and parsed manifests live until the end, and by default Python would search them every 700 objects."""
    gc.set_threshold(_OBJECTS_PER_COLLECTION)
