"""``sim.faults``, the name by which users' scenarios import :mod:`sim.actions.faults` and its modules."""

import pkgutil
import sys
from importlib import import_module
from types import ModuleType

from sim.actions import faults
from sim.actions.faults.by_hand import context_on

# The same module objects under both names: a second copy would have classes of its own, which no isinstance accepts.
for _module in pkgutil.iter_modules(faults.__path__):
    sys.modules[f"{__name__}.{_module.name}"] = import_module(f"{faults.__name__}.{_module.name}")

_stage = ModuleType(f"{__name__}.stage", "The released names of :mod:`sim.actions.faults.by_hand`.")
vars(_stage).update(stage_on=context_on)
sys.modules[_stage.__name__] = vars(faults)["stage"] = _stage
sys.modules[__name__] = faults
