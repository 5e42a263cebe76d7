"""Reports which alerts of a topology are triggered by a scenario, and which by none."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from sim.documented.record import LeftOut
from sim.not_checked import NotChecked
from sim.scenario import Scenario
from sim.topology.model import AlertRule, Topology

from ..edge.checks.certificates import EXPIRED
from ..edge.checks.revocation import REVOKED
from ..failover.alerted import DEAD_DATABASE
from . import causes

TRIED_BY: Mapping[str, str] = {
    causes.MEMORY.alert: "alerts/at-once",
    causes.CRASH_LOOP.alert: "alerts/crash-loop",
    causes.BACKLOG.alert: "alerts/broker-backlog",
    causes.SLOW_ANSWERS.alert: "alerts/slow-answers",
    **dict.fromkeys((cause.alert for cause in causes.OUTAGES), "alerts/outages"),
    DEAD_DATABASE.alert: "failover/database-alert",
    EXPIRED: "edge/certificate-expired",
    REVOKED: "edge/certificate-revoked",
}
"""Alert → the scenario that triggers it."""
_REASON = "no scenario triggers these alerts"


@dataclass(frozen=True, slots=True)
class Coverage:
    """``here`` are the alerts triggered by the chosen scenarios, ``elsewhere`` (with the scenario) those of others."""

    here: tuple[str, ...]
    elsewhere: Mapping[str, str]
    nowhere: tuple[AlertRule, ...]

    def left_out(self) -> tuple[LeftOut, ...]:
        """The untested alerts for the run's record, the report page and junit.xml."""
        return tuple(
            LeftOut(rule.name, rule.summary, rule.section, _REASON, NotChecked.NO_TRIGGER) for rule in self.nowhere
        )

    def __str__(self) -> str:
        parts = (
            f"triggered here: {', '.join(self.here) or 'none'}",
            *(f"by {scenario}: {alert}" for alert, scenario in self.elsewhere.items()),
            f"by no scenario: {', '.join(rule.name for rule in self.nowhere) or 'none'}",
        )
        return f"the topology's alerts: {'; '.join(parts)}"


def untested(topology: Topology) -> tuple[AlertRule, ...]:
    """The alerts that no scenario triggers: a topology's own, and a memory rule without the needed metric."""
    return tuple(
        rule
        for rule in topology.monitoring.prometheus.rules
        if rule.name not in TRIED_BY or (rule.name == causes.MEMORY.alert and causes.MEMORY.metric not in rule.expr)
    )


def coverage(topology: Topology, chosen: Iterable[Scenario]) -> Coverage | None:
    """The coverage; None unless all alert scenarios for this topology were chosen."""
    names = {scenario.name for scenario in chosen}
    nowhere = untested(topology)
    tried = {rule.name: TRIED_BY[rule.name] for rule in topology.monitoring.prometheus.rules if rule not in nowhere}
    group = {name for name in tried.values() if name.startswith("alerts/")}
    if not group or not group <= names:
        return None
    return Coverage(
        tuple(alert for alert, name in tried.items() if name in names),
        {alert: name for alert, name in tried.items() if name not in names},
        nowhere,
    )
