"""Measures the cost of requests on a running stack, for ``sim capacity --calibrate``."""

from __future__ import annotations

import secrets
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial

from sim.checks.operations import RIG_FAULT
from sim.cli.terminal.spinner import say
from sim.clock import SystemClock
from sim.documented.capacity.calibration import HOW_TO_CALIBRATE, Calibration
from sim.documented.capacity.costs import calibration_from_history
from sim.documented.capacity.run_calibration import host_words, model_error
from sim.documented.capacity.stand_ins import is_users_image
from sim.documented.load.arrivals import customers_needed
from sim.documented.load.calibration_mix import calibration_mix
from sim.documented.load.enrolment import enrol
from sim.documented.load.mix import ShopMix
from sim.documented.load.shop import Shop, shop_of
from sim.documented.load.shop_engine import HasShopEngine, LoadSpec, ShopEngine, locust_shop, spare_cores
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.engine.host_facts import Host
from sim.errors import BadInput, RigError
from sim.history import History, Observation
from sim.scenario import Evidence, ScenarioContext
from sim.scenarios import capacity_model, judge_capacity_model, people_for
from sim.topology.load import parse_topology
from sim.topology.programs import programs


def calibrate_on(stack: str | None) -> Calibration:
    """Runs one or two minutes of load up to the knee.

    Raises BadInput for a stack without an image of the user's, and RigError when the costs could not be measured.
    """
    from sim.documented.capacity.saved_calibrations import save_calibration  # noqa: PLC0415
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415 - drivers are imported only when needed

    found = open_stack(connect(), resolve_stack_id(stack))
    topology = parse_topology(found.saved.topology, f"the topology of stack {found.id}")
    fidelity = {server.image.component: server.image.fidelity.value for server in found.plan.servers}
    own = [key for key, program in programs(topology).items() if is_users_image(program.name, fidelity)]
    if not own:
        raise BadInput(
            f"Stack {found.id} runs only stand-ins, whose costs say nothing about your services.",
            next_step=HOW_TO_CALIBRATE,
        )
    if not found.plan.of_kind("gateway"):
        raise BadInput(f"Stack {found.id} has no gateway for the load.", next_step="a stack with gateway in its --only")
    shop = shop_of(topology, found.plan, found.servers.gateway())
    mix = calibration_mix(shop, own)
    scenario = replace(capacity_model(mix=mix, load=partial(_shoppers, shop, mix)), needs=("gateway", "service"))
    clock, history = SystemClock(), History()
    say(f"measuring the CPU time of {', '.join(mix.journeys)} on stack {found.id}, up to its maximum rate")
    with state.ownership(found.id):
        runner = ScenarioRunner(
            topology=topology,
            stack=found,
            clock=clock,
            seed=secrets.randbelow(2**32),
            history=history,
            origin_s=clock.now_s(),
        )
        runner.run((scenario,), lambda *_: None)
    now = datetime.now(UTC)
    seen = history.of(scenario.name)
    judged = judge_capacity_model(Evidence(seen, topology, found.plan.environment, {}))
    measured = measured_calibration(
        seen,
        notes=model_error(judged.numbers),
        measured_at=now.isoformat(timespec="seconds"),
        host=found.machine(),
        environment=found.plan.environment,
        fidelity=fidelity,
    )
    uses_contract = not mix.journeys.keys() <= shop.own_journeys.keys()
    measured = replace(measured, journeys=tuple(mix.journeys), uses_contract=uses_contract)
    say(f"kept: {save_calibration(now.strftime('%Y%m%dT%H%M%SZ'), measured.to_json())}")
    return measured


@contextmanager
def _shoppers(shop: Shop, mix: ShopMix, context: ScenarioContext, peak_per_s: float) -> Iterator[ShopEngine]:
    """Stocks the shop if the mix buys from it, registers the customers, and starts the load generator."""
    gateway = context.servers.gateway()
    if mix.journeys.keys() - shop.own_journeys.keys() and {"auth", "products"} <= shop.services:
        running = {key: service for key, service in context.topology.services.items() if key in shop.services}
        people_for(replace(context, topology=context.topology.model_copy(update={"services": running})), 0)
    customers = customers_needed(mix.shares, peak_per_s, mix.journeys)
    people = enrol(gateway, context.clock, context.rng, customers, journeys=mix.journeys)
    people = replace(people, storage=context.servers.storage_hosts())
    if isinstance(context.servers, HasShopEngine):
        yield context.servers.shop_engine(people, mix.shares, context.clock, context.rng)
        return
    seed = f"{context.rng.getrandbits(64):016x}"
    spec = LoadSpec(mix.shares, people, seed, peak_per_s, workers=spare_cores(), journeys=mix.journeys)
    with locust_shop(gateway.url(), spec, context.clock) as engine:
        yield engine


def measured_calibration(
    observations: Iterable[Observation],
    *,
    measured_at: str,
    host: Host,
    environment: str,
    fidelity: dict[str, str],
    notes: tuple[str, ...] = (),
) -> Calibration:
    """Builds the calibration from the observations. Raises RigError with what is missing."""
    seen = tuple(observations)
    faults = [str(observation.detail.get("message", "")) for observation in seen if observation.op == RIG_FAULT]
    try:
        return calibration_from_history(
            seen,
            measured_at=measured_at,
            host=host_words(host),
            environment=environment,
            fidelity=fidelity,
            notes=notes,
        )
    except (ArithmeticError, KeyError, TypeError, ValueError) as error:
        raise RigError(
            "The costs were not measured.",
            evidence=(faults or [str(error)])[0],
            next_step="sim load --rate 5, for the errors; sim status",
        ) from error
