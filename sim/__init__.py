"""A local full-stack simulator and integration test rig for a documented Kubernetes e-commerce platform.

``sim.platform`` is the Python API (:mod:`sim.testing`), imported when it is first used.
"""

from __future__ import annotations

TYPE_CHECKING = (
    False  # Instead of typing.TYPE_CHECKING: importing typing would slow the start of every service container.
)
if TYPE_CHECKING:
    from sim.testing.linked_platform import platform as platform

__version__ = "0.8.0"


def __getattr__(name: str) -> object:
    if name != "platform":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from importlib import import_module  # noqa: PLC0415 - importing sim loads nothing

    return import_module("sim.testing.linked_platform").platform
