"""Checks one documented alert: inactive before the fault, firing on every Prometheus in time, delivered, then resolved.

Operations: ``alert``, the state of the rule on one Prometheus at a ``phase`` (``before``, ``during``, ``after``) and
how long it took; ``told``, the channels that received ``firing`` or ``resolved``; ``notified``, each notification by
itself; ``answer``, one API response measured while waiting for the alert; ``fault``. Where several alerts were
triggered at once, the first three name theirs.
"""

from __future__ import annotations

import statistics
from collections import Counter
from collections.abc import Callable, Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.documented.checks.intents import is_required
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.topology.model import AlertRoute, Topology
from sim.verdict import Verdict

BEFORE, DURING, AFTER = "before", "during", "after"
FIRING, RESOLVED, INACTIVE = "firing", "resolved", "inactive"
_EXPECTED = {BEFORE: INACTIVE, DURING: FIRING, AFTER: INACTIVE}
Shown = Callable[[Sequence[Observation], Findings], None]
SLOW_S = 1.0
"""The threshold of the document's latency alert (section 9)."""


def judge_alerted(alert: str, *, clears: bool = True, shown: Shown | None = None) -> Callable[[Evidence], Verdict]:
    """FAIL when the alert did not fire, was not delivered once or did not resolve; UNKNOWN when it fired before.

    ``clears`` False: the alert resolves too late to wait for, so its end is not checked. ``shown`` checks that there
    was a reason to alert; if it cannot confirm one, a missing alert is no failure of the platform.
    """
    phases, statuses = (tuple(_EXPECTED), (FIRING, RESOLVED)) if clears else ((BEFORE, DURING), (FIRING,))

    def judge(evidence: Evidence) -> Verdict:
        seen = evidence.observations
        findings = Findings.of(evidence)
        if shown is not None:
            shown(seen, findings)
            findings.measurement_invalid = bool(findings.inconclusive)
        found = outages(seen, findings)
        missed = 0
        for name in prometheus_names(evidence.topology, seen):
            for phase in phases:
                missed += _check_state(seen, alert, name, phase, findings)
        route = _route(evidence.topology, alert)
        for status in statuses:
            # An alert that goes on firing is not notified again.
            if status != FIRING or not _fired_before(seen, alert):
                missed += _check_channels(seen, route, alert, status, findings)
        if is_required(ops.NOTIFIED, {ops.NOTIFIED}, seen):
            _check_sent_once(seen, route, alert, findings)
        findings.numbers["lost"] = float(missed)
        findings.numbers["rpo_ms"] = 0.0
        findings.numbers["rto_ms"] = findings.numbers.get("cleared_after_ms", 0.0)

        def holds(numbers: Mapping[str, float]) -> str:
            fired = f"{alert} fired {numbers['fired_after_ms'] / 1000:.0f} s after {found[0].name} of {found[0].target}"
            if not clears:
                return f"{fired}, and its notifications were sent"
            return f"{fired}, was notified, and resolved {numbers['cleared_after_ms'] / 1000:.0f} s after healing"

        return findings.verdict(holds)

    return judge


def slow_answers(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that the API was slow while the fault lasted and fast again afterwards."""
    for phase, wanted in ((DURING, "slow"), (AFTER, "quick")):
        took_s = [float(o.detail["latency_s"]) for o in only(seen, ops.ANSWER) if o.detail.get("phase") == phase]
        if not took_s:
            findings.inconclusive.append(f"no request was sent to the API {phase} the fault")
            continue
        median_s = statistics.median(took_s)
        findings.numbers[f"answers_{phase}_p50_ms"] = round(1000 * median_s, 1)
        if (median_s > SLOW_S) is not (phase == DURING):
            half = f"its median response time was {median_s:.2f} s"
            findings.inconclusive.append(f"the API was not {wanted} {phase} the fault: {half}")


def prometheus_names(topology: Topology, seen: tuple[Observation, ...]) -> tuple[str, ...]:
    """Every documented Prometheus replica, including those without any observation."""
    prometheus = topology.monitoring.prometheus
    wanted = tuple(f"{prometheus.name}-{number}" for number in range(prometheus.replicas))
    return tuple(dict.fromkeys((*wanted, *(o.target for o in only(seen, ops.ALERT)))))


def _check_state(seen: tuple[Observation, ...], alert: str, name: str, phase: str, findings: Findings) -> int:
    """Returns 1 if the alert should have fired and did not."""
    asked = [o for o in _about(seen, ops.ALERT, alert) if o.target == name and o.detail.get("phase") == phase]
    if not asked or asked[-1].outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"{name}: {alert} was not seen {phase} the fault")
        return 0
    last = asked[-1]
    state, took_s = str(last.detail["state"]), float(last.detail.get("after_s", 0.0))
    if state == _EXPECTED[phase]:
        label = {DURING: "fired_after_ms", AFTER: "cleared_after_ms"}.get(phase)
        if label:
            findings.numbers[label] = max(findings.numbers.get(label, 0.0), round(took_s * 1000, 1))
        return 0
    if phase == BEFORE:
        findings.inconclusive.append(f"{name}: {alert} was {state} before the fault was injected")
        return 0
    findings.late_at(f"{name}: {alert} was {state} {took_s:.0f} s into the phase {phase} the fault", last, took_s)
    return int(phase == DURING)


def _fired_before(seen: Sequence[Observation], alert: str) -> bool:
    before = (o for o in _about(seen, ops.ALERT, alert) if o.detail.get("phase") == BEFORE)
    return any(o.detail.get("state") == FIRING for o in before)


def _about(seen: Sequence[Observation], op: str, alert: str) -> list[Observation]:
    """Observations of one alert; those that name none are about the only one."""
    return [o for o in only(seen, op) if o.detail.get("alert", alert) == alert]


def _route(topology: Topology, alert: str) -> AlertRoute:
    severity = next(rule.severity for rule in topology.monitoring.prometheus.rules if rule.name == alert)
    return next(route for route in topology.monitoring.alertmanager.routes if route.severity == severity)


def _check_channels(seen: Sequence[Observation], route: AlertRoute, alert: str, status: str, findings: Findings) -> int:
    """Returns 1 if a documented channel received no notification."""
    recorded = [o for o in _about(seen, ops.NOTIFICATION, alert) if o.detail.get("status") == status]
    if not recorded or recorded[-1].outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"the notifications that {alert} is {status} were not observed")
        return 0
    silent = sorted(set(route.channels) - set(recorded[-1].detail["channels"]))
    if silent:
        findings.late(f"{', '.join(silent)} got no notification that {alert} is {status}")
    return int(bool(silent))


def _check_sent_once(seen: Sequence[Observation], route: AlertRoute, alert: str, findings: Findings) -> None:
    """Each notification must have been sent once, and to the documented receiver alone."""
    recorded = _about(seen, ops.NOTIFIED, alert)
    if not recorded or recorded[-1].outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"the number of notifications that {alert} fires was not observed")
        return
    for (channel, receiver, title), times in Counter(map(tuple, recorded[-1].detail["sent"])).items():
        if receiver != route.receiver or channel not in route.channels:
            findings.failures.append(
                f"{receiver} was notified by {channel} that {alert} fires; {route.severity} is for {route.receiver}"
            )
        elif times > 1:
            findings.failures.append(f"{receiver} was notified {times} times by {channel}: {title}")
