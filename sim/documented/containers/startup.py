"""Starts a plan's servers in dependency order and waits until they are ready; the first failure stops it.

Creation is limited to a few threads because the engine serializes much of it. One thread polls all servers that run but
are not ready, so that eleven databases need eleven cheap probes and no thread each. A server that must wait for others
gets its pod meanwhile.

The kernel shares the cores equally, so the slowest servers would be ready last, and the cores would idle while those
form their cluster. So only a few others start beside them, and the rest fills the waits later.

A server fails when it stops making progress, not at a fixed time: see :mod:`sim.support.stalls`.
"""

from __future__ import annotations

import queue
import re
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from functools import partial
from typing import Literal, Protocol

from sim.clock import Clock
from sim.documented.servers.kinds import KINDS
from sim.engine.container.state import ServerState
from sim.engine.output.log_excerpt import log_excerpt, rejected_alert_rule
from sim.errors import BadInput, NotReady, SimError
from sim.servers.endpoint import Probe
from sim.stacks.saved.state import Span
from sim.support.stalls import LogStall
from sim.topology.plan.model import Plan, ServerSpec

CREATORS = 4
_POLL_S = 0.1
# A server that has been starting for ten seconds is asked twice a second: a probe costs CPU time on both sides, which
# the servers that are still starting need.
_POLL_SHARE = 0.05
_ENGINE_POLL_S = 1.0
_LOG_LINES = 300
_HUNG_AFTER_S = 20.0
"""Most servers are ready by then, so their logs need not be read."""
_SLOW_CPU_S = 3.0
_TURN_S = 10.0
"""A server that is not ready by then may be waiting for another, which must not wait for its turn."""

Phase = Literal["planned", "creating", "starting", "hung", "crashed", "ready", "failed"]


class ContainerBackend(Protocol):
    """The engine operations that starting a stack needs."""

    def prepare(self, server: ServerSpec) -> None: ...
    def create(self, server: ServerSpec) -> None: ...
    def kill(self, server: str) -> None: ...
    def start(self, server: str) -> None: ...
    def states(self) -> Mapping[str, str]: ...
    def state(self, server: str) -> ServerState: ...
    def logs(self, server: str, tail: int | str = "all") -> str: ...


class Progress(Protocol):
    """Receives every change of phase; some calls come from the creating threads."""

    def server(self, name: str, phase: Phase, elapsed_s: float) -> None: ...


class NoProgress:
    def server(self, name: str, phase: Phase, elapsed_s: float) -> None:
        """Discards the event."""


@dataclass(slots=True)
class _StartingServer:
    server: ServerSpec
    create_s: float = 0.0
    start_s: float = 0.0
    probe: Probe | None = None
    stall: LogStall | None = None
    last: str = "created, not probed yet"
    next_probe_s: float = 0.0
    restarted: bool = False
    set_up: Future[None] | None = None


