"""``sim.faults``, the name by which users' scenarios import :mod:`sim.actions.faults` and its modules."""

import pkgutil
import sys
from importlib import import_module

from sim.actions import faults

# The same module objects under both names: a second copy would have classes of its own, which no isinstance accepts.
for _module in pkgutil.iter_modules(faults.__path__):
    sys.modules[f"{__name__}.{_module.name}"] = import_module(f"{faults.__name__}.{_module.name}")
sys.modules[__name__] = faults
