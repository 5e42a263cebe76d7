"""The package ``sim.scenarios``. Its modules are in the folder ``scenarios`` beside ``sim``.

They are found by that path, never through ``sys.path``, so a project may have a ``scenarios`` package of its own. The
names below are loaded on first use, so that importing one scenario or check loads no other.
"""

from __future__ import annotations

from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:  # type checkers do not follow __path__, and know the modules by their folder's name
    from scenarios.alerts.coverage import coverage
    from scenarios.failover.chosen import fault_drill, kind_to_choose, lasting, on_server
    from scenarios.table import SCENARIOS, possible_scenarios, scenarios_for
    from scenarios.throughput.capacity_model import capacity_model
    from scenarios.throughput.checks.capacity_model import judge_capacity_model
    from scenarios.throughput.requests import requests_of
    from scenarios.throughput.shop_load import people_for

__all__ = [
    "SCENARIOS",
    "capacity_model",
    "coverage",
    "fault_drill",
    "judge_capacity_model",
    "kind_to_choose",
    "lasting",
    "on_server",
    "people_for",
    "possible_scenarios",
    "requests_of",
    "scenarios_for",
]
__path__ = [str(Path(__file__).parents[1] / "scenarios")]

_DEFINED_IN = {
    "SCENARIOS": "table",
    "scenarios_for": "table",
    "possible_scenarios": "table",
    **dict.fromkeys(("fault_drill", "kind_to_choose", "lasting", "on_server"), "failover.chosen"),
    "coverage": "alerts.coverage",
    "capacity_model": "throughput.capacity_model",
    "judge_capacity_model": "throughput.checks.capacity_model",
    "people_for": "throughput.shop_load",
    "requests_of": "throughput.requests",
}


def __getattr__(name: str) -> object:
    if name not in _DEFINED_IN:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_DEFINED_IN[name]}"), name)
