"""``scenarios`` is an alias of :mod:`sim.scenarios`: under both names each module is the same object.

This file runs only when the alias is imported; sim itself never does that.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sim.scenarios import SCENARIOS as SCENARIOS
    from sim.scenarios import scenarios_for as scenarios_for


class _AliasImporter(MetaPathFinder, Loader):
    """Answers an import of ``scenarios.NAME`` with the module ``sim.scenarios.NAME``."""

    def find_spec(self, name: str, _path: Sequence[str] | None, _target: object = None, /) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name.startswith("scenarios.") and find_spec(f"sim.{name}") else None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(f"sim.{module.__name__}")


sys.meta_path.insert(0, _AliasImporter())
sys.modules[__name__] = import_module("sim.scenarios")
