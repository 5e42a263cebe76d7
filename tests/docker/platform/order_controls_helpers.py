"""Plays a scenario against services that were started with a defect."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sim.clock import SystemClock
from sim.documented.checks.judging import judge
from sim.documented.containers.stack import DocumentedStack
from sim.documented.record import ScenarioResult
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.engine.images.recipe import context_tar
from sim.history import History
from sim.scenario import Evidence, Scenario
from sim.topology.load import parse_topology
from sim.topology.resolved_image import ResolvedImage

_CONTROLS = Path(__file__).parent / "controls"


@contextmanager
def started_as(platform: DocumentedStack, server: str, control: str) -> Iterator[None]:
    """The server from an image that also has ``control`` in it, until the block is left; then its own again."""
    client, tag = platform.engine.client, f"sim-control/{control.replace('_', '-')}:{platform.id}"
    spec = platform.plan.server(server)
    recipe = f"FROM {spec.image.reference}\nLABEL sim.stacks.control={control}\nCOPY sitecustomize.py /srv/\n"
    with context_tar({"sitecustomize.py": _CONTROLS / f"{control}.py"}, {"Dockerfile": recipe}) as context:
        client.images.build(fileobj=context, custom_context=True, tag=tag, rm=True, forcerm=True)
    try:
        platform.control.replace(server, tag)
        platform.wait_ready(server)
        yield
    finally:
        platform.control.replace(server, "")
        platform.wait_ready(server)
        client.api.remove_image(tag, force=True)


def played(stack: DocumentedStack, scenario: Scenario, seed: int) -> ScenarioResult:
    """``seed`` differs between drills of one name: what one sold keeps its names on the stack."""
    topology = parse_topology(stack.saved.topology, "the stack's topology")
    clock, history = SystemClock(), History()
    ScenarioRunner(topology, stack, clock, seed, history, clock.now_s()).run([scenario], lambda *_: None)
    images: dict[str, ResolvedImage] = {server.kind: server.image for server in stack.plan.servers}
    return judge(scenario, Evidence(history.of(scenario.name), topology, stack.plan.environment, images))
