"""The values of the placeholders for a UUID and for the time. Pure."""

from __future__ import annotations

import hashlib
import uuid
from collections.abc import Iterable
from datetime import UTC, datetime

from sim.support.settings.journeys import is_time, is_uuid


def generated_values(placeholders: Iterable[str], seed: str, now: datetime) -> dict[str, object]:
    """Those of these placeholders that sim fills itself. The same ``seed`` gives the same UUIDs."""
    utc = now.astimezone(UTC)
    times = {
        "now": f"{utc:%Y-%m-%dT%H:%M:%S}.{utc.microsecond // 1000:03d}Z",
        "now.date": utc.date().isoformat(),
        "now.unix": int(utc.timestamp()),
        "now.unix_ms": int(utc.timestamp()) * 1000 + utc.microsecond // 1000,
    }
    values: dict[str, object] = {}
    for name in placeholders:
        if is_uuid(name):
            values[name] = uuid_for(name, seed)
        elif is_time(name):
            values[name] = times[name]
    return values


def uuid_for(placeholder: str, seed: str) -> str:
    """Of version 4, which every validator accepts."""
    digest = hashlib.sha256(f"{seed} {placeholder}".encode()).digest()
    return str(uuid.UUID(bytes=digest[:16], version=4))
