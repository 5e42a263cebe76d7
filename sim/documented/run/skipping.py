"""Says why a scenario cannot run in a place, and whether a run may pass without it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from sim.documented.backends.preparing import available_kinds
from sim.documented.record import LeftOut
from sim.documented.run.selection import lacking
from sim.documented.topology.promises import is_planned
from sim.not_checked import NotChecked
from sim.scenario import Scenario
from sim.topology.model import REPLACED_KINDS, Topology
from sim.topology.plan.model import ServerKind
from sim.topology.requirements import Requirement


def skipped(scenario: Scenario, reason: str, not_checked: NotChecked | None, remedy: str = "") -> LeftOut:
    """Without ``not_checked`` it stays open."""
    return LeftOut(scenario.name, scenario.claim, scenario.section, reason, not_checked, remedy)


@dataclass(slots=True)
class TopologyGaps:
    """What a topology lacks for a scenario, wherever it runs."""

    topology: Topology
    _kinds: dict[str, set[ServerKind]] = field(default_factory=dict)

    def skip(self, scenario: Scenario) -> LeftOut | None:
        """None if one of the topology's environments has all that the scenario needs."""
        gaps = self._fewest(scenario)
        if not gaps:
            return None
        promised = [gap for gap in gaps if self._is_promised(gap, scenario)]
        reason = f"the topology lacks {', '.join(gap.what for gap in promised or gaps)}"
        if promised:
            return LeftOut(scenario.name, scenario.claim, scenario.section, reason, is_promised=True)
        # One reason that makes it pointless is enough, whatever else it lacks.
        decisive = next((gap for gap in gaps if gap.not_checked), gaps[0])
        return skipped(scenario, reason, decisive.not_checked, decisive.remedy)

    def _fewest(self, scenario: Scenario) -> Sequence[Requirement]:
        found = []
        for environment in self.topology.environments:
            if environment not in self._kinds:
                self._kinds[environment] = available_kinds(self.topology, environment)
            gaps = list(lacking(scenario, self.topology, environment, self._kinds[environment]))
            if not gaps:
                return ()
            found.append(gaps)
        return min(found, key=len)

    def _is_promised(self, gap: Requirement, scenario: Scenario) -> bool:
        """The documented platform has what every scenario needs, but it only plans its clusters and one service."""
        if not self.topology.promises or gap.not_checked is not NotChecked.NOT_IN_TOPOLOGY:
            return False
        return REPLACED_KINDS.keys().isdisjoint(scenario.needs) and not is_planned(gap.key)
