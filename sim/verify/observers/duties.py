"""What a worker is seen to do at a server before a fault, and whether its pods do it again afterwards."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from sim.cluster.inspection.pod_status import run_of
from sim.cluster.resources import Object, uid_of
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.usage_access import ClientSession, Waits
from sim.verify.events.clients import Absence
from sim.verify.observers.polling import MAX_POLL_INTERVAL_S
from sim.verify.observers.sessions import PodSession

_RECONNECT_MARGIN_S = 15.0


@dataclass(frozen=True, slots=True)
class AbsentPod:
    """``notices_s``: how long the pod may take to notice a dead connection by its heartbeats, and to open another."""

    absence: Absence
    notices_s: float


@dataclass(slots=True, kw_only=True)
class Duty:
    """A program has ``pod_count`` pods that wait at one of the ``servers``, or else poll it.

    Which pods may change, as after the election of a leader. ``before``: its sessions there before the fault.
    """

    program: Workload
    servers: Sequence[Server]
    waits: Waits
    pod_count: int
    before: Sequence[PodSession]
    is_reconnected: bool = False
    _back: set[tuple[str, int]] = field(default_factory=set)
    _now: Sequence[PodSession] = ()

    def note(self, links: Sequence[PodSession], since_end_s: float) -> None:
        """Notes its sessions, so long after the fault has ended. A pod that was back once stays so."""
        earlier = {link.peer for link in self.before}
        self._now = links
        for link in links:
            is_new = link.peer not in earlier
            if self._is_fulfilled_by(link.session, since_end_s, is_new=is_new):
                self._back.add(run_of(link.client.pod))
                self.is_reconnected |= is_new

    def _is_fulfilled_by(self, session: ClientSession, since_end_s: float, *, is_new: bool) -> bool:
        if self.waits is Waits.JOBS:
            return session.waits is Waits.JOBS
        if self.waits is Waits.NOTIFICATIONS:  # PostgreSQL shows a subscription only until the session's next query
            return is_new or session.waits is not Waits.NOTHING
        return is_new or (session.idle_s is not None and session.idle_s < since_end_s)

    def missing_among(self, pods: Sequence[Object]) -> list[Object]:
        """Those of its pods that are not back, unless enough others are."""
        missing = [pod for pod in pods if run_of(pod) not in self._back]
        return missing if len(pods) - len(missing) < self.pod_count else []

    def absence_of(self, pod: Object) -> AbsentPod:
        before, now = _sessions_of(pod, self.before), _sessions_of(pod, self._now)
        was_busy = bool(before) and not any(session.waits is self.waits for session in before)
        absence = Absence(
            servers=tuple(str(server.workload.id) for server in self.servers),
            waits=self.waits,
            queues=tuple(sorted({queue for link in self.before for queue in link.session.queues})),
            may_be_busy=self.waits is Waits.JOBS and (was_busy or any(map(is_active, now))),
        )
        heartbeat_s = max(link.session.heartbeat_s for link in self.before)
        return AbsentPod(absence, 2 * heartbeat_s + _RECONNECT_MARGIN_S)


def is_active(session: ClientSession) -> bool:
    return session.idle_s is not None and session.idle_s <= MAX_POLL_INTERVAL_S


def count_pods(links: Collection[PodSession]) -> int:
    return len({uid_of(link.client.pod) for link in links})


def _sessions_of(pod: Object, links: Sequence[PodSession]) -> list[ClientSession]:
    return [link.session for link in links if uid_of(link.client.pod) == uid_of(pod)]
