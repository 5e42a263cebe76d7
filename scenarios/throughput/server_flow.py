"""The flow of a load test that sends to one server directly."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.objective_keys import server_keys
from sim.load.direct import Worker
from sim.scenario import ScenarioContext
from sim.support.settings.objectives import ANY
from sim.topology.plan.model import ServerSpec

from .direct import direct_load
from .stages import Flow

MAX_RATE_PER_S = 8000.0
"""Above the highest objective. One Python process gives out before it, on most machines."""
_MOST_STAGES = 4


def server_flow(
    context: ScenarioContext, servers: Sequence[ServerSpec], workers: Sequence[Worker], unit: str, rate_per_s: float
) -> Flow:
    """``servers`` are the pods of one workload. ``rate_per_s`` is for an objective without a rate."""
    first = servers[0]
    return Flow(
        name=first.app,
        label=first.app,
        unit=unit,
        keys=(*server_keys(first.kind, context.topology), ANY),
        engine=direct_load(context, workers),
        servers=servers,
        under_test=(first.app,),
        usual_rate_per_s=rate_per_s,
        max_rate_per_s=MAX_RATE_PER_S,
        most_stages=_MOST_STAGES,
        paused=first.name,
    )
