"""Raises the load step by step until the objectives are missed, and measures each component at every step."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from sim.checks import operations as ops
from sim.checks.statistics.load_history import WARM_UP, Load, loads
from sim.checks.statistics.load_steps import MOST_STEPS, STEP, Promise, carried, decided, step_name
from sim.documented.load.shop_engine import ShopEngine
from sim.history import Outcome
from sim.load.open_loop import Segment
from sim.load.samples import LoadReport
from sim.load.timed_actions import TimedAction
from sim.scenario import Scenario, ScenarioContext

from . import scraping
from .checks.knee import judge_knee
from .recording import record
from .sampling import Sampler
from .shop_load import shoppers

RATES_PER_S = (20.0, 40.0, 70.0, 110.0, 160.0, 220.0, 300.0, 400.0)
STEP_S = 7.0
WARM_UP_S = 3.0
RECOVERY_S = 3.0
REFINEMENTS = 2
_GROWTH, _MOST_PER_S = 4 / 3, 3000.0
WORTH_SHARE = 0.15
"""As a share of the highest good rate: a smaller gap to the failed rate does not justify another step."""


class StepMonitor(Protocol):
    """Takes measurements before, during and after a load step."""

    def begin(self) -> None: ...
    def actions(self, duration_s: float, /) -> Sequence[TimedAction]: ...
    def write(self, report: LoadReport) -> None: ...


@dataclass(frozen=True, slots=True)
class Ladder:
    """``rates_per_s`` ascend. After the first failure, ``refinements`` steps follow between it and the last good rate.

    With ``per_core_per_s``, higher rates are added, up to that many requests per second for each core of the machine.
    """

    rates_per_s: Sequence[float] = RATES_PER_S
    step_s: float = STEP_S
    refinements: int = REFINEMENTS
    per_core_per_s: float = 0.0

    def reaching(self, context: ScenarioContext) -> Ladder:
        """The same steps, extended for the machine that runs the platform if it has more cores."""
        host = None if context.servers.modelled else context.control.host()
        most_per_s = min(_MOST_PER_S, host.cpus * self.per_core_per_s) if host is not None else 0.0
        rates = list(self.rates_per_s)
        while rates[-1] < most_per_s:
            rates.append(float(round(_GROWTH * rates[-1], -1)))
        return replace(self, rates_per_s=tuple(rates))

    def climb(self, context: ScenarioContext, engine: ShopEngine, watch: StepMonitor | None = None) -> float:
        """Run the steps. Returns the highest rate that met the objectives, 0.0 if none did."""
        first = self.rates_per_s[0]
        record(context, engine.name, context.servers.gateway().name, engine.play(Segment(WARM_UP, first, WARM_UP_S)))
        good = broken = 0.0
        for rate_per_s in self.rates_per_s:
            if not self.carries(context, engine, rate_per_s, watch):
                broken = rate_per_s
                break
            good = rate_per_s
        for _ in range(self.refinements if good and broken else 0):
            if broken - good < WORTH_SHARE * good:
                break
            middle = round((good + broken) / 2, 1)
            if self.carries(context, engine, middle, watch):
                good = middle
            else:
                broken = middle
        return good

    def carries(
        self,
        context: ScenarioContext,
        engine: ShopEngine,
        rate_per_s: float,
        watch: StepMonitor | None = None,
        prefix: str = STEP,
    ) -> bool:
        """Run a step, and repeat a failed one until the result is certain, because a stall can spoil any rate."""
        objectives = context.topology.gateway.objectives
        promise = Promise(objectives.p99_s, objectives.error_share)
        steps: list[Load] = []
        while len(steps) < MOST_STEPS:
            if steps:
                context.record(ops.REPEAT, f"the step at {rate_per_s:g}/s", Outcome.OK, why="no clear result")
            name = step_name(rate_per_s, len(steps) + 1, prefix)
            steps.append(self._step(context, engine, Segment(name, rate_per_s, self.step_s), watch))
            if not carried(steps[-1], promise):
                # Remaining work of this step must not affect the next one.
                context.clock.sleep_s(RECOVERY_S)
            if steps[-1].generator_trouble or decided(steps, promise) is not None:
                break
        return bool(decided(steps, promise))

    def _step(self, context: ScenarioContext, engine: ShopEngine, segment: Segment, watch: StepMonitor | None) -> Load:
        """Run one step and return the load in the form that the judge reads."""
        if watch is not None:
            watch.begin()
        report = engine.play(segment, watch.actions(self.step_s) if watch is not None else ())
        if watch is not None:
            watch.write(report)
        record(context, engine.name, context.servers.gateway().name, report)
        return loads([o for o in context.history.of(context.scenario) if segment.name in o.detail.values()])[
            segment.name
        ]


STANDARD = Ladder(per_core_per_s=200.0)


def knee(ladder: Ladder = STANDARD) -> Scenario:
    def run(context: ScenarioContext) -> None:
        reaching = ladder.reaching(context)
        with shoppers(context, reaching.rates_per_s[-1]) as engine:
            before = scraping.totals(context)
            reaching.climb(context, engine, Sampler(context))
            scraping.write(context, before)

    return Scenario(
        name="throughput/knee",
        claim="Raising the load step by step finds the highest rate that meets the objectives (the knee), and "
        "the bottleneck there.",
        section="9",
        needs=("gateway", "service", "rabbitmq", "prometheus"),
        needs_reset_after=True,
        run=run,
        judge=judge_knee,
        essential=False,
        source="document, section 9 (alert above 1 s); USE method (B. Gregg): utilisation, saturation, errors",
        parameters={
            "first_rate_per_s": ladder.rates_per_s[0],
            "last_rate_per_s": ladder.rates_per_s[-1],
            "step_s": ladder.step_s,
        },
    )
