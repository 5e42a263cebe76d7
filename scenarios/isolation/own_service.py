"""Watches which connections a service of the user's tries, from its start and through its journeys.

The table of all edges shows what the policies let it reach. This shows what its code wants: a connection that the
policies block is a request that hangs, or a feature that silently does nothing.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial

from sim.documented.journeys.declared import journeys_through
from sim.documented.journeys.site import open_session, pods_of
from sim.errors import SimError
from sim.faults.kill import Kill
from sim.faults.sockets import Attempt, watching_attempts
from sim.history import Outcome
from sim.load.journeys.writes import JourneyWrites
from sim.policies.verdict import oracle_of
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.support.settings.journeys import Journey
from sim.topology import programs
from sim.topology.model import Service, Topology
from sim.topology.plan.cluster import cluster_of
from sim.topology.plan.model import ServerSpec
from sim.topology.requirements import services
from sim.verdict import Subject

from ..failover.serving import serves
from .checks.own_service import ATTEMPT, REQUESTS, judge_own_service

_WRITES = 3
_BETWEEN_WRITES_S = 0.3
"""So that a consumer gets to work on each, and a read meets the result."""


def _run(key: str, context: ScenarioContext) -> None:
    pod = pods_of(context, key)[0]
    with watching_attempts(context, pod.name) as attempts:
        with Kill(pod.name, ready=partial(serves, context, pod.name)).inject(context):
            pass
        for one in journeys_through(context.topology, key):
            _send(context, one.journey, _WRITES * len(pods_of(context, key)))
        for attempt in attempts():
            _record(context, pod, attempt)


def _send(context: ScenarioContext, journey: Journey, times: int) -> None:
    """Writes and reads, whatever the answers are: the drill judges those."""
    writes = JourneyWrites(session := open_session(context, journey))
    session.set_up()
    for _ in range(times):
        entry = writes.new_id()
        if session.write(entry).outcome is Outcome.OK:
            writes.acknowledged.append(entry)
        context.clock.sleep_s(_BETWEEN_WRITES_S)
        if journey.read and entry in writes.acknowledged:
            with suppress(SimError):
                session.read(journey.read, session.read_values[entry])
    context.record(REQUESTS, journey.name, Outcome.OK, writes=times, acknowledged=len(writes.acknowledged))


def _record(context: ScenarioContext, pod: ServerSpec, attempt: Attempt) -> None:
    """With what the stack's policies say about it, also where they are not enforced."""
    target = next((server for server in context.plan.pods if server.address == attempt.address), None)
    place = f"{target.namespace}/{target.name}" if target else attempt.address
    decision = oracle_of(cluster_of(context.plan)).decide(
        f"{pod.namespace}/{pod.name}", place, attempt.protocol, attempt.port
    )
    context.record(
        ATTEMPT,
        target.name if target else attempt.address,
        Outcome.OK,
        actor=pod.name,
        protocol=attempt.protocol.value,
        port=attempt.port,
        allowed=decision.allowed,
        why=decision.why,
    )


def scenario(topology: Topology, key: str) -> Scenario:
    """For the gateway or the service with that key."""
    program = programs.programs(topology)[key]
    return Scenario(
        name=f"isolation/service-{key}",
        claim=f"{program.name} starts, and tries only connections that the policies allow: none to another service's "
        "database.",
        section="10",
        needs=("gateway", "service"),
        run=partial(_run, key),
        judge=partial(judge_own_service, key),
        about=Subject.STAND_IN,
        needs_reset_after=True,
        source="Database per service (microservices.io)",
        expected_duration_s=4.0,
        capabilities=(Capability.FAULTS, Capability.PACKET_FAULTS),
        requires=services(key) if isinstance(program, Service) else (),
    )
