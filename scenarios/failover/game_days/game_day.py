"""A game day: random faults from a seed, one after another, while messages, entries and orders are checked for loss."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.scenario import LongForm, Scenario, ScenarioContext

from ..checks.game_day_rounds import judge_any_game
from .game_day_clusters import CLUSTER_KINDS
from .game_day_long import play_in_rounds
from .game_day_round import Additions, Pace, Targets, play_round

_MINUTES = 1.5
_LONG = LongForm(above_minutes=10.0, kinds=CLUSTER_KINDS)
_BRISK = Pace(
    messages_per_s=50.0,
    read_per_s=40.0,
    # Objects are slow to write, and all of them are read back at the end. Their outage is therefore measured less
    # precisely, which the result states.
    writes_per_s={ops.ROW: 40.0, ops.ENTRY: 40.0, ops.OBJECT: 10.0},
    writers=2,
    between_faults_s=(1.5, 3.0),
)


def _run(context: ScenarioContext) -> None:
    minutes = context.parameters.get("minutes", _MINUTES)
    if _LONG.applies(context.parameters):
        play_in_rounds(context, minutes)
    else:
        play_round(Targets.of(context), _BRISK, minutes, Additions())


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/game-day",
        claim="Under a random series of kills, pauses and partitions, nothing that was acknowledged is lost or "
        "done twice.",
        section="12",
        needs=("gateway", "service", "mysql", "rabbitmq", "redis", "object-store"),
        needs_reset_after=True,
        run=_run,
        judge=judge_any_game,
        essential=False,
        source="Chaos Toolkit and the game days of Jesse Robbins; Jepsen total-queue; rabbitmq/jepsen",
        parameters={"minutes": _MINUTES, "messages_per_s": _BRISK.messages_per_s},
        long_form=_LONG,
    ),
)
