"""Step 5: whether a replica took over while the primary was away, where the manifests set that up."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.checks.timed import shortage_in
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Severity, measured
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted.failover import NO_FAILOVER
from sim.verify.checks.subjects import Subjects, fidelity_of
from sim.verify.events.servers import Failover

_RULE = measured(NO_FAILOVER)


def judge_failover(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for failover in Failover.all_in(observations):
        details: Details = {
            "place": subjects.place(failover.watcher or failover.target),
            "severity": Severity.ERROR,
            "fidelity": fidelity_of(failover.target, observations),
        }
        yield _judge(failover, details)


def _judge(failover: Failover, details: Details) -> Result:
    subject, monitor, waited_s = failover.target, failover.monitor, failover.waited_s
    if failover.is_ok:
        message = f"{failover.successor} took over {waited_s:.0f} s after {failover.primary} was cut off."
        return _RULE.passed(subject, message, **details | {"numbers": {"failover_s": waited_s}})
    cut_off = f"{failover.primary} was cut off from its replicas and from {monitor} for {waited_s:.0f} s"
    if failover.outcome is Outcome.INDETERMINATE:
        message = "No replica took over. Its operator may wait for the node to fail, and that stayed Ready."
        return _RULE.unknown(subject, message, cut_off, **details | not_checked(NotChecked.OTHER_NODES))
    if failover.message:
        obstacle = f"{monitor} cannot fail over: {failover.message}"
        details = details | {"fix": failover.fix}
        return _RULE.failed(subject, "No replica takes over from the primary.", cut_off, obstacle, **details)
    if waited_s < failover.allowed_s:
        message = f"No replica took over, but the settings of {monitor} allow {failover.allowed_s:.0f} s."
        return _RULE.unknown(subject, message, cut_off, **details | not_checked(NotChecked.TOO_LONG))
    if shortage := shortage_in(failover):
        message = f"No replica took over, but {shortage}."
        return _RULE.unknown(subject, message, cut_off, **details | {"shortage": shortage})
    return _RULE.failed(subject, "No replica takes over from the primary.", cut_off, **details)
