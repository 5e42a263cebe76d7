"""Stacks that allow no faults, and that can stay up as long as this process."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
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
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.stacks.capabilities import Capability
from sim.stacks.control import PARTS, without
from sim.support.wording import Say
from sim.topology.load import TopologyFile
from sim.topology.model import Topology
from tests.memory.backend import fake_stack

_LACKS = {**NO_CLUSTER, **dict.fromkeys(PARTS, "this stack is read-only")}


class ReadOnly(Backend):
    runtime = "read-only"

    def __init__(self) -> None:
        self._kept: dict[str, tuple[TopologyFile, StackUnderTest]] = {}

    def lacks(self, _topology: Topology) -> Mapping[Capability, str]:
        return _LACKS

    @contextmanager
    def start(self, request: StackRequest, _show: ShowStartup, _say: Say) -> Iterator[NewStack]:
        stack = fake_stack(request.file.topology, request.options, request.clock, request.seed)
        stack.id, stack.control = request.options.name, without(stack.control, _LACKS)
        new = NewStack(stack)
        yield new
        if new.keep:
            self._kept[stack.id] = (request.file, stack)

    def find(self, name: str | None, _topology_path: Path | None, _say: Say) -> FoundStack:
        file, stack = self._kept[name or next(iter(self._kept))]
        return FoundStack(stack.id, file, stack.plan)

    def attach(self, found: FoundStack) -> AbstractContextManager[StackUnderTest]:
        return nullcontext(self._kept[found.name][1])

    def stacks(self) -> Sequence[str]:
        return tuple(self._kept)

    def summary(self, name: str) -> StackSummary:
        plan = self._kept[name][1].plan
        return StackSummary(name, plan.environment, len(plan.servers), len(plan.servers), kept=True, created_at="")

    def remove(self, name: str) -> str:
        return f"{len(self._kept.pop(name)[1].plan.servers)} models"
