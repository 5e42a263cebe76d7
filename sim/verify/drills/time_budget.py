"""With ``--minutes``: the turns in the order of their risk, and further pairs for the time that is left. Pure."""

from __future__ import annotations

import random
from collections.abc import Collection, Sequence

from sim.support.object_id import ObjectId
from sim.verify.drills.drill import Drill, DrillTarget
from sim.verify.drills.faults.pairs import single_pairs
from sim.verify.drills.plan import Planned

Turn = tuple[Drill, list[DrillTarget]]

_BY_RISK = (
    *("drain", "delete", "mid-write", "kill", "rollout"),
    *("outage", "outage+delete", "cold-start", "full-stop", "power-loss", "partition", "failover"),
)
"""What happens every day or loses data, then what takes an application down. The others follow in their usual order."""


def by_risk(turns: Sequence[Turn], changed: Collection[ObjectId]) -> list[Turn]:
    """First those that hit a changed workload, then those that it has to survive, then the rest."""

    def rank(turn: Turn) -> tuple[bool, bool, int]:
        drill, targets = turn
        hits_one = any(target.workload.id in changed for target in targets)
        tests_one = any(client.id in changed for target in targets for client in target.clients)
        return not hits_one, not (hits_one or tests_one), (*_BY_RISK, drill.option).index(drill.option)

    return sorted(turns, key=rank)


def drawn_pairs(planned: Sequence[Planned], seed: int) -> list[Turn]:
    """All further pairs of one dependency and one client, in the order that the seed gives."""
    turns = [(entry.drill, pair) for entry in planned for pair in single_pairs(entry.targets)]
    random.Random(seed).shuffle(turns)  # noqa: S311 - reproducible, not secret
    return turns
