"""Keeps a primary away until a replica has taken over, or until it is known that none will."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace

from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.clusters import Cluster, Watcher
from sim.servers.clustering import MonitorState
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.observers.ledgers import access_to, first_write

_LEDGER = "takeover"
_POLL_S = 1.0
_DISCOVERED_S = 25.0
"""Monitors that an earlier drill has restarted take a while to find the replicas and each other."""
_CONFIRMED_S = 10.0
_ELECTED_S = 40.0
"""For two elections, and for a monitor that distrusts its clock for 30 s after the machine has stalled."""
_LONGEST_S = 180.0
_WITHOUT_MONITORS_S = 45.0


@dataclass(frozen=True, slots=True)
class Takeover:
    """Of ``primary``, a pod. ``check`` raises when the wait is to end."""

    platform: Deployed
    cluster: Cluster
    primary: str
    check: Callable[[], None]

    @property
    def watchers(self) -> Sequence[Watcher]:
        """None unless all run their own program: a stand-in elects nobody."""
        platform, found = self.platform, self.cluster.watchers
        run = (platform.provided.get(each.workload.id, {}).get(each.container.name) for each in found)
        return found if all(run) and all(platform.view.is_complete(each.workload) for each in found) else ()

    def wait_for_monitors(self) -> None:
        def are_able() -> bool:
            self.check()
            return not any(each and each.obstacle for each in self._states(self.watchers))

        poll(are_able, self.platform.recorder.clock, deadline_s=_DISCOVERED_S, poll_s=_POLL_S)

    def wait(self, recorder: Recorder, watchers: Sequence[Watcher], replicas: Sequence[str]) -> str:
        """Returns the one of ``replicas`` that has taken over, if any. Without watchers nobody has promised that."""
        clock, began_s, blocked_s = recorder.clock, recorder.clock.now_s(), math.inf
        known = [MonitorState(each.monitor.notices_s, each.monitor.retries_s) for each in watchers]
        while True:
            self.check()
            waited_s, states = clock.now_s() - began_s, self._states(watchers)
            successor = self._successor(replicas)
            known = [each for each in states if each] or known
            notices_s = max((each.notices_s for each in known), default=0.0)
            allowed_s = max((e.notices_s + e.retries_s + _ELECTED_S for e in known), default=_WITHOUT_MONITORS_S)
            is_blocked = bool(states) and all(each and each.obstacle for each in states)
            blocked_s = min(blocked_s, max(waited_s, notices_s)) if is_blocked else math.inf
            is_certain = waited_s - blocked_s >= _CONFIRMED_S
            if successor or is_certain or waited_s >= min(allowed_s, _LONGEST_S):
                break
            clock.sleep_s(_POLL_S)
        if watchers or successor:
            cause = known[0] if is_certain else MonitorState(0.0, 0.0)
            recorder.record(
                ops.FAILOVER,
                str(self.cluster.server.workload.id),
                Outcome.OK if successor else Outcome.FAILED,
                primary=self.primary,
                successor=successor,
                monitor=watchers[0].monitor.title if watchers else "",
                watcher=str(watchers[0].workload.id) if watchers else "",
                waited_s=round(waited_s, 1),
                allowed_s=allowed_s,
                message=cause.obstacle,
                fix=cause.fix,
                contention=self.platform.contention(began_s),
            )
        return successor

    def _successor(self, replicas: Sequence[str]) -> str:
        """One that says that it is the primary, and takes a write."""
        replication, server = self.platform.replication, self.cluster.server
        roles = replication.roles(server)
        for member, backend in replication.pods(server):
            if backend.pod in replicas and roles.get(backend.pod) is False:
                with closing(access_to(member).open(replication.login(member, backend), _LEDGER)) as store:
                    if not first_write(self.platform, store):
                        with suppress(SimError):
                            store.clear()
                        return backend.pod
        return ""

    def _states(self, watchers: Sequence[Watcher]) -> list[MonitorState | None]:
        """Of those that are not in the primary's pod. None for one that does not answer."""
        replication, server = self.platform.replication, self.cluster.server
        ask, states = access_to(server).ask_monitor, list[MonitorState | None]()
        for watcher in watchers:
            at_monitor = replace(server, workload=watcher.workload, port=watcher.monitor.port)
            for backend in (each for each in replication.ready(at_monitor) if each.pod != self.primary):
                try:
                    states.append(ask(replication.login(server, backend), watcher.monitor) if ask else None)
                except SimError:
                    states.append(None)
        return states
