"""The processor that images are built for: the engine's. Python may be emulated, or outside the engine's VM."""

from __future__ import annotations

import platform

# The same processor has one name in the engine's API and in Go, and another in wheel names.
_MACHINES = {"arm64": "aarch64", "amd64": "x86_64"}
_of_engine: list[str] = []


def note_engine_processor(name: str) -> None:
    _of_engine[:] = [name] if name else []


def machine() -> str:
    """The processor's name in wheel file names, and in the lock. Until an engine has answered, this machine's."""
    found = _of_engine[0] if _of_engine else platform.machine().lower()
    return _MACHINES.get(found, found)


def go_architecture() -> str:
    return next((name for name, in_lock in _MACHINES.items() if in_lock == machine()), machine())