@dataclass(slots=True)
class Starter:
    """Starts the servers.

    ``probe_of`` returns a running server's readiness probe; ``set_up`` runs a server's set-up as soon as it is ready;
    ``cancel`` ends the creations that are under way; ``cores`` are the engine's.
    """

    backend: ContainerBackend
    clock: Clock
    probe_of: Callable[[ServerSpec], Probe]
    set_up: Callable[[ServerSpec], None]
    progress: Progress
    cancel: Callable[[], None] = lambda: None
    cores: int = CREATORS
    _begun: dict[str, _StartingServer] = field(default_factory=dict)
    _setting_up: dict[str, threading.Lock] = field(default_factory=dict)
    _waiting: dict[str, _StartingServer] = field(default_factory=dict)
    _prepared: dict[str, Future[None]] = field(default_factory=dict)
    _created: queue.SimpleQueue[tuple[_StartingServer, Future[None]]] = field(default_factory=queue.SimpleQueue)

    def start_all(self, plan: Plan) -> tuple[Span, ...]:
        """Start all servers and wait until they are ready.

        On the first failure, cancel the pending creations and raise its error.
        """
        began_s = self.clock.now_s()
        pending = list(plan.servers)
        ready: dict[str, Span] = {}
        next_look_s = 0.0
        with ThreadPoolExecutor(CREATORS, thread_name_prefix="create") as pool:
            try:
                while len(ready) < len(plan.servers):
                    unready = {server.name for server in plan.servers} - ready.keys()
                    self._admit(pool, pending, unready, began_s)
                    self._collect(began_s)
                    self._ask_all(ready, began_s)
                    now_s = self.clock.now_s()
                    if now_s >= next_look_s:
                        self._handle_exits(now_s - began_s)
                        self._restart_hung(now_s - began_s)
                        next_look_s = now_s + _ENGINE_POLL_S
                    if len(ready) < len(plan.servers):
                        self.clock.sleep_s(_POLL_S)
            except BaseException:
                self.cancel()
                pool.shutdown(wait=True, cancel_futures=True)
                raise
        return tuple(ready[server.name] for server in plan.servers)

    def _admit(self, pool: ThreadPoolExecutor, pending: list[ServerSpec], unready: set[str], began_s: float) -> None:
        """Create the servers whose turn it is. If none has to wait for its turn, give the others their pods."""
        free = [server for server in pending if unready.isdisjoint((*server.after, *server.not_before))]
        for server in sorted(free, key=lambda server: -server.start_cost_cpu_s):
            if server.start_cost_cpu_s < _SLOW_CPU_S and self._is_crowded(unready, self.clock.now_s() - began_s):
                return
            pending.remove(server)
            self._create(pool, server, began_s)
        # Not all at once: a server that becomes free meanwhile would queue behind them.
        room = CREATORS - 1 - sum(not pod.done() for pod in self._prepared.values())
        for server in [s for s in pending if s.name not in self._prepared][:room]:
            self._prepared[server.name] = pool.submit(self.backend.prepare, server)

    def _is_crowded(self, unready: set[str], elapsed_s: float) -> bool:
        starting = [one for name, one in self._begun.items() if name in unready]
        others = [one for one in starting if one.server.start_cost_cpu_s < _SLOW_CPU_S]
        busy = [one for one in others if one.set_up is None and elapsed_s - one.create_s < _TURN_S]
        return len(others) < len(starting) and len(busy) > self.cores

    def _create(self, pool: ThreadPoolExecutor, server: ServerSpec, began_s: float) -> None:
        starting = self._begun[server.name] = _StartingServer(server, self.clock.now_s() - began_s)

        def work() -> None:
            if server.name in self._prepared:
                self._prepared[server.name].result()
            starting.create_s = self.clock.now_s() - began_s
            self.progress.server(server.name, "creating", starting.create_s)
            self.backend.create(server)

        pool.submit(work).add_done_callback(lambda future: self._created.put((starting, future)))

    def _collect(self, began_s: float) -> None:
        """Process finished creations; raises the first error."""
        while not self._created.empty():
            starting, future = self._created.get()
            error = future.exception()
            if error is not None:
                self.progress.server(starting.server.name, "failed", self.clock.now_s() - began_s)
                raise error
            starting.start_s = self.clock.now_s() - began_s
            starting.probe = self.probe_of(starting.server)
            self._watch(starting, starting.start_s)
            self._waiting[starting.server.name] = starting
            self.progress.server(starting.server.name, "starting", starting.start_s)

    def _watch(self, starting: _StartingServer, elapsed_s: float) -> None:
        read_log = partial(self.backend.logs, starting.server.name, tail=_LOG_LINES)
        starting.stall = LogStall(elapsed_s, starting.server.ready_timeout_s, read_log)

    def _ask_all(self, ready: dict[str, Span], began_s: float) -> None:
        for name, starting in list(self._waiting.items()):
            assert starting.probe is not None  # noqa: S101 - set when it was collected
            assert starting.stall is not None  # noqa: S101
            if self.clock.now_s() < starting.next_probe_s:
                continue
            evidence = None if starting.set_up else starting.probe()
            elapsed_s = self.clock.now_s() - began_s
            if evidence is None:
                if not self._is_set_up(starting):
                    continue
                elapsed_s = self.clock.now_s() - began_s
                ready[name] = Span(name, starting.create_s, starting.start_s, elapsed_s)
                del self._waiting[name]
                self.progress.server(name, "ready", elapsed_s)
                # The others may have waited for it in silence: a broker node for its peer, a service for its queues.
                for other in self._waiting.values():
                    if other.stall is not None:
                        other.stall.advanced_s = elapsed_s
                continue
            starting.last = evidence
            starting.next_probe_s = self.clock.now_s() + _POLL_SHARE * (elapsed_s - starting.start_s)
            if starting.stall.stalled(elapsed_s):
                raise self._not_ready(starting, elapsed_s)

    def _is_set_up(self, starting: _StartingServer) -> bool:
        """Begin the set-up, and raise its error. Most take no time; a long one does not hold up the other servers."""
        if starting.set_up is None:
            starting.set_up = Future()
            # A daemon, so that Ctrl-C or another server's failure does not wait for it.
            threading.Thread(target=self._set_up_alone, args=(starting.server, starting.set_up), daemon=True).start()
            wait([starting.set_up], _POLL_S)
        if not starting.set_up.done():
            return False
        starting.set_up.result()
        return True

    def _set_up_alone(self, server: ServerSpec, done: Future[None]) -> None:
        """One of a kind at a time: each node of a cluster may find that it has to form it."""
        try:
            with self._setting_up.setdefault(server.kind, threading.Lock()):
                self.set_up(server)
        except BaseException as error:  # noqa: BLE001 - the starting thread raises it
            done.set_exception(error)
        else:
            done.set_result(None)

    def _handle_exits(self, elapsed_s: float) -> None:
        """Fail at once for a server that has exited, unless its log shows a transient crash."""
        if not self._waiting:
            return
        for name, state in self.backend.states().items():
            starting = self._waiting.get(name)
            if starting is None or state not in {"exited", "dead", "missing"}:
                continue
            if state != "exited" or not self._may_restart(starting, KINDS[starting.server.kind].transient_crash):
                raise self._not_ready(starting, elapsed_s)
            self.progress.server(name, "crashed", elapsed_s)
            self._start_again(starting, elapsed_s)

    def _restart_hung(self, elapsed_s: float) -> None:
        """Not while a peer is still starting: a node that joins a cluster exits when the node it joins goes away."""
        hung = [one for one in self._waiting.values() if self._is_hung(one, elapsed_s)]
        busy_kinds = {one.server.kind for one in self._waiting.values() if one not in hung}
        for one in hung:
            if one.server.kind not in busy_kinds:
                self.progress.server(one.server.name, "hung", elapsed_s)
                self.backend.kill(one.server.name)
                self._start_again(one, elapsed_s)

    def _start_again(self, starting: _StartingServer, elapsed_s: float) -> None:
        self.backend.start(starting.server.name)
        starting.restarted, starting.start_s = True, elapsed_s
        self._watch(starting, elapsed_s)

    def _is_hung(self, starting: _StartingServer, elapsed_s: float) -> bool:
        is_late = elapsed_s - starting.start_s >= _HUNG_AFTER_S
        return is_late and self._may_restart(starting, KINDS[starting.server.kind].hung_start)

    def _may_restart(self, starting: _StartingServer, pattern: re.Pattern[str] | None) -> bool:
        """Once, and only if its log matches."""
        if pattern is None or starting.restarted:
            return False
        return pattern.search(self.backend.logs(starting.server.name, tail=_LOG_LINES)) is not None

    def _not_ready(self, starting: _StartingServer, elapsed_s: float) -> SimError:
        name = starting.server.name
        self.progress.server(name, "failed", elapsed_s)
        state, log = self.backend.state(name), self.backend.logs(name, tail=_LOG_LINES)
        words = state.state
        if state.exit_code is not None:
            words += f", code {state.exit_code}"
        if state.oom_killed:
            words += ", OOMKilled"
        if state.state == "running" and starting.stall is not None:
            words += f", no progress for {elapsed_s - starting.stall.advanced_s:.0f} s"
        refused = rejected_alert_rule(log) if starting.server.kind == "prometheus" else None
        if refused is not None:
            rule, said = refused
            return BadInput(
                f"Prometheus rejects the alert rule {rule}: {said}.", next_step="monitoring.prometheus.rules"
            )
        return NotReady(
            name,
            elapsed_s - starting.start_s,
            words,
            evidence=f"{starting.last}\nLast log:\n{log_excerpt(log)}",
            next_step=_advice(starting.server, state),
        )


def _advice(server: ServerSpec, state: ServerState) -> str:
    if state.oom_killed or state.exit_code == 137:
        return f"more memory than its limit of {server.limits.memory_bytes} bytes in the topology, or --limits none"
    return f"sim logs {server.name}"
