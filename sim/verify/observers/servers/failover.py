"""Keeps a primary away until a replica has taken over, or until it is known that none will."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace

from sim.clock import Clock
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.clusters import ServerCluster, Watcher
from sim.servers.discovered.clustering import MonitorState
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.servers import Failover
from sim.verify.observers.servers.ledgers import access_to, first_write

_LEDGER = "takeover"
_POLL_S = 1.0
_DISCOVERY_TIMEOUT_S = 25.0
"""Monitors that an earlier drill has restarted take a while to find the replicas and each other."""
_CONFIRMATION_PERIOD_S = 10.0
_ELECTION_TIMEOUT_S = 40.0
"""For two elections, and for a monitor that distrusts its clock for 30 s after the machine has stalled."""
_MAX_FAILOVER_TIMEOUT_S = 180.0
_DEFAULT_FAILOVER_TIMEOUT_S = 45.0
_OPERATOR_TIMEOUT_S = 120.0


@dataclass(frozen=True, slots=True)
class _EndOfWait:
    """How the wait for a successor has ended. ``cause`` has an obstacle only if the monitors kept naming one."""

    successor: str
    waited_s: float
    allowed_s: float
    cause: MonitorState


@dataclass(frozen=True, slots=True)
class Takeover:
    """The wait for a replica to take over from the pod ``primary``. ``check`` raises when the wait is to end."""

    platform: Deployed
    cluster: ServerCluster
    primary: str
    check: Callable[[], None]

    @property
    def watchers(self) -> Sequence[Watcher]:
        """The cluster's monitors. Empty unless all are Ready and run their own program: a stand-in elects nobody."""
        platform = self.platform
        watchers = self.cluster.watchers
        images = (platform.provided.get(watcher.workload.id, {}).get(watcher.container.name) for watcher in watchers)
        if all(images) and all(platform.view.is_complete(watcher.workload) for watcher in watchers):
            return watchers
        return ()

    def wait_for_monitors(self) -> None:
        """Waits until no monitor names an obstacle to a failover."""

        def are_able() -> bool:
            self.check()
            return not any(state and state.obstacle for state in self._monitor_states(self.watchers))

        poll(are_able, self.platform.recorder.clock, deadline_s=_DISCOVERY_TIMEOUT_S, poll_s=_POLL_S)

    def wait(self, recorder: Recorder, watchers: Sequence[Watcher], replicas: Sequence[str]) -> str:
        """Returns the one of ``replicas`` that has taken over, if any. Without watchers nobody has promised that."""
        began_s = recorder.clock.now_s()
        ending = self._await_successor(recorder.clock, began_s, watchers, replicas)
        operator = "its operator" if self.cluster.server.fails_over_by_operator else ""
        without_successor = Outcome.FAILED if watchers else Outcome.INDETERMINATE
        if watchers or operator or ending.successor:
            recorder.record(
                Failover(
                    target=str(self.cluster.server.workload.id),
                    outcome=Outcome.OK if ending.successor else without_successor,
                    primary=self.primary,
                    successor=ending.successor,
                    monitor=watchers[0].monitor.title if watchers else operator,
                    watcher=str(watchers[0].workload.id) if watchers else "",
                    waited_s=round(ending.waited_s, 1),
                    allowed_s=ending.allowed_s,
                    message=ending.cause.obstacle,
                    fix=ending.cause.fix,
                    contention=self.platform.contention(began_s),
                )
            )
        return ending.successor

    def _await_successor(
        self, clock: Clock, began_s: float, watchers: Sequence[Watcher], replicas: Sequence[str]
    ) -> _EndOfWait:
        """Waits until a replica has taken over, all monitors have named an obstacle for a while, or time is up."""
        blocked_since_s = math.inf
        last_states = [MonitorState(watcher.monitor.notices_s, watcher.monitor.retries_s) for watcher in watchers]
        while True:
            self.check()
            waited_s = clock.now_s() - began_s
            states = self._monitor_states(watchers)
            successor = self._successor(replicas)
            last_states = [state for state in states if state] or last_states
            is_up_to_an_operator = self.cluster.server.fails_over_by_operator and not watchers
            allowed_s = _OPERATOR_TIMEOUT_S if is_up_to_an_operator else _allowed_s(last_states)
            if _are_all_blocked(states):
                notices_s = max((state.notices_s for state in last_states), default=0.0)
                blocked_since_s = min(blocked_since_s, max(waited_s, notices_s))
            else:
                blocked_since_s = math.inf
            stays_blocked = waited_s - blocked_since_s >= _CONFIRMATION_PERIOD_S
            if successor or stays_blocked or waited_s >= min(allowed_s, _MAX_FAILOVER_TIMEOUT_S):
                cause = last_states[0] if stays_blocked else MonitorState(0.0, 0.0)
                return _EndOfWait(successor=successor, waited_s=waited_s, allowed_s=allowed_s, cause=cause)
            clock.sleep_s(_POLL_S)

    def _successor(self, replicas: Sequence[str]) -> str:
        """The one of ``replicas`` that says that it is the primary, and accepts a write; empty if none does."""
        replication = self.platform.replication
        server = self.cluster.server
        roles = replication.roles(server)
        for member, backend in replication.pods(server):
            if backend.pod in replicas and roles.get(backend.pod) is False:
                with closing(access_to(member).open(replication.login(member, backend), _LEDGER)) as store:
                    if not first_write(self.platform, store):
                        with suppress(SimError):
                            store.clear()
                        return backend.pod
        return ""

    def _monitor_states(self, watchers: Sequence[Watcher]) -> list[MonitorState | None]:
        """What each monitor outside the primary's pod says. None for one that does not answer."""
        replication = self.platform.replication
        server = self.cluster.server
        ask = access_to(server).ask_monitor
        states: list[MonitorState | None] = []
        for watcher in watchers:
            at_monitor = replace(server, workload=watcher.workload, port=watcher.monitor.port)
            for backend in replication.ready(at_monitor):
                if backend.pod == self.primary:
                    continue
                try:
                    states.append(ask(replication.login(server, backend), watcher.monitor) if ask else None)
                except SimError:
                    states.append(None)
        return states


def _allowed_s(states: Sequence[MonitorState]) -> float:
    """How long the slowest monitor may take for a failover."""
    return max(
        (state.notices_s + state.retries_s + _ELECTION_TIMEOUT_S for state in states),
        default=_DEFAULT_FAILOVER_TIMEOUT_S,
    )


def _are_all_blocked(states: Sequence[MonitorState | None]) -> bool:
    return bool(states) and all(state and state.obstacle for state in states)
