"""Step 5: whether the Services that applications write through lead to the primary, also after a failover."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Severity, measured
from sim.support.wording import listed
from sim.verify.checks.predicted.replica_writes import WRITES_TO_REPLICAS
from sim.verify.checks.subjects import Subjects
from sim.verify.events import operations as ops
from sim.verify.events.servers import WriteCounts, WrittenThrough

_RULE = measured(WRITES_TO_REPLICAS)
_AFTER_FAILOVER = (
    "Have the clients ask Sentinel or the failover manager for the primary, or put a proxy that does so behind "
    "the Service."
)


def judge_replica_writes(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each Service: of the first time that it led to a replica, or else of the first of all."""
    subjects = Subjects(inventory)
    by_service: dict[str, list[WrittenThrough]] = defaultdict(list)
    for routing in WrittenThrough.all_in(observations):
        by_service[routing.target].append(routing)
    for routings in by_service.values():
        yield _judge_routing(next((routing for routing in routings if routing.replicas), routings[0]), subjects)


def _judge_routing(routing: WrittenThrough, subjects: Subjects) -> Result:
    subject, writes = routing.target, routing.writes
    server = subjects.name(routing.server)
    details: Details = {"place": subjects.place(subject, "spec", "selector"), "severity": Severity.ERROR}
    evidence = [f"used by {listed(routing.clients)}"]
    if writes:
        details["numbers"] = {"sent": writes.sent, "refused": writes.refused, "astray": writes.astray}
        evidence += _describe_writes(writes)
    if routing.log:
        evidence.append(f"a replica has rejected the application's own write: {routing.log}")
    if not routing.replicas:
        if writes and not writes.acknowledged:
            return _RULE.unknown(subject, f"No write to {server} was acknowledged through it.", *evidence, **details)
        return _RULE.passed(subject, f"It routes only to the primary of {server}.", *evidence, **details)
    replicas = f"read-only replicas of {server}: {listed(routing.replicas)}"
    if writes and not writes.refused and not writes.astray:
        return _RULE.unknown(subject, f"No write was seen to fail, but it routes to {replicas}.", *evidence, **details)
    if (known := subjects.servers.get(routing.server)) and known.has_write_service and routing.part == ops.SURVIVES:
        details["fix"] = f"Point {listed(routing.clients)} at the Service {known.services[0].id.name}."
        if not routing.log:
            details["fix"] += " If it only reads, say so in the variable's name, as in DB_READ_HOST."
    client_fix = known.store.clustering.client_fix if known else ""
    if client_fix:
        details["fix"] = client_fix
    if routing.part == ops.SURVIVES:  # not after a failover
        return _RULE.failed(subject, f"Writes through it reach {replicas}.", *evidence, **details)
    details |= {"fix": client_fix or _AFTER_FAILOVER, "facts": Facts(drills=(routing.part,))}
    message = f"After a failover ({routing.part}), writes through it reach {replicas}."
    return _RULE.failed(subject, message, *evidence, **details)


def _describe_writes(writes: WriteCounts) -> list[str]:
    counts = f"{writes.refused} of {writes.sent} writes were rejected"
    if writes.astray:
        counts += f", and {writes.astray} more never reached the primary"
    return [counts, writes.message] if writes.message else [counts]
