"""Kills the database of a service of the user's and the leader of its queue, while clients write through the gateway.

The topology says how an entry is written and read (``services.<key>.drill``); sim knows nothing else about the service.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.documented.load.probing import RepeatedRequest, probing
from sim.faults.kill import Kill
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.topology.model import Service, Topology
from sim.topology.program import ENTRY_ID, ServiceDrill
from sim.topology.requirements import Requirement, broker_nodes
from sim.verdict import Subject

from .broker.broker_drills import MEMBERS_DEADLINE_S, OUTAGE_S, fully_online_queue, wait, wait_under_load
from .checks.own_service import CONTROL, LEADER, READ, SETTLE_S, STEADY_WRITES, WRITE, judge_own_service
from .restoring import with_restore
from .serving import serves

PREFIX = "failover/service-"
_RATE_PER_S = 8.0
_WRITERS = 3
_STEADY_DEADLINE_S = 30.0
_EXPECTED_S = 45.0
_RATE_LIMITED = 429
_SHOWN_BYTES = 200


@dataclass(slots=True)
class _Client:
    """Writes and reads entries through the gateway."""

    context: ScenarioContext
    drill: ServiceDrill
    prefix: str
    acknowledged: list[str] = field(default_factory=list)
    _numbers: Iterator[int] = field(default_factory=itertools.count)

    def write(self) -> HttpReply:
        entry, request = f"{self.prefix}-{next(self._numbers)}", self.drill.write
        sent_s = self.context.clock.now_s() - self.context.origin_s
        reply = self.context.servers.gateway().request(
            request.method,
            request.path.replace(ENTRY_ID, entry),
            body=request.body.replace(ENTRY_ID, entry).encode(),
            headers={"Content-Type": "application/json", "Accept": "application/json", **self.drill.headers},
        )
        self.context.record(
            WRITE, entry, reply.outcome, actor="client", sent_s=round(sent_s, 6), **_reply_detail(reply)
        )
        if reply.accepted:
            self.acknowledged.append(entry)
        return reply

    def read(self, entry: str) -> HttpReply:
        headers = {"Accept": "application/json", **self.drill.headers}
        return self.context.servers.gateway().request("GET", self.drill.read.replace(ENTRY_ID, entry), headers=headers)

    def is_processed(self, reply: HttpReply) -> bool:
        return reply.accepted and self.drill.processed.encode() in reply.body


def _reply_detail(reply: HttpReply) -> dict[str, Any]:
    said = "" if reply.accepted else reply.message or reply.body[:_SHOWN_BYTES].decode(errors="replace")
    return {"status": reply.status, "message": " ".join(said.split())}


def _run(key: str, context: ScenarioContext) -> None:
    service = context.topology.services[key]
    if service.drill is None:
        return
    client = _Client(context, service.drill, f"sim-{context.rng.getrandbits(48):012x}")
    never = f"{client.prefix}-never"
    absent = client.read(never)
    context.record(CONTROL, never, absent.outcome, **_reply_detail(absent))
    with probing(context, {key: RepeatedRequest(client.write, _RATE_PER_S, _WRITERS)}) as loads:
        load = loads[key]
        if not _writes_flow(context, load, _STEADY_DEADLINE_S):
            return
        if service.database:
            database = context.topology.databases[service.database].deployment
            with Kill(database, ready=partial(serves, context, database)).inject(context):
                wait_under_load(context, load, OUTAGE_S)
            recovered = _writes_flow(context, load, RECOVERY_DEADLINE_S + 2.0)
        else:
            recovered = True
        if recovered and service.named_queues:
            _kill_leader(context, service.named_queues[0], load)
    _read_back(context, client)


def _kill_leader(context: ScenarioContext, queue: str, load: Progress) -> None:
    """The node stays down until the service works without it."""
    broker = context.servers.broker()
    wait(context, lambda: fully_online_queue(broker, queue) is not None, MEMBERS_DEADLINE_S)
    found = broker.queue(queue) or {}
    leader = str(found.get("leader") or "")
    context.record(LEADER, queue, Outcome.OK if leader else Outcome.FAILED, leader=leader, type=found.get("type", ""))
    if leader:
        with Kill(leader, ready=partial(serves, context, leader)).inject(context):
            wait_under_load(context, load, OUTAGE_S)
            _writes_flow(context, load, RECOVERY_DEADLINE_S + 2.0)
            load.stop.set()  # nothing more is measured, and the node starts sooner without the load


def _writes_flow(context: ScenarioContext, load: Progress, deadline_s: float) -> bool:
    since_s = context.clock.now_s()
    return wait(context, lambda: load.confirmed_since(since_s) >= STEADY_WRITES, deadline_s)


def _read_back(context: ScenarioContext, client: _Client) -> None:
    """Read every acknowledged entry until it is there and processed, and record the last answer for each."""
    began_s = context.clock.now_s()
    last: dict[str, tuple[HttpReply, float]] = {}

    def pending() -> list[str]:
        return [entry for entry in client.acknowledged if entry not in last or not client.is_processed(last[entry][0])]

    def read_pending() -> bool:
        for entry in pending():
            asked_s = context.clock.now_s() - began_s
            if asked_s > 2 * SETTLE_S:  # every read may take its whole timeout
                break
            reply = client.read(entry)
            if reply.status != _RATE_LIMITED:
                last[entry] = (reply, asked_s)
        return all(last.get(entry, (None, 0.0))[1] >= SETTLE_S for entry in pending())

    wait(context, read_pending, 2 * SETTLE_S)
    for entry, (reply, asked_s) in last.items():
        detail = {"processed": client.is_processed(reply), "after_s": round(asked_s, 3), **_reply_detail(reply)}
        context.record(READ, entry, reply.outcome, actor="client", **detail)


def _scenario(key: str, service: Service) -> Scenario:
    faults = [
        *(["its database"] if service.database else []),
        *(["its queue's leader"] if service.named_queues else []),
    ]
    needs = ["gateway", "service"]
    if service.database:
        needs.append("mysql")
    if service.queues:
        needs.append("rabbitmq")
    described = Requirement(
        f"services.{key}.drill (sim docs own-services)",
        lambda _: service.drill is not None,
        not_checked=None,
        remedy="describe a write and a read there",
    )
    return with_restore(
        Scenario(
            name=f"{PREFIX}{key}",
            claim=f"{service.name} loses no acknowledged write and recovers by itself when {' and '.join(faults)} "
            f"{'are' if len(faults) > 1 else 'is'} killed.",
            section=service.section or "3",
            needs=tuple(needs),
            run=partial(_run, key),
            judge=partial(judge_own_service, key),
            about=Subject.YOURS if service.image or service.build else Subject.STAND_IN,
            essential=False,
            needs_reset_after=True,
            source="Jepsen on acknowledged writes and indeterminate outcomes",
            parameters={"rate_per_s": _RATE_PER_S, "outage_s": OUTAGE_S, "recovery_deadline_s": RECOVERY_DEADLINE_S},
            expected_duration_s=_EXPECTED_S,
            promises=("broker.replicas",) if service.named_queues else (),
            requires=(described, *([broker_nodes(3)] if service.named_queues else [])),
        )
    )


def added(topology: Topology) -> tuple[Scenario, ...]:
    """A drill for each service that describes one, or that the other drills cannot call."""
    return tuple(
        _scenario(key, service)
        for key, service in topology.services.items()
        if service.drill or (service.reached_by == "http" and (service.database or service.named_queues))
    )
