"""The customers' writes in each turn of a drill, in every attempt of it: what one has lost stays lost."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.checks import operations as ledger_ops
from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.survives.written import TurnWrites, accounts_in
from sim.verify.events.drills import Healing, TurnEnd
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyCounted, JourneyWrite
from sim.verify.events.upgrade import UpgradeBegan, Upgraded
from sim.verify.report.pictures.strip import ACCEPTED, JOURNEY, Strip, Writes, times_and_outcomes


def journey_strips(
    observations: Sequence[Observation], inventory: Inventory, results: Sequence[Result]
) -> Iterator[tuple[str, Strip]]:
    """Each with the name of its drill."""
    faults = _Faults(observations)
    for account in accounts_in(observations, inventory):
        journey = account.journey
        aspect = f"journey {journey_name(journey.target)}"
        findings = [result for result in results if result.aspect == aspect and result.status is Status.FAIL]
        for turn in account.turns:
            sent = turn.turn.balance.writes
            writes = _writes(turn, findings)
            if not (sent or writes.harmed or writes.repeated_s):
                continue
            origin_s, fault_s = faults.before(turn.turn.balance.count, sent)
            on_path = tuple(workload for workload in turn.turn.suspects.hit if workload in journey.path)
            strip = Strip(
                subject=journey.target,
                fault_s=fault_s,
                asked=JOURNEY,
                done=times_and_outcomes(sent),
                writes=writes if writes.acknowledged or writes.harmed or writes.repeated_s else None,
                without=on_path or tuple(turn.turn.suspects.hit),
            )
            yield turn.drill, strip.counted_from(origin_s)


def _writes(turn: TurnWrites, findings: Sequence[Result]) -> Writes:
    of_its_drill = [finding for finding in findings if turn.drill in finding.facts.drills]
    is_accepted = bool(of_its_drill) and all(finding.accepted for finding in of_its_drill)
    own_ids = {write.id for write in turn.counted}
    return Writes(
        acknowledged=len(turn.counted),
        lost_s=tuple(write.t_s for write in turn.lost),
        stuck_s=tuple(write.t_s for write in turn.stuck),
        repeated_s=tuple(write.t_s for write in turn.repeated),
        lost_of_earlier=sum(write.id not in own_ids for write in turn.lost),
        excuse=ACCEPTED if is_accepted else "",
        allows_repeats=turn.turn.suspects.journey.allows_repeats,
    )


class _Faults:
    """When each turn began, and from when to when its fault lasted."""

    def __init__(self, observations: Sequence[Observation]) -> None:
        self._ends = TurnEnd.all_in(observations)
        self._healings = Healing.all_in(only(observations, ledger_ops.FAULT))
        self._upgrades = UpgradeBegan.all_in(observations)
        self._rollouts = Upgraded.all_in(observations)

    def before(self, count: JourneyCounted, sent: Sequence[JourneyWrite]) -> tuple[float, tuple[float, float]]:
        of_its_track = (end for end in self._ends if (end.part, end.track) == (count.part, count.track))
        if end := next((end for end in of_its_track if end.t_s >= count.t_s), None):
            healings = (each for each in self._healings if each.track == end.track)
            healed_s = max((each.t_s for each in healings if end.fault_s <= each.t_s <= end.t_s), default=count.t_s)
            return end.began_s, (end.fault_s, healed_s)
        first_s = sent[0].t_s if sent else count.t_s
        began_s = next((began.t_s for began in self._upgrades if began.part == count.part), first_s)
        rolled_out_s = max((rollout.t_s for rollout in self._rollouts if rollout.part == count.part), default=began_s)
        return min(first_s, began_s), (began_s, rolled_out_s)
