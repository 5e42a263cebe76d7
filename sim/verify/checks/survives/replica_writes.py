"""Step 5: whether the Services that applications write through lead to the primary, also after a failover."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Severity, measured
from sim.support.wording import listed
from sim.verify.checks.predicted.replica_writes import WRITES_TO_REPLICAS
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.drill_runs import by_workload
from sim.verify.events import operations as ops

_RULE = measured(WRITES_TO_REPLICAS)
_AFTER_FAILOVER = (
    "Have the clients ask Sentinel or the failover manager for the primary, or put a proxy that does so behind "
    "the Service."
)


def judge_replica_writes(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for seen in by_workload(only(observations, ops.WRITTEN_THROUGH)).values():
        yield _of_service(next((each for each in seen if each.detail["replicas"]), seen[0]), subjects)


def _of_service(seen: Observation, subjects: Subjects) -> Result:
    subject, found, server = seen.target, seen.detail, subjects.name(seen.detail["server"])
    details: Details = {"place": subjects.place(subject, "spec", "selector"), "severity": Severity.ERROR}
    evidence, was_written = [f"used by {listed(found['clients'])}"], "sent" in found
    if was_written:
        details["numbers"] = {key: found[key] for key in ("sent", "refused", "astray")}
        astray = f", and {found['astray']} more never reached the primary" * bool(found["astray"])
        evidence += filter(
            None, (f"{found['refused']} of {found['sent']} writes were rejected{astray}", found["message"])
        )
    if not found["replicas"]:
        if was_written and not found["acknowledged"]:
            return _RULE.unknown(subject, f"No write to {server} was acknowledged through it.", *evidence, **details)
        return _RULE.passed(subject, f"It routes only to the primary of {server}.", *evidence, **details)
    replicas = f"read-only replicas of {server}: {listed(found['replicas'])}"
    if was_written and not found["refused"] and not found["astray"]:
        return _RULE.unknown(subject, f"No write was seen to fail, but it routes to {replicas}.", *evidence, **details)
    if seen.scenario == ops.SURVIVES:
        return _RULE.failed(subject, f"Writes through it reach {replicas}.", *evidence, **details)
    details["mend"] = _AFTER_FAILOVER
    details["facts"] = Facts(drills=(seen.scenario,))
    message = f"After a failover ({seen.scenario}), writes through it reach {replicas}."
    return _RULE.failed(subject, message, *evidence, **details)
