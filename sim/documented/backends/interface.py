"""One interface to every place where a stack can run. :mod:`sim.documented.backends.table` lists the backends.

A backend holds no state, so it can be sent to a worker process, and its module imports no driver until one is needed.
"""
# ruff: noqa: ARG002 - the defaults ignore their arguments

from __future__ import annotations

import secrets
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

from sim.clock import Clock, SystemClock
from sim.documented.backends.preparing import StackOptions, available_kinds, check_names
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.errors import BadInput, RigError
from sim.stacks.capabilities import Capability
from sim.stacks.effects import Effect
from sim.support.wording import Say
from sim.topology.load import TopologyFile
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.model import Plan, ServerKind
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    from sim.documented.containers.startup import Progress

ShowStartup = Callable[[tuple[str, ...]], "AbstractContextManager[Progress]"]
"""Shows these servers while they start."""

NO_CLUSTER: Mapping[Capability, str] = dict.fromkeys(
    (Capability.CLUSTER, Capability.EMPTY_CLUSTER),
    "it needs a Kubernetes cluster: sim run 'kubernetes/*', or --on kubernetes",
)


@dataclass(frozen=True, slots=True)
class StackRequest:
    """A stack to start. ``planned`` and ``images`` are what the backend's ``plan`` and ``prepare`` returned."""

    file: TopologyFile
    options: StackOptions
    planned: Plan
    images: Mapping[str, ResolvedImage]
    clock: Clock
    seed: int = 0
    keep_on_failure: bool = False


@dataclass(slots=True)
class NewStack:
    """Set ``keep``, and the stack stays up after its ``with`` block."""

    stack: StackUnderTest
    keep: bool = False


@dataclass(frozen=True, slots=True)
class FoundStack:
    """A stack that is up. ``missing``: the kinds of servers that it should have, and that no option has left out."""

    name: str
    file: TopologyFile
    plan: Plan
    missing: frozenset[ServerKind] = frozenset()


@dataclass(frozen=True, slots=True)
class StackSummary:
    """A line of ``sim ls``."""

    stack: str
    environment: str
    servers: int
    running: int
    kept: bool
    created_at: str


class Backend(ABC):
    """A backend states what it ``lacks``, and can ``start`` stacks, or ``find`` and ``attach`` to one, or both."""

    runtime: ClassVar[str]
    """What a run's record calls it."""
    noun: ClassVar[str] = "stack"
    """What messages call one of its stacks."""
    concurrent: ClassVar[bool] = False
    """Scenarios of different lanes may use one of its stacks at the same time."""
    one_at_a_time: ClassVar[bool] = False
    """A run cannot have several of its stacks up."""
    partial_stacks: ClassVar[bool] = False
    """What a stack that is up lacks of its topology was left out on purpose, so scenarios judge the rest."""
    depends_on_machine: ClassVar[frozenset[Capability]] = frozenset()
    """Where it lacks one of these, the machine is the cause and not sim, so no run passes without their scenarios."""

    @abstractmethod
    def lacks(self, topology: Topology) -> Mapping[Capability, str]:
        """What cannot be done here, each with the reason for leaving a scenario out."""

    def forbids(self, effect: Effect, namespaces: Iterable[str]) -> str:
        """Why the user has not allowed that effect on servers in these namespaces; empty if they have."""
        return ""

    def others(self) -> Sequence[Backend]:
        """Where a run that starts its own stacks tries the scenarios for which this backend lacks a capability."""
        return ()

    def kinds(self, topology: Topology, environment: EnvironmentName) -> set[ServerKind]:
        """The kinds of servers that a new stack can have."""
        return available_kinds(topology, environment)

    def plan(self, file: TopologyFile, options: StackOptions) -> Plan:
        """The servers of a new stack. Raises BadInput for names and options that cannot work; contacts no engine."""
        return check_names(file, options)

    def missing_images(
        self, topology: Topology, kinds: Iterable[ServerKind], say: Say
    ) -> Mapping[ServerKind, RigError]:
        """Those of the kinds whose image is optional and cannot be had, with the error."""
        return {}

    def has_room_for(self, plans: Sequence[Plan]) -> bool:
        """Whether these stacks fit side by side. If not, a run divides its work only when asked to."""
        return False

    def prepare(
        self, file: TopologyFile, options: StackOptions, plans: Sequence[Plan], say: Say
    ) -> Mapping[str, ResolvedImage]:
        """Get the images for stacks that will run side by side. ``options`` and the last plan are of the largest."""
        return {}

    def clock(self, *, free_running: bool) -> Clock:
        """The time of its stacks. ``free_running``: other processes share it, or somebody looks on."""
        return SystemClock()

    def new_name(self) -> str:
        return secrets.token_hex(4)

    def start(self, request: StackRequest, show: ShowStartup, say: Say) -> AbstractContextManager[NewStack]:
        """Start a stack, and remove it at the end of the block. Raises SimError when it does not start."""
        raise BadInput(f"sim does not start a {self.noun}.")

    def find(self, name: str | None, topology_path: Path | None, say: Say) -> FoundStack:
        """The stack of that name, or the only one. Raises BadInput when there is none."""
        raise BadInput(f"No {self.noun} of the runtime {self.runtime} is up.", next_step="omit --stack")

    def attach(self, found: FoundStack) -> AbstractContextManager[StackUnderTest]:
        """Use a stack that is up, and leave it up."""
        raise NotImplementedError

    def stacks(self) -> Sequence[str]:
        """The names of those that sim started and that are still there."""
        return ()

    def summary(self, name: str) -> StackSummary:
        raise NotImplementedError

    def remove(self, name: str) -> str:
        """Returns how much was removed."""
        raise NotImplementedError
