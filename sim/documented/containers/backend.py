"""Real servers in plain containers of this machine's engine."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

from sim.documented.backends.interface import (
    NO_CLUSTER,
    Backend,
    FoundStack,
    NewStack,
    ShowStartup,
    StackRequest,
    StackSummary,
)
from sim.documented.backends.preparing import StackOptions, missing_optional_images, prepare_images, stack_spec
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.kubernetes.backend import EmptyCluster, Kubernetes
from sim.documented.servers.planning.budget import budget
from sim.errors import RigError
from sim.stacks.capabilities import Capability
from sim.stacks.inventory import resolve_stack_id, server_states
from sim.stacks.saved import state
from sim.support.wording import Say
from sim.topology.load import TopologyFile, parse_topology
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerKind
from sim.topology.resolved_image import ResolvedImage


def _may_have_loop_devices() -> bool:
    """Whether the engine's host has them, or cannot be asked yet."""
    from sim.engine.connection import connect
    from sim.engine.host_helper import ask_host
    from sim.engine.on_host.machine import has_loop_devices

    try:  # most commands that plan need no engine, and Linux has them nearly always
        return Path("/dev/loop-control").exists() or ask_host(connect(), has_loop_devices) is not False
    except RigError:
        return True


class Containers(Backend):
    runtime = "docker"
    concurrent = True
    partial_stacks = True
    depends_on_machine = frozenset({Capability.POWER_LOSS})

    def lacks(self, topology: Topology) -> Mapping[Capability, str]:
        if _may_have_loop_devices():
            return NO_CLUSTER
        return {**NO_CLUSTER, Capability.POWER_LOSS: "this machine has no loop devices"}

    def others(self) -> Sequence[Backend]:
        return Kubernetes(), EmptyCluster()

    def missing_images(
        self, topology: Topology, kinds: Iterable[ServerKind], say: Say
    ) -> Mapping[ServerKind, RigError]:
        return missing_optional_images(topology, kinds, say)

    def has_room_for(self, plans: Sequence[Plan]) -> bool:
        from sim.engine.connection import connect
        from sim.engine.host import available_memory_bytes

        return budget(plans[-1], *available_memory_bytes(connect()), plans[:-1]).fits

    def prepare(
        self, file: TopologyFile, options: StackOptions, plans: Sequence[Plan], say: Say
    ) -> Mapping[str, ResolvedImage]:
        from sim.engine.connection import connect

        return prepare_images(connect(), file, options, say, plans[-1], beside=plans[:-1])

    @contextmanager
    def start(self, request: StackRequest, show: ShowStartup, say: Say) -> Iterator[NewStack]:
        from sim.documented.containers.lifecycle import start_stack
        from sim.engine.connection import connect
        from sim.engine.tunnel.route import open_route

        spec = stack_spec(request.file, request.options, request.images, open_route(connect()).source_address)
        spec = replace(spec, load_balancer=request.keep_on_failure)  # scenarios connect to each node
        with ExitStack() as held:
            with show(tuple(server.name for server in request.planned.servers)) as progress:
                starting = start_stack(connect(), spec, progress, keep_on_failure=request.keep_on_failure)
                stack = held.enter_context(starting)
            new = NewStack(stack)
            yield new
            stack.keep = new.keep

    def find(self, name: str | None, topology_path: Path | None, say: Say) -> FoundStack:
        saved = state.load(resolve_stack_id(name))
        topology = parse_topology(saved.topology, f"the topology of stack {saved.id}")
        return FoundStack(saved.id, TopologyFile(saved.topology, topology), saved.plan)

    @contextmanager
    def attach(self, found: FoundStack) -> Iterator[StackUnderTest]:
        from sim.documented.containers.stack import open_and_heal_stack
        from sim.engine.connection import connect
        from sim.stacks.saved import freshness
        from sim.stacks.sweeping import remove_bare_pods
        from sim.stacks.watchdog import start_watchdog

        stack = open_and_heal_stack(connect(), found.name)
        freshness.refuse_half_reset(stack.id)
        # If this process dies, the watchdog heals its faults; the stack stays up.
        with state.ownership(stack.id), start_watchdog(stack.id) as watchdog:
            remove_bare_pods(connect(), stack.id)  # an earlier run may have died together with its watchdog
            yield stack
            watchdog.release()

    def stacks(self) -> Sequence[str]:
        return state.remembered()

    def summary(self, name: str) -> StackSummary:
        from sim.engine.connection import connect

        saved = state.load(name)
        states = list(server_states(connect(), name, saved.plan).values())
        running = states.count("running")
        return StackSummary(name, saved.plan.environment, len(states), running, saved.kept, saved.created_at)

    def remove(self, name: str) -> str:
        from sim.stacks.sweeping import remove_owned

        return remove_owned(name)
