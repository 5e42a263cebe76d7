"""Models of the servers in this process. They test sim and its scenarios, and prove nothing about servers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from sim.clock import Clock, ScaledClock, SteppedClock
from sim.documented.backends.interface import NO_CLUSTER, Backend, NewStack, ShowStartup, StackRequest
from sim.documented.backends.preparing import StackOptions, check_names
from sim.documented.backends.table import BACKENDS
from sim.stacks.capabilities import Capability
from sim.support.wording import Say
from sim.topology.load import TopologyFile
from sim.topology.model import Topology
from sim.topology.plan.model import Plan
from tests.memory.control import NO_IMAGES
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform

_SPEED = 20.0
"""There are no real servers to wait for, so time can pass faster."""


class Memory(Backend):
    runtime = "fake"

    def lacks(self, topology: Topology) -> Mapping[Capability, str]:
        return {**NO_CLUSTER, Capability.STOCK_SERVERS: NO_IMAGES}

    def plan(self, file: TopologyFile, options: StackOptions) -> Plan:
        return check_names(file, options, fake_images(file.topology))

    def clock(self, *, free_running: bool) -> Clock:
        """Otherwise it advances only while the scenario waits, so that a busy machine changes no verdict."""
        return ScaledClock(_SPEED) if free_running else SteppedClock()

    def new_name(self) -> str:
        return "fake"

    @contextmanager
    def start(self, request: StackRequest, show: ShowStartup, say: Say) -> Iterator[NewStack]:
        stack = fake_stack(request.file.topology, request.options, request.clock, request.seed, request.planned)
        stack.id = request.options.name or stack.id
        yield NewStack(stack)


def fake_stack(
    topology: Topology, options: StackOptions, clock: Clock, seed: int, planned: Plan | None = None
) -> FakePlatform:
    """The requested servers, modelled in memory. ``planned`` is what :meth:`Memory.plan` has returned."""
    platform = FakePlatform(topology, planned or Memory().plan(TopologyFile("", topology), options), clock, seed)
    if not options.enforce_policies:
        platform.control.policies = None
    return platform


def register() -> None:
    """Offers the models as ``--runtime fake``, in this process."""
    BACKENDS[Memory.runtime] = Memory()
