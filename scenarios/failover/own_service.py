"""Kills the pod, the database and the broker node of a service of the user's, while its journeys write through it."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial

from sim.checks import operations as ops
from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.documented.journeys.declared import journeys_through
from sim.documented.journeys.site import pods_of, stores_of
from sim.documented.load.probing import probing
from sim.faults.kill import Kill
from sim.faults.sockets import lasting_peers
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.topology import programs
from sim.topology.model import Gateway, Service, Topology
from sim.topology.plan.model import ServerKind
from sim.topology.requirements import Requirement, broker_nodes, services
from sim.verdict import Subject

from .broker.broker_drills import MEMBERS_DEADLINE_S, fully_online_queue, wait
from .checks.own_service import ARRIVAL, BROKER, DATABASE, PASSES, POD, STEADY_WRITES, VICTIM, judge_own_service
from .journey_client import RATE_PER_S, JourneyClient
from .restoring import with_restore
from .serving import serves

PREFIX = "failover/service-"
_OUTAGE_S = 1.0
"""At least; a server takes some more seconds to start."""
_STEADY_DEADLINE_S = 30.0
_EXPECTED_S = {POD: 9.0, DATABASE: 8.0, BROKER: 14.0}
_WORDS = {POD: "its pod", DATABASE: "its database", BROKER: "its broker node"}


def _parts_of(program: Gateway | Service) -> tuple[str, ...]:
    """What is killed, in that order. The pod is first: its restart would hide that it had not reconnected."""
    has_database = isinstance(program, Service) and program.database
    uses_broker = program.keeps_contract or program.queues or program.exchanges
    return POD, *([DATABASE] if has_database else []), *([BROKER] if uses_broker else [])


def _run(key: str, context: ScenarioContext) -> None:
    program = programs.programs(context.topology)[key]
    journeys = journeys_through(context.topology, key)
    context.record(
        ops.INTENT, "", Outcome.OK, tries=_parts_of(program), journeys=[one.journey.name for one in journeys]
    )
    clients = [JourneyClient.of(context, one.journey, key) for one in journeys]
    has_queues = BROKER in _parts_of(program)
    working = [client for client in clients if client.try_without_fault(has_queues=has_queues)]
    if not working:
        return
    drill = _Drill(context, key, program, working)
    if any(one.service == key for one in journeys):
        drill.record_passage("it acknowledges them")
    with probing(context, {client.journey.name: client.repeated_write() for client in working}) as loads:
        drill.kill_each_part(list(loads.values()))
    for client in working:
        client.read_back()


@dataclass(frozen=True, slots=True)
class _Drill:
    """Each fault is injected only while the journeys work."""

    context: ScenarioContext
    key: str
    program: Gateway | Service
    clients: Sequence[JourneyClient]

    def kill_each_part(self, loads: Collection[Progress]) -> None:
        parts = _parts_of(self.program)
        if not self._writes_flow(self.context.clock.now_s(), _STEADY_DEADLINE_S) or not self._kill_pod():
            return
        if DATABASE in parts and not self._kill_database():
            return
        if BROKER in parts:
            self._kill_broker_nodes(loads)

    def record_passage(self, evidence: str) -> None:
        """Notes what shows that the writes pass this service: its drill proves nothing otherwise."""
        self.context.record(PASSES, self.program.name, Outcome.OK, message=evidence)

    def _kill_pod(self) -> bool:
        """All pods of a worker, since the others would do its work unnoticed. Returns whether the journeys recover."""
        context, is_worker = self.context, self.program.reached_by == "none"
        pods = [pod.name for pod in pods_of(context, self.key)[: None if is_worker else 1]]
        own_stores = {store.name for store in stores_of(context, self.key) if store.kind == "mysql"}
        if any(place.workload in own_stores for one in self.clients if one.baseline for place in one.baseline.stores):
            self.record_passage("they come to rest in its database")
        context.record(VICTIM, pods[0], Outcome.OK, part=POD)
        with ExitStack() as faults:
            for pod in pods:
                faults.enter_context(Kill(pod, ready=partial(serves, context, pod)).inject(context))
            self._stay_down()
            if is_worker and any(map(context.servers.broker().waiting, self.program.named_queues)):
                self.record_passage("its queue grew while it was down")
        return self._recovers(pods[0])

    def _kill_database(self) -> bool:
        context = self.context
        database = next(store.name for store in stores_of(context, self.key) if store.kind == "mysql")
        context.record(VICTIM, database, Outcome.OK, part=DATABASE)
        with Kill(database, ready=partial(serves, context, database)).inject(context):
            self._stay_down()
        return self._recovers(database)

    def _kill_broker_nodes(self, loads: Collection[Progress]) -> None:
        """Each node stays down until the service works without it."""
        context, nodes = self.context, self._broker_nodes()
        for node in nodes:
            context.record(VICTIM, node, Outcome.OK, part=BROKER, why=nodes[node])
            with Kill(node, ready=partial(serves, context, node)).inject(context):
                has_recovered = self._recovers(node)
                if not has_recovered or node == list(nodes)[-1]:
                    for load in loads:  # nothing more is measured, and the node starts sooner without the load
                        load.stop.set()
                    return

    def _broker_nodes(self) -> dict[str, str]:
        """The node that it stays connected to, and the only one of a queue without replicas; each with that reason."""
        context, broker = self.context, self.context.servers.broker()
        by_address = {node.address: node.name for node in context.plan.of_kind("rabbitmq")}
        peers = lasting_peers(context, pods_of(context, self.key)[0].name, context.topology.broker.amqp_port)
        connected = [by_address[address] for address in peers if address in by_address]
        nodes = dict.fromkeys(connected[:1], "had its connection")
        for name in self.program.named_queues:
            if broker.queue(name) is None:
                continue
            wait(context, partial(_is_fully_online, context, name), MEMBERS_DEADLINE_S)
            queue = broker.queue(name) or {}
            if queue.get("leader") and (not nodes or len(queue["members"]) == 1):
                nodes.setdefault(queue["leader"], f"led the {queue['type']} queue {name}")
                break
        return nodes or {broker.nodes[0]: "was chosen, since it keeps no connection to any node"}

    def _stay_down(self) -> None:
        ends_s = self.context.clock.now_s() + _OUTAGE_S
        wait(self.context, lambda: self.context.clock.now_s() >= ends_s, _OUTAGE_S + 1.0)

    def _recovers(self, server: str) -> bool:
        """Waits until new writes are acknowledged, and then carried out: a consumer may be stuck by itself."""
        context = self.context
        since_s = context.clock.now_s()
        if not self._writes_flow(since_s, RECOVERY_DEADLINE_S + 2.0):
            return False
        has_recovered = True
        for client in self.clients:
            began_s = context.clock.now_s()
            entries = client.acknowledged_since(since_s)[:STEADY_WRITES]
            has_arrived = wait(context, partial(client.has_arrived, entries[-2:]), RECOVERY_DEADLINE_S)
            detail = {"journey": client.journey.name, "waited_s": round(context.clock.now_s() - began_s, 3)}
            context.record(
                ARRIVAL, server, Outcome.OK if has_arrived else Outcome.FAILED, entries=entries[-2:], **detail
            )
            has_recovered = has_recovered and has_arrived
        return has_recovered

    def _writes_flow(self, since_s: float, deadline_s: float) -> bool:
        def are_steady() -> bool:
            return all(len(client.acknowledged_since(since_s)) >= STEADY_WRITES for client in self.clients)

        return wait(self.context, are_steady, deadline_s)


def _is_fully_online(context: ScenarioContext, name: str) -> bool:
    """A queue without replicas has no other member to wait for."""
    broker = context.servers.broker()
    return (broker.queue(name) or {}).get("type") != "quorum" or fully_online_queue(broker, name) is not None


def scenario(topology: Topology, key: str, *, has_journey: bool) -> Scenario:
    """The drill of the gateway or the service with that key."""
    program = programs.programs(topology)[key]
    parts = _parts_of(program)
    needs: list[ServerKind] = ["gateway", "service"]
    if DATABASE in parts:
        needs.append("mysql")
    if BROKER in parts:
        needs.append("rabbitmq")
    *others, last = (_WORDS[part] for part in parts)
    killed = f"{', '.join(others)} and {last} are killed" if others else f"{last} is killed"
    journey = Requirement(
        f"a journey through {program.name}",
        lambda _: has_journey,
        not_checked=None,
        remedy="describe a write in sim.toml (sim docs own-services)",
    )
    return with_restore(
        Scenario(
            name=f"{PREFIX}{key}",
            claim=f"{program.name} loses no acknowledged write and recovers by itself when {killed}.",
            section=program.section or "3",
            needs=tuple(needs),
            run=partial(_run, key),
            judge=partial(judge_own_service, key),
            about=Subject.STAND_IN,
            needs_reset_after=True,
            source="Jepsen on acknowledged writes and indeterminate outcomes",
            parameters={"rate_per_s": RATE_PER_S, "outage_s": _OUTAGE_S, "recovery_deadline_s": RECOVERY_DEADLINE_S},
            expected_duration_s=sum(_EXPECTED_S[part] for part in parts),
            capabilities=(Capability.FAULTS, Capability.PACKET_FAULTS),
            promises=("broker.replicas",) if BROKER in parts else (),
            requires=(
                *(services(key) if isinstance(program, Service) else ()),
                journey,
                *([broker_nodes(3)] if BROKER in parts else []),
            ),
        )
    )
