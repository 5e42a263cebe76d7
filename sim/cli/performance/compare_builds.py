"""Runs two builds of a service alternately on a stack of its own, for ``sim compare``."""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from sim.cli.loading import loading
from sim.cli.terminal.progress import startup_progress
from sim.cli.terminal.spinner import say
from sim.clock import SystemClock
from sim.documented.backends.preparing import StackOptions, check_names, prepare
from sim.documented.comparison.runs import ComparedBuild, read_build
from sim.documented.run.execution import Run
from sim.documented.run.interleaved_runs import AFTER, BEFORE, BuildUnderTest, run_interleaved
from sim.documented.run.selection import select
from sim.documented.servers.service.environment import AUTH
from sim.errors import BadInput
from sim.report.folders import new_run_directory
from sim.scenario import Scenario
from sim.topology.load import TopologyFile, read_topology_file
from sim.topology.model import Topology
from sim.topology.names import chosen_environment
from sim.topology.plan.resolver import by_deployment

FOLDER = "compare"
"""The folder for comparisons within ``--report``, separate from runs."""

_SOMEBODY = "products"
"""The service to request through the gateway when the gateway itself is under comparison."""


@dataclass(frozen=True, slots=True)
class BuildComparison:
    """How to run the builds. ``wanted`` has the stack's options without images; ``scenarios`` are name patterns."""

    wanted: StackOptions
    scenarios: tuple[str, ...]
    repeats: int
    seed: int | None
    reports: Path


def is_build(text: str) -> bool:
    """Whether the text has the form ``NAME=…`` and is no existing file or folder."""
    return "=" in text and not Path(text).exists()


def parse_build(text: str) -> Mapping[str, str]:
    """Parses ``auth-service=registry/auth:1.2,orders-service=`` → images by name.

    An empty reference means the default image. Raises BadInput for anything else, or for a name given twice.
    """
    found: dict[str, str] = {}
    for part in text.split(","):
        name, equals, reference = (piece.strip() for piece in part.partition("="))
        if not name or not equals:
            raise BadInput(
                f"{text!r} is not a build.",
                next_step="products-service=registry/products:1.3; products-service= means its default image",
            )
        if name in found:
            raise BadInput(f"{text!r} gives {name} two images.", next_step="omit one of them")
        found[name] = reference
    return found


def try_builds(before: str, after: str, trial: BuildComparison) -> tuple[ComparedBuild, ComparedBuild, Path]:
    """Runs both builds alternately. Returns their repeats and the folder that contains them.

    Raises SimError for wrong input before anything is started.
    """
    from sim.documented.containers.builds import renew, with_plan  # noqa: PLC0415 - drivers are imported only when needed
    from sim.documented.containers.lifecycle import start_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415

    document = read_topology_file(trial.wanted.topology_path)
    given = [by_deployment(parse_build(build), document.topology) for build in (before, after)]
    deployments = frozenset({*given[0], *given[1]})
    chosen = _scenarios(trial.scenarios, deployments)
    common = _stack(trial.wanted, document.topology, chosen, deployments, small=not trial.scenarios)
    wanted = []
    for build in given:
        images = {name: reference for name, reference in build.items() if reference}
        wanted.append(replace(common, images=images))
    planned = [check_names(document, build) for build in wanted]
    check_names(document, replace(wanted[0], images=dict.fromkeys(deployments, "any")))
    client = connect()
    orders = [prepare(client, document, build, say, plan) for build, plan in zip(wanted, planned, strict=True)]
    directory = new_run_directory(trial.reports / FOLDER, datetime.now(UTC))
    run = _run(document, trial, chosen, directory)
    say(f"seed {run.seed}")
    names = tuple(server.name for server in planned[0].servers)
    try:
        with startup_progress(names) as progress, start_stack(client, orders[0], progress) as stack:
            progress.close()
            stacks = (stack, with_plan(stack, orders[1].plan_on(stack.plan.subnet)))
            sides = (
                BuildUnderTest(BEFORE, stacks[0], lambda: renew(stacks[0], deployments)),
                BuildUnderTest(AFTER, stacks[1], lambda: renew(stacks[1], deployments)),
            )
            total = 2 * trial.repeats
            turn = iter(range(1, total + 1))
            run_interleaved(
                run,
                sides,
                trial.repeats,
                lambda number, side: say(f"[{next(turn):>{len(str(total))}}/{total}] pair {number}: {side.name}"),
            )
    except BaseException:
        _report_partial_results(directory)
        raise
    found = (read_build(directory / name) for name in (BEFORE, AFTER))
    old, new = (replace(build, name=_describe_build(images)) for build, images in zip(found, given, strict=True))
    return old, new, directory


def _describe_build(images: Mapping[str, str]) -> str:
    """A build as text: its images, or that a service runs its default image."""
    return ", ".join(f"{name}={reference}" if reference else f"{name} as it is" for name, reference in images.items())


def _scenarios(patterns: tuple[str, ...], deployments: frozenset[str]) -> tuple[Scenario, ...]:
    """Selects by default requests to the services that differ, else the scenarios that match.

    If the requests scenario matches, it is also limited to those services.
    """
    with loading():
        from sim.scenarios import SCENARIOS, requests_of  # noqa: PLC0415 - comparing finished runs needs no scenario

    requests = requests_of(deployments)
    if not patterns:
        return (requests,)
    return tuple(requests if scenario.name == requests.name else scenario for scenario in select(SCENARIOS, patterns))


def _stack(
    wanted: StackOptions, topology: Topology, chosen: tuple[Scenario, ...], deployments: frozenset[str], *, small: bool
) -> StackOptions:
    """What the scenarios need. For requests alone: the services under test, authentication and the gateway."""
    if wanted.only:
        return replace(wanted, only=tuple(dict.fromkeys((*wanted.only, topology.gateway.name, *sorted(deployments)))))
    if not small:
        return replace(wanted, kinds=frozenset(kind for scenario in chosen for kind in scenario.needs))
    services = {key: service.name for key, service in topology.services.items()}
    around = [services[AUTH]] if AUTH in services else []
    if not deployments & set(services.values()):
        around.append(services.get(_SOMEBODY) or next(iter(services.values())))
    return replace(wanted, only=tuple(dict.fromkeys((topology.gateway.name, *around, *sorted(deployments)))))


def _run(document: TopologyFile, trial: BuildComparison, chosen: tuple[Scenario, ...], directory: Path) -> Run:
    return Run(
        document=document,
        environment=chosen_environment(document.topology, trial.wanted.environment),
        scenarios=chosen,
        seed=secrets.randbelow(2**32) if trial.seed is None else trial.seed,
        runtime="docker",
        strict=False,
        directory=directory,
        clock=SystemClock(),
        announce=lambda *_: None,
    )


def _report_partial_results(directory: Path) -> None:
    """After an interrupted comparison: says where its repeats are, or removes the empty folder."""
    if any(directory.iterdir()):
        say(f"Compare the runs so far: sim compare {directory / BEFORE} {directory / AFTER}")
        return
    with suppress(OSError):
        directory.rmdir()
