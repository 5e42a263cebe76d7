"""A server that answers one request at a time in a known time, and a load test of it on a simulated clock."""

from __future__ import annotations

import json
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import Any, cast

from sim.scenarios.throughput.checks.rates import judge_rates
from sim.scenarios.throughput.measuring import announce, measure
from sim.scenarios.throughput.stages import Flow

from sim.clock import SteppedClock
from sim.errors import Unreachable
from sim.history import History, Observation
from sim.load.direct import DirectLoad
from sim.scenario import EarlierRun, Evidence, HostLoad, LoadTargets, ScenarioContext, ServerState, Usage
from sim.support.contention import Contention, Period
from sim.support.settings.objectives import Objective
from sim.verdict import Status, Verdict
from tests.fake.platform_rehearsal import topology

SCENARIO = "throughput/db"
CPUS = 2
BUSY = Contention((Period(0.0, 1000.0, cpu=0.5),))


@dataclass(slots=True)
class Server:
    """An operation takes ``cpu_s`` at the pace of the CPU limit, and waits for ``wait_s(now)``.

    ``machine_factor``: how much CPU time the whole machine spends for each second of the server's.
    """

    cpu_s: float = 0.002
    limit_cores: float = 0.5
    wait_s: Callable[[float], float] = lambda _: 0.0
    fails: Callable[[int], bool] = lambda _: False
    machine_factor: float = 1.0
    clock: SteppedClock = field(default_factory=SteppedClock)
    used_s: float = 0.0

    def work(self, number: int) -> str:
        self.used_s += self.cpu_s
        self.clock.sleep_s(self.cpu_s / (self.limit_cores or 1.0) + self.wait_s(self.clock.now_s()))
        if self.fails(number):
            raise Unreachable("answered 503")
        return "operation"

    def usage(self, _server: str) -> Usage:
        throttled = round(10 * self.used_s / self.limit_cores) if self.limit_cores else 0
        return Usage(throttled, 2**20, round(10 * self.clock.now_s()), self.used_s)

    def state(self, _server: str) -> ServerState:
        return ServerState("running", cpu_limit_cores=self.limit_cores)

    def host(self) -> HostLoad:
        return HostLoad(CPUS, self.machine_factor * self.used_s, 0.0, 1)

    def log_lines_since(self, _server: str, _since_s: float) -> Sequence[tuple[float, str]]:
        return ()


def history_of(
    server: Server, objective: Objective | None = None, earlier: Verdict | None = None, cpus: int = CPUS, **flow: Any
) -> tuple[Observation, ...]:
    """As its file has it. ``earlier`` is the verdict of the run to compare with, on a machine with ``cpus`` cores."""
    before = EarlierRun("yesterday", cpus, {SCENARIO: earlier.rates}) if earlier else None
    if earlier and earlier.status is Status.UNKNOWN:
        before = EarlierRun("yesterday", cpus, {}, undecided=(SCENARIO,))
    targets = LoadTargets({"db": objective} if objective else {}, before)
    rng, history, unused = random.Random(1), History(), cast("Any", None)  # noqa: S311 - reproducible
    servers, control = cast("Any", SimpleNamespace(modelled=False)), cast("Any", server)
    context = ScenarioContext(
        SCENARIO, topology(), unused, servers, control, server.clock, rng, history, 0.0, targets=targets
    )
    usual = Flow(
        name="db",
        label="db",
        unit="writes",
        keys=["db"],
        engine=DirectLoad([server.work], server.clock, rng, modelled=True, grace_s=1.0),
        servers=[cast("Any", SimpleNamespace(name="db", app="db", kind="redis"))],
        under_test=("db",),
        usual_rate_per_s=25.0,
        max_rate_per_s=2000.0,
        most_stages=4,
    )
    announce(context, ["db"])
    measure(context, replace(usual, **flow))
    return tuple(replace(line, detail=json.loads(line.to_json())["detail"]) for line in history)


def judged(history: Sequence[Observation], contention: Contention | None = None) -> Verdict:
    return judge_rates(Evidence(tuple(history), topology(), "development", {}, contention or Contention()))
