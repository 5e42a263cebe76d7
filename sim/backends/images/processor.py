"""The processor that images are built for."""

from __future__ import annotations

import platform

# The same processor has one name in the engine's API and another in wheel names.
_MACHINES = {"arm64": "aarch64", "amd64": "x86_64"}


def machine() -> str:
    """The processor's name in wheel file names, and in the lock."""
    found = platform.machine().lower()
    return _MACHINES.get(found, found)
