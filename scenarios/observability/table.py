"""The scenarios of boards, traces, logs and pod metrics (the platform document's section 9), in running order."""

from __future__ import annotations

from sim.scenario import Capability, Scenario

from ..declaring import needing
from . import board_faults, boards, logs, pod_state, tracing

_BOARD = {
    scenario.name.removeprefix("observability/board-"): scenario
    for scenario in needing(board_faults.SCENARIOS, Capability.FAULTS)
}

# A board scenario first waits until its panel has had no red series for a minute. So each one runs before the faults
# that would turn its panel red, or late enough for the panel to recover.
_CLAIMS = (
    *boards.SCENARIOS,
    *(_BOARD[name] for name in ("infrastructure", "mysql", "overview", "rabbitmq")),
    *logs.SCENARIOS,
    _BOARD["services"],
    *tracing.SCENARIOS,
    *needing(pod_state.SCENARIOS, Capability.FAULTS, Capability.POD_CHANGES),
)
SCENARIOS: tuple[Scenario, ...] = needing(_CLAIMS, Capability.PLANNED_SERVERS)
