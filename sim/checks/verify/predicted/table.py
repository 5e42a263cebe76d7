"""The predictions of step 1. Each is one file and one line here."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from sim.manifests.discover.inventory import Inventory
from sim.result import Result

PREDICTIONS: Sequence[Callable[[Inventory], Iterable[Result]]] = ()
