"""Runs periodic tasks, with jitter so that replicas spread out.

A failure is logged, and the task runs again next time.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from random import Random
from typing import Final

from sim.services.contract.problem import Problem
from sim.services.framework.context import CallContext, Resources
from sim.services.framework.outcomes import Contention
from sim.services.framework.service import PeriodicTask
from sim.services.framework.telemetry.tracing import background_trace, tracing
from sim.services.framework.workers import Workers

_JITTER: Final = 0.1


async def run_periodically(
    task: PeriodicTask, resources: Resources, workers: Workers, random: Random, may_run: Callable[[], bool]
) -> None:
    """Runs for ever; skips a run while ``may_run`` returns False (no database, no schema)."""
    while True:
        await asyncio.sleep(task.every_s * random.uniform(1 - _JITTER, 1 + _JITTER))
        if may_run():
            await workers.run(lambda: _once(task, resources))


def _once(task: PeriodicTask, resources: Resources) -> None:
    with tracing(background_trace()):
        try:
            task.run(CallContext(resources))
        except (Problem, Contention) as error:
            resources.logs.log("warning", "chore put off", chore=task.name, reason=str(error))
        except Exception as error:  # noqa: BLE001 - a bug in one task is logged, and the others continue
            resources.logs.failure("chore failed", error, chore=task.name)
