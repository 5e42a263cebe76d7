"""Faults for a test: active from the call until ``heal``, the end of a ``with`` block or the end of the test.

A test's process imports this module, so what only its agent needs is imported where it is used.
"""
# ruff: noqa: PLC0415

from __future__ import annotations

from contextlib import AbstractContextManager
from types import TracebackType
from typing import TYPE_CHECKING, Self

from sim.errors import BadInput, RigError

if TYPE_CHECKING:
    from sim.stacks.live_stack import LiveStack
    from sim.testing.link import AgentLink
    from sim.topology.model import Topology


class ActiveFault:
    """An active fault; a ``with`` block heals it at its end."""

    name: str
    """As ``sim fault list`` has it."""
    targets: tuple[str, ...]
    """The pods that it has hit."""

    def __init__(self, handle: AbstractContextManager[object], name: str, targets: tuple[str, ...]) -> None:
        self._handle: AbstractContextManager[object] | None = handle
        self.name = name
        self.targets = targets

    def heal(self) -> None:
        """End the fault and wait until its servers are ready again. Calling it twice does no harm."""
        handle, self._handle = self._handle, None
        if handle is not None:
            handle.__exit__(None, None, None)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc_value: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.heal()


class Faults:
    """Injects faults into one stack. Targets are pods, applications, services or kinds, each with all its pods."""

    def __init__(self, stack: LiveStack, topology: Topology) -> None:
        self._stack = stack
        self._topology = topology
        self._active: list[ActiveFault] = []

    def kill(self, *targets: str) -> ActiveFault:
        """``kill -9`` for the ``targets``; healing starts them again."""
        return self.inject("kill", *targets)

    def stop(self, *targets: str) -> ActiveFault:
        """Ends the ``targets`` by SIGTERM; healing starts them again."""
        return self.inject("stop", *targets)

    def pause(self, *targets: str) -> ActiveFault:
        """Freezes the ``targets``: connections stay open, and nothing answers."""
        return self.inject("pause", *targets)

    def latency(self, *targets: str, delay_s: float = 0.2, jitter_s: float = 0.0) -> ActiveFault:
        """Delays every packet that reaches the ``targets`` by ``delay_s``, give or take ``jitter_s``."""
        return self.inject("latency", *targets, delay_s=delay_s, jitter_s=jitter_s)

    def inject(self, name: str, *targets: str, against: tuple[str, ...] = (), **options: float) -> ActiveFault:
        """The fault of ``sim fault list`` with that ``name``, if it stays active. Raises RigError without an effect.

        A partition cuts the ``targets`` off from the servers in ``against``; default: from all others. ``options`` are
        those of the fault, from the table below.
        """
        from sim.checks.operations import FAULT
        from sim.clock import SystemClock
        from sim.develop.opening import faults_of
        from sim.faults.by_hand import context_on
        from sim.faults.table import DRILL_FAULTS, FaultRequest, kind_of, make_fault
        from sim.topology.plan.resolver import fault_targets

        if not kind_of(name).stays and name not in DRILL_FAULTS:
            raise BadInput(f"{name} heals by itself.", next_step="one that stays active, such as kill or pause")
        if not targets:
            known = ", ".join(server.name for server in self._stack.plan.servers)
            raise BadInput(f"{name} of which server?", next_step=f"one of {known}")
        kinds = faults_of(self._stack)
        plan = self._stack.plan
        servers = (
            targets if kind_of(name).of_zone else fault_targets(targets, plan, kind_first=self._stack.is_documented)
        )
        request = FaultRequest(
            name, servers, fault_targets(against, plan, kind_first=self._stack.is_documented), options
        )
        fault = make_fault(request, plan, self._topology, self._ready, kinds)
        context = context_on(self._stack, self._topology, SystemClock())
        handle = fault.inject(context)
        if not handle.__enter__():
            handle.__exit__(None, None, None)
            seen = [str(one.detail.get("evidence", "")) for one in context.history if one.op == FAULT]
            raise RigError(
                f"No effect of {name} on {', '.join(targets)} was seen.", evidence=seen[0], next_step="sim doctor"
            )
        active = ActiveFault(handle, name, request.targets)
        self._active.append(active)
        return active

    def heal_all(self) -> None:
        """End every fault that is still active, the latest first."""
        while self._active:
            self._active.pop().heal()

    def _ready(self, server: str) -> bool:
        return self._stack.probe(self._stack.plan.server(server))() is None


class LinkedFaults(Faults):
    """What a test gets: its agent injects and heals."""

    def __init__(self, link: AgentLink, stack_id: str) -> None:
        self._link = link
        self._stack_id = stack_id

    def inject(self, name: str, *targets: str, against: tuple[str, ...] = (), **options: float) -> ActiveFault:
        """Any fault that ``sim fault list`` names and that stays active. Raises RigError when no effect was seen."""
        key, servers = self._link.call("inject", self._stack_id, name, targets, tuple(against), options)
        return ActiveFault(_Healing(self._link, key), name, servers)

    def heal_all(self) -> None:
        """End every fault that is still active, the latest first."""
        self._link.clean_up("heal_all")


class _Healing(AbstractContextManager[object]):
    def __init__(self, link: AgentLink, key: str) -> None:
        self._link = link
        self._key = key

    def __exit__(self, *_: object) -> None:
        self._link.clean_up("heal", self._key)
