"""Checks one documented alert: inactive before the fault, firing on every Prometheus in time, delivered, then resolved.

Operations: ``alert``, the state of the rule on one Prometheus at a ``phase`` (``before``, ``during``, ``after``) and
how long it took; ``told``, the channels that received ``firing`` or ``resolved``; ``notified``, each notification by
itself; ``answer``, one API response measured while waiting for the alert; ``fault``. Where several alerts were
triggered at once, the first three name theirs.
"""

from __future__ import annotations

import statistics
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence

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
_NUMBER_OF_PHASE = {DURING: "fired_after_ms", AFTER: "cleared_after_ms"}
Shown = Callable[[Sequence[Observation], Findings], None]
SLOW_S = 1.0
"""The threshold of the document's latency alert (section 9)."""


def judge_alerted(alert: str, *, clears: bool = True, shown: Shown | None = None) -> Callable[[Evidence], Verdict]:
    """Returns the judge function for one alert.

    It gives FAIL when the alert did not fire, was not delivered once or did not resolve; UNKNOWN when it fired before.

    ``clears`` False: the alert resolves too late to wait for, so its end is not checked. ``shown`` checks that there
    was a reason to alert; if it cannot confirm one, a missing alert is no failure of the platform.
    """
    phases = (BEFORE, DURING, AFTER) if clears else (BEFORE, DURING)
    statuses = (FIRING, RESOLVED) if clears else (FIRING,)

    def judge(evidence: Evidence) -> Verdict:
        observations = evidence.observations
        findings = Findings.of(evidence)
        if shown is not None:
            shown(observations, findings)
            findings.measurement_invalid = bool(findings.inconclusive)
        faults = outages(observations, findings)

        missed = 0
        for prometheus in prometheus_names(evidence.topology, observations):
            for phase in phases:
                missed += _check_state(observations, alert, prometheus, phase, findings)
        missed += _check_notifications(evidence, alert, statuses, findings)

        findings.numbers["lost"] = float(missed)
        findings.numbers["rpo_ms"] = 0.0
        findings.numbers["rto_ms"] = findings.numbers.get("cleared_after_ms", 0.0)

        def describe_pass(numbers: Mapping[str, float]) -> str:
            fault = faults[0]
            fired = f"{alert} fired {numbers['fired_after_ms'] / 1000:.0f} s after {fault.name} of {fault.target}"
            if not clears:
                return f"{fired}, and its notifications were sent"
            return f"{fired}, was notified, and resolved {numbers['cleared_after_ms'] / 1000:.0f} s after healing"

        return findings.verdict(describe_pass)

    return judge


def _check_notifications(evidence: Evidence, alert: str, statuses: Sequence[str], findings: Findings) -> int:
    """Checks that each channel was notified once. Returns for how many of the statuses a channel was left out."""
    observations = evidence.observations
    route = _route(evidence.topology, alert)
    missed = 0
    for status in statuses:
        if status == FIRING and _fired_before(observations, alert):
            continue  # an alert that goes on firing is not notified again
        missed += _check_channels(observations, route, alert, status, findings)
    # Runs of earlier releases did not count the notifications.
    if is_required(ops.NOTIFIED, {ops.NOTIFIED}, observations):
        _check_sent_once(observations, route, alert, findings)
    return missed


def slow_answers(observations: Sequence[Observation], findings: Findings) -> None:
    """Checks that the API was slow while the fault lasted and fast again afterwards."""
    for phase, expected in ((DURING, "slow"), (AFTER, "quick")):
        answers = _in_phase(only(observations, ops.ANSWER), phase)
        if not answers:
            findings.inconclusive.append(f"no request was sent to the API {phase} the fault")
            continue
        median_s = statistics.median(float(answer.detail["latency_s"]) for answer in answers)
        findings.numbers[f"answers_{phase}_p50_ms"] = round(1000 * median_s, 1)
        measured = "slow" if median_s > SLOW_S else "quick"
        if measured != expected:
            median = f"its median response time was {median_s:.2f} s"
            findings.inconclusive.append(f"the API was not {expected} {phase} the fault: {median}")


