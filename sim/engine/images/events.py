"""Reads the events that the engine streams while it pulls, builds or loads an image."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def error_in(event: Mapping[str, Any]) -> str:
    """Empty for an event that is no error. The key ``error`` is deprecated since API 1.48."""
    return str((event.get("errorDetail") or {}).get("message") or event.get("error") or "")
