"""``sim cluster up --with``: gets the real operators while the cluster starts, and installs them."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from concurrent.futures import Future

from sim.cli.terminal.spinner import say, spinner
from sim.cluster.operators.real.installing import install
from sim.cluster.operators.real.operator import RealOperator
from sim.cluster.operators.real.preparing import Prepared, for_cluster
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.cluster.running import RunningCluster
from sim.errors import BadInput, SimError
from sim.support.durations import elapsed_text


def operators_named(names: Sequence[str]) -> list[RealOperator]:
    """Returns the named operators, in the order of their installation. Raises BadInput."""
    for unknown in (name for name in names if name not in REAL_OPERATORS):
        raise BadInput(f"sim has no operator {unknown!r}.", next_step=f"--with any of {','.join(REAL_OPERATORS)}")
    return [operator for name, operator in REAL_OPERATORS.items() if name in names]


def install_all(running: RunningCluster, under_way: Mapping[str, Future[Prepared]]) -> list[str]:
    """Returns the names of those that failed."""
    failed = []
    for name, future in under_way.items():
        try:
            with spinner(f"getting {name}") as shown:
                prepared = future.result()
                began_s = time.monotonic()
                shown.show(f"installing {name}")
                install(running.api, for_cluster(prepared, running.cluster))
            say(f"{name} {prepared.image.version} installed in {elapsed_text(began_s)}")
        except SimError as error:
            say(f"{name} was not installed: {error}")
            failed.append(name)
    return failed
