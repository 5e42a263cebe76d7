"""Predicts the maximum load from the CPU costs measured below it, and compares it with the measured maximum."""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.statistics.load_steps import FEWEST
from sim.documented.capacity.stack_model import LOW_SHARE
from sim.documented.capacity.stations import MANY_THREADS, ONE_THREAD
from sim.documented.load.journeys import JOURNEYS, MIX, supported
from sim.documented.load.mix import ShopMix
from sim.documented.load.shop_engine import ShopEngine
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.topology.programs import contract_services

from .checks.capacity_model import TOLERANCE, judge_capacity_model
from .knee import STANDARD, Ladder
from .knee_steps import take_over_steps
from .metering import Meter, write_levels_of
from .readings import METERED, REST_S, rest
from .shop_load import shoppers

_SLEEPS, _SLEEP_S = 40, 0.0005
_CALM_S = 4.0
_SINGLE_THREADED = frozenset({"gateway", "service", "redis"})
_Load = Callable[[ScenarioContext, float], AbstractContextManager[ShopEngine]]


def capacity_model(ladder: Ladder = STANDARD, mix: ShopMix | None = None, load: _Load = shoppers) -> Scenario:
    """A calibration brings its ``mix``, and the ``load`` that sends it. It begins lower: an image may be slow."""
    lowest_per_s = float(math.ceil(1.5 * FEWEST / ladder.step_s))
    if mix is not None and lowest_per_s < ladder.rates_per_s[0]:
        ladder = replace(ladder, rates_per_s=(lowest_per_s, *ladder.rates_per_s))

    def run(context: ScenarioContext) -> None:
        _record_clock(context)
        _record_limits(context)
        _record_visits(context, mix)
        seen = take_over_steps(context)
        if seen:
            write_levels_of(context, seen)
            context.clock.sleep_s(_CALM_S)  # wait for the remaining work of the load steps before the idle measurement
            rest(context)
            return
        rest(context)
        reaching = ladder.reaching(context)
        with load(context, reaching.rates_per_s[-1]) as engine:
            reaching.climb(context, engine, Meter(context))

    return Scenario(
        name="throughput/capacity-model",
        needs_reset_after=True,
        claim="The measured maximum load (the knee) is within 25 % of what the components' CPU costs predict: "
        "there is no other bottleneck.",
        section="12",
        needs=("gateway", "service", "mysql", "rabbitmq"),
        run=run,
        judge=judge_capacity_model,
        essential=False,
        source="G. Bolch et al., Queueing Networks and Markov Chains; document, section 9 (alert above 1 s)",
        parameters={
            "low_share": LOW_SHARE,
            "rest_s": REST_S,
            "first_rate_per_s": ladder.rates_per_s[0],
            "last_rate_per_s": ladder.rates_per_s[-1],
            "step_s": ladder.step_s,
            "tolerance": TOLERANCE,
        },
    )


def _record_visits(context: ScenarioContext, given: ShopMix | None) -> None:
    """Record the average visit of the request mix: its number of requests and the pauses between them."""
    mix = given.shares if given else supported(MIX, contract_services(context.topology))
    whole = sum(mix.values())
    asks = {name: (given.journeys if given else JOURNEYS)[name].asks for name in mix}
    context.record(
        ops.MIX,
        "",
        Outcome.OK,
        requests=round(sum(mix[n] * sum(not ask.uploads for ask in asks[n]) for n in mix) / whole, 6),
        think_s=round(sum(mix[n] * sum(ask.think_s for ask in asks[n]) for n in mix) / whole, 6),
    )


def _record_clock(context: ScenarioContext) -> None:
    """Record how accurate short sleeps are.

    If an accelerated clock runs faster than the machine can follow, the results reflect the machine, not the model.
    """
    began_s = context.clock.now_s()
    for _ in range(_SLEEPS):
        context.clock.sleep_s(_SLEEP_S)
    took_s = context.clock.now_s() - began_s
    context.record(ops.CLOCK, "", Outcome.OK, asked_s=_SLEEP_S, took_s=round(took_s / _SLEEPS, 6))


def _record_limits(context: ScenarioContext) -> None:
    """Record each Deployment's number of pods and its CPU limit, if this stack applies limits."""
    for app, server in {s.app: s for kind in METERED for s in context.plan.of_kind(kind)}.items():
        pods = [s for s in context.plan.servers if s.app == app]
        context.record(
            ops.LIMITS,
            app,
            Outcome.OK,
            deployment=app,
            pods=len(pods),
            threads=ONE_THREAD if server.kind in _SINGLE_THREADED else MANY_THREADS,
            limit_cores=context.control.state(pods[0].name).cpu_limit_cores,
        )
