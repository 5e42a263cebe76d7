"""The stack as the page sees it. It may be stopped, removed or started anew while the page is open."""

from __future__ import annotations

import threading
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from sim.cli.dashboard.servers import ServerWatch
from sim.develop.opening import has_stopped
from sim.develop.saved import DEPLOYMENT_FILE
from sim.engine.connection import connect
from sim.errors import RigError
from sim.stacks.inventory import has_stopped_pods
from sim.stacks.live_stack import LiveStack
from sim.stacks.saved import cluster_state, state
from sim.testing.any_stack import open_meant
from sim.topology.load import parse_topology
from sim.topology.model import Topology

_FRESH_S = 1.0
"""The parts of the page that ask within this time share one look at the engine."""


class StackDownError(RigError):
    pass


@dataclass(frozen=True, slots=True)
class DashboardView:
    """What the page shows: a stack, the topology it was started from, and a folder of reports."""

    stack: LiveStack
    topology: Topology
    servers: ServerWatch
    reports: Path


class WatchedStack:
    """``last`` is the stack as it was when it last ran."""

    def __init__(self, stack: LiveStack, reports: Path) -> None:
        self.last = _view_of(stack, reports)
        self._written_ns = _written_ns(stack.id)
        self._seen_s = time.monotonic()
        self._lock = threading.Lock()

    def current(self) -> DashboardView:
        """Raises StackDownError, and RigError if the engine does not answer."""
        stack_id = self.last.stack.id
        with self._lock:
            if time.monotonic() - self._seen_s > _FRESH_S:
                _require_running(stack_id)
                if (written_ns := _written_ns(stack_id)) != self._written_ns:
                    earlier, self.last = self.last, _view_of(open_meant(stack_id), self.last.reports)
                    earlier.servers.close()
                    self._written_ns = written_ns
                self._seen_s = time.monotonic()
            return self.last

    def close(self) -> None:
        self.last.servers.close()


def _view_of(stack: LiveStack, reports: Path) -> DashboardView:
    topology = parse_topology(stack.saved.topology, f"the topology of stack {stack.id}")
    return DashboardView(stack, topology, ServerWatch(stack), reports)


def _require_running(stack_id: str) -> None:
    if cluster_state.has_manifests(stack_id):
        is_stopped = has_stopped(stack_id)
    elif stack_id in state.remembered():
        is_stopped = has_stopped_pods(connect(), stack_id)
    else:
        raise StackDownError(f"Stack {stack_id} is down.", next_step=f"sim up --stack {stack_id}")
    if is_stopped:
        raise StackDownError(f"Stack {stack_id} is stopped.", next_step=f"sim up --stack {stack_id}, which resumes it")


def _written_ns(stack_id: str) -> int:
    """When ``sim up`` has last described the stack."""
    times_ns = [0]
    for name in (state.FILE, DEPLOYMENT_FILE):
        with suppress(FileNotFoundError):
            times_ns.append((state.folder(stack_id) / name).stat().st_mtime_ns)
    return max(times_ns)
