"""Starts the workloads of a later verification while an earlier one is being drilled."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import cast

from sim.cluster.own_cluster import OwnCluster
from sim.errors import SimError
from sim.result import Result, Step
from sim.verify.context import Hooks, Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.steps.copies import most_clusters

_MAX_START_S = 90.0
"""A longer start would keep the cores from the drills for too long. So would one on a busy machine."""


@contextmanager
def with_head_start(earlier: Verification, later: Verification) -> Iterator[Verification]:
    """Yields ``earlier``, which starts ``later`` before its drills if the machine has room for one more copy.

    After the block that start is over. The caller closes ``later``'s resources, as running its steps does.
    """
    is_cancelled = threading.Event()

    def unless_cancelled(_text: str) -> None:
        if is_cancelled.is_set() and not later.state.is_deployed:
            raise SystemExit

    def start() -> None:
        with suppress(SimError):  # its own steps get the same error, and report it
            replace(later, hooks=Hooks(on_progress=unless_cancelled, on_deployed=later.hooks.on_deployed)).once(
                deployed
            )

    thread = threading.Thread(target=start, name="head start", daemon=True)
    last_before_drills = earlier.steps[: earlier.steps.index(Step.SURVIVES)][-1:]

    def on_results(step: Step, _results: Iterable[Result]) -> None:
        is_due = step in last_before_drills and earlier.state.is_deployed and not thread.ident
        if is_due and Step.FAST not in earlier.steps and _has_room_beside(earlier):
            earlier.state.clusters_beside = 1
            later.state.yields_cpu = True
            thread.start()

    try:
        yield replace(earlier, hooks=replace(earlier.hooks, on_results=on_results))
        if thread.ident:
            later.say("waiting for its start")
            thread.join()
    finally:
        if thread.is_alive():
            is_cancelled.set()
            thread.join()
    if later.state.is_deployed:
        cast("OwnCluster", later.once(deployed).cluster).stop_yielding_cpu()


def _has_room_beside(earlier: Verification) -> bool:
    platform = earlier.once(deployed)
    is_quick = platform.started_s - platform.recorder.origin_s < _MAX_START_S
    return (is_quick or bool(earlier.options.jobs)) and most_clusters(earlier) > 1