def prometheus_names(topology: Topology, observations: tuple[Observation, ...]) -> tuple[str, ...]:
    """Returns every documented Prometheus replica, also those without any observation, and any other observed one."""
    prometheus = topology.monitoring.prometheus
    documented = [f"{prometheus.name}-{number}" for number in range(prometheus.replicas)]
    observed = [observation.target for observation in only(observations, ops.ALERT)]
    return tuple(dict.fromkeys(documented + observed))


def _check_state(
    observations: Sequence[Observation], alert: str, prometheus: str, phase: str, findings: Findings
) -> int:
    """Checks the alert's last state on one Prometheus in one phase. Returns 1 if it should have fired and did not."""
    in_phase = _in_phase(_about(observations, ops.ALERT, alert), phase)
    readings = [reading for reading in in_phase if reading.target == prometheus]
    if not readings or readings[-1].outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"{prometheus}: {alert} was not seen {phase} the fault")
        return 0
    last = readings[-1]
    state, took_s = str(last.detail["state"]), float(last.detail.get("after_s", 0.0))
    if state == _EXPECTED[phase]:
        if number := _NUMBER_OF_PHASE.get(phase):  # the slowest Prometheus counts
            findings.numbers[number] = max(findings.numbers.get(number, 0.0), round(took_s * 1000, 1))
        return 0
    if phase == BEFORE:
        findings.inconclusive.append(f"{prometheus}: {alert} was {state} before the fault was injected")
        return 0
    late = f"{prometheus}: {alert} was {state} {took_s:.0f} s into the phase {phase} the fault"
    findings.late_at(late, last, took_s)
    return 1 if phase == DURING else 0


def _fired_before(observations: Sequence[Observation], alert: str) -> bool:
    readings = _in_phase(_about(observations, ops.ALERT, alert), BEFORE)
    return any(reading.detail.get("state") == FIRING for reading in readings)


def _in_phase(observations: Iterable[Observation], phase: str) -> list[Observation]:
    return [observation for observation in observations if observation.detail.get("phase") == phase]


def _about(observations: Sequence[Observation], op: str, alert: str) -> list[Observation]:
    """Returns the observations of one operation about this alert. Those that name no alert are about the only one."""
    return [observation for observation in only(observations, op) if observation.detail.get("alert", alert) == alert]


def _route(topology: Topology, alert: str) -> AlertRoute:
    """Returns the Alertmanager route for the alert's severity."""
    severity = next(rule.severity for rule in topology.monitoring.prometheus.rules if rule.name == alert)
    return next(route for route in topology.monitoring.alertmanager.routes if route.severity == severity)


def _check_channels(
    observations: Sequence[Observation], route: AlertRoute, alert: str, status: str, findings: Findings
) -> int:
    """Returns 1 if a documented channel received no notification."""
    notifications = _about(observations, ops.NOTIFICATION, alert)
    recorded = [notification for notification in notifications if notification.detail.get("status") == status]
    if not recorded or recorded[-1].outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"the notifications that {alert} is {status} were not observed")
        return 0
    silent = sorted(set(route.channels) - set(recorded[-1].detail["channels"]))
    if not silent:
        return 0
    findings.late(f"{', '.join(silent)} got no notification that {alert} is {status}")
    return 1


def _check_sent_once(observations: Sequence[Observation], route: AlertRoute, alert: str, findings: Findings) -> None:
    """Checks that each notification was sent once, and to the documented receiver alone."""
    recorded = _about(observations, ops.NOTIFIED, alert)
    if not recorded or recorded[-1].outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"the number of notifications that {alert} fires was not observed")
        return
    times_sent = Counter(tuple(notification) for notification in recorded[-1].detail["sent"])
    for (channel, receiver, title), times in times_sent.items():
        if receiver != route.receiver or channel not in route.channels:
            findings.failures.append(
                f"{receiver} was notified by {channel} that {alert} fires; {route.severity} is for {route.receiver}"
            )
        elif times > 1:
            findings.failures.append(f"{receiver} was notified {times} times by {channel}: {title}")
