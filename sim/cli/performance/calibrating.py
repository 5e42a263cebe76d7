"""Measures the cost of requests on a running stack, for ``sim capacity --calibrate``."""

from __future__ import annotations

import secrets
from collections.abc import Iterable
from datetime import UTC, datetime

from sim.checks.operations import RIG_FAULT
from sim.cli.terminal.spinner import say
from sim.clock import SystemClock
from sim.documented.capacity.calibration import Calibration
from sim.documented.capacity.run_calibration import host_words, model_error
from sim.documented.capacity.stack_model import calibration_from_history
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.engine.host_facts import Host
from sim.errors import RigError
from sim.history import History, Observation
from sim.scenario import Evidence
from sim.scenarios import capacity_model, judge_capacity_model
from sim.topology.load import parse_topology


def calibrate_on(stack: str | None) -> Calibration:
    """Runs one or two minutes of load up to the knee. Raises RigError when the costs could not be measured."""
    from sim.documented.capacity.saved_calibrations import save_calibration  # noqa: PLC0415
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415 - drivers are imported only when needed

    found = open_stack(connect(), resolve_stack_id(stack))
    clock = SystemClock()
    history = History()
    topology = parse_topology(found.saved.topology, f"the topology of stack {found.id}")
    say(f"measuring CPU cost per request on stack {found.id}, up to its maximum rate")
    with state.ownership(found.id):
        runner = ScenarioRunner(
            topology=topology,
            stack=found,
            clock=clock,
            seed=secrets.randbelow(2**32),
            history=history,
            origin_s=clock.now_s(),
        )
        scenario = capacity_model()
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
        fidelity={server.image.component: server.image.fidelity.value for server in found.plan.servers},
    )
    say(f"kept: {save_calibration(now.strftime('%Y%m%dT%H%M%SZ'), measured.to_json())}")
    return measured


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
            "The costs were not measured.", evidence=(faults or [str(error)])[0], next_step="sim status, then again"
        ) from error
