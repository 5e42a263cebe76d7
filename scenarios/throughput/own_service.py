"""Sends the writes of each journey of one service at a steady and then a rising rate."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial
from http import HTTPStatus

from sim.documented.journeys.declared import journeys_of
from sim.documented.journeys.site import open_session, pods_of, stores_of
from sim.documented.objective_keys import service_keys
from sim.errors import RigError
from sim.history import Outcome
from sim.load.journeys.writes import JourneyWrites
from sim.load.stages import MAX_IN_FLIGHT
from sim.scenario import Scenario, ScenarioContext
from sim.support.settings.journeys import Journey
from sim.topology.model import Topology
from sim.topology.plan.model import ServerKind
from sim.topology.programs import GATEWAY_KEY, programs
from sim.topology.requirements import services
from sim.verdict import Subject

from .backlog import QueueWatch
from .checks.rates import judge_rates
from .direct import direct_load
from .measuring import STAGE_S, STEADY_S, announce, measure
from .stages import Flow

RATES_PER_S = (25.0, 10.0, 4.0, 2.0, 1.0, 0.5)
"""For an objective without a rate: the highest that keeps one client busy for at most half of the time."""
MAX_RATE_PER_S = 500.0
_MOST_STAGES = 3
_FIRST_WRITES = 10
_FIRST_WRITES_S = 0.7
_EXPECTED_S = 14.0


@dataclass(slots=True)
class _Writer:
    """The writes share one login.

    If the journey's earlier requests change something, such as a basket, each write is a new visitor's. With a login
    they are sent one at a time instead: they would overwrite each other.
    """

    journey: Journey
    writes: JourneyWrites
    _refusals: list[int] = field(default_factory=list)
    _numbering: threading.Lock = field(default_factory=threading.Lock)

    @property
    def _has_state(self) -> bool:
        return any(request.method != "GET" for request in self.journey.preparations)

    @property
    def is_serial(self) -> bool:
        return self._has_state and bool(self.journey.setup)

    def write(self, number: int) -> str:
        """Sends one write, from any thread. Raises RigError unless it is acknowledged."""
        with self._numbering:
            entry_id = self.writes.new_id()
        shared = self.writes.session
        session = shared.fork(shared.browser.site, with_cookies=self.is_serial or not self._has_state)
        result = session.write(entry_id)
        if result.outcome is Outcome.OK:
            return self.journey.name
        answer = session.last_failure_answer
        # A mistake in the journey explains all but a server error or a missing answer.
        if answer is None or not (
            answer.response.failure or answer.response.status >= HTTPStatus.INTERNAL_SERVER_ERROR
        ):
            self._refusals.append(number)
        raise RigError(result.message.replace(entry_id, "{id}"))

    def count_refusals(self) -> int:
        refusals, self._refusals = self._refusals, []
        return len(refusals)


def _run(key: str, context: ScenarioContext) -> None:
    journeys = [one.journey for one in journeys_of(context.topology) if one.service == key]
    announce(context, [journey.name for journey in journeys])
    for journey in journeys:
        measure(context, _flow_of(context, key, journey))


def _flow_of(context: ScenarioContext, key: str, journey: Journey) -> Flow:
    program = programs(context.topology)[key]
    writer = _Writer(journey, JourneyWrites(open_session(context, journey)))
    writer.writes.session.set_up()  # a step may fail, such as a second sign-up; the writes show whether that matters
    servers = [*pods_of(context, key), *stores_of(context, key)]
    if key != GATEWAY_KEY:
        servers += context.plan.of_kind("gateway")
    if program.named_queues or program.keeps_contract:
        servers += context.plan.of_kind("rabbitmq")
    return Flow(
        name=journey.name,
        label=f"{program.name} (journey {journey.name})",
        unit="writes",
        keys=(journey.name, program.name, key),
        engine=direct_load(context, [writer.write] * (1 if writer.is_serial else MAX_IN_FLIGHT)),
        servers=servers,
        under_test=(program.name,),
        usual_rate_per_s=rate_for(_first_latencies_s(context, writer)),
        max_rate_per_s=MAX_RATE_PER_S,
        most_stages=_MOST_STAGES,
        is_serial=writer.is_serial,
        is_journey=True,
        count_refusals=writer.count_refusals,
        await_queues=QueueWatch(context, program.named_queues).await_empty,
    )


def _first_latencies_s(context: ScenarioContext, writer: _Writer) -> list[float]:
    """Sends a few writes one at a time. The very first does not count: it may find the program cold."""
    latencies_s: list[float] = []
    while len(latencies_s) <= _FIRST_WRITES and sum(latencies_s[1:]) < _FIRST_WRITES_S:
        began_s = context.clock.now_s()
        try:
            writer.write(0)
        except RigError:  # the measurement reports it
            break
        latencies_s.append(context.clock.now_s() - began_s)
    return latencies_s[1:]


def rate_for(latencies_s: Sequence[float]) -> float:
    """The steady rate for a service that took so long for writes without any other load."""
    mean_s = sum(latencies_s) / max(1, len(latencies_s))
    return next((rate_per_s for rate_per_s in RATES_PER_S if 2 * rate_per_s * mean_s <= 1), RATES_PER_S[-1])


def scenario(topology: Topology, key: str, called: Sequence[str]) -> Scenario:
    """The load test of the gateway or the service with that key. ``called``: the services that its journeys call."""
    program = programs(topology)[key]
    needs: tuple[ServerKind, ...] = ("gateway", "service")
    return Scenario(
        name=f"throughput/service-{key}",
        claim=f"Each journey of {program.name} meets its objective, and is no slower than in an earlier run.",
        section="9",
        needs=needs,
        run=partial(_run, key),
        judge=judge_rates,
        about=Subject.STAND_IN,
        needs_reset_after=True,
        source="document, section 9 (alert above 1 s); wrk2 on coordinated omission",
        parameters={"steady_s": STEADY_S, "stage_s": STAGE_S},
        expected_duration_s=_EXPECTED_S,
        requires=services(*(one for one in topology.services if one in {key, *called})),
        objective_keys=partial(service_keys, key),
    )
