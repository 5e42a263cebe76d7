"""What the drills on an application's lasting connections share: which of those must return, and the wait for that."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from sim.cluster.resources import uid_of
from sim.errors import RigError
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.support.wording import counted, listed
from sim.verify.drills.drill import Attempt, Hit, Hits
from sim.verify.drills.learned import Link
from sim.verify.events.connections import ConnectionCut, Severance
from sim.verify.observers.lasting_connections import MIN_AGE_S, LastingConnections, Outgoing
from sim.verify.observers.reconnection import may_restart, reconnect_timeout_s, replace_pods

_LISTENING_DURATION_S = 20.0
"""A connection that receives nothing in this time counts as idle."""
_MIN_RECEPTIONS = 2
_AFTER_RESTART_TIMEOUT_S = 30.0
_POLL_S = 0.5

_Fault = Callable[[Attempt, Workload, Collection[Outgoing]], Hit]
"""Does the drill's fault to these connections of that application."""


def sever(
    attempt: Attempt, fault: _Fault, how: Severance, *, only_peer: str = "", then: Callable[[], None] = lambda: None
) -> Hits:
    """Does ``fault`` to each target, and records whether the connections that kept receiving data return.

    ``then`` is called in between.
    """
    kernel = LastingConnections(attempt.platform)
    receiving = _receiving_links(attempt, kernel) if attempt.watch else Counter[Link]()
    hits = {}
    severed: set[Outgoing] = set()
    for client in attempt.workloads:
        if still_open := {each for each in kernel.look([client]) if only_peer in {"", each.peer}}:
            hits[client.id] = fault(attempt, client, still_open)
            if not hits[client.id].refusal:
                severed |= still_open
        else:
            now_s = attempt.recorder.clock.now_s()
            hits[client.id] = Hit.refused(now_s, "it no longer kept a connection open", left_out=True)
    then()
    awaited = receiving & _pods_by_link(severed)
    if awaited and attempt.watch:
        silenced = {each: each.received_bytes for each in kernel.look(attempt.workloads) if each in severed}
        _Return(attempt, kernel, attempt.watch.why_work_stopped, how, silenced).record(awaited)
    return hits


def _receiving_links(attempt: Attempt, kernel: LastingConnections) -> Counter[Link]:
    """To see that a connection is idle takes long, so the drills on the same applications share it."""
    known, applications = attempt.learned.receiving, frozenset(workload.id for workload in attempt.workloads)
    if not (attempt.takes_shortcuts and applications in known):
        known[applications] = _pods_by_link(_receiving(attempt, kernel, kernel.of(attempt.workloads)))
    return known[applications]


def by_pod(connections: Iterable[Outgoing]) -> list[list[Outgoing]]:
    grouped = defaultdict(list)
    for connection in connections:
        grouped[uid_of(connection.pod)].append(connection)
    return list(grouped.values())


def described(connections: Collection[Outgoing]) -> str:
    return f"{counted(len(connections), 'connection')} to {listed({connection.peer for connection in connections})}"


def _receiving(attempt: Attempt, kernel: LastingConnections, connections: set[Outgoing]) -> set[Outgoing]:
    """Returns those that keep receiving data. An idle pool rightly waits for its next request."""
    received_bytes = {connection: connection.received_bytes for connection in connections}
    receptions: Counter[Outgoing] = Counter()
    receiving: set[Outgoing] = set()

    def is_decided() -> bool:
        still_open = [connection for connection in kernel.look(attempt.workloads) if connection in connections]
        for connection in still_open:
            receptions[connection] += connection.received_bytes > received_bytes[connection]
            received_bytes[connection] = connection.received_bytes
            if connection.is_pushed_to or receptions[connection] >= _MIN_RECEPTIONS:
                receiving.add(connection)
        receiving.intersection_update(still_open)
        return _pods_by_link(receiving) == _pods_by_link(still_open)

    attempt.platform.say(f"{attempt.recorder.part}: watching which connections receive data")
    poll(is_decided, attempt.recorder.clock, deadline_s=_LISTENING_DURATION_S, poll_s=MIN_AGE_S)
    return receiving


def _pods_by_link(connections: Iterable[Outgoing]) -> Counter[Link]:
    """Counts pods, and not which: after a new election, another one has the leader's connection."""
    of_pods = {(connection.program, connection.peer, uid_of(connection.pod)) for connection in connections}
    return Counter((client, peer) for client, peer, _ in of_pods)


@dataclass(frozen=True, slots=True)
class _Return:
    """Waits for the connections, and restarts the applications whose connections stay away."""

    attempt: Attempt
    kernel: LastingConnections
    why_work_stopped: Callable[[Workload], str]
    how: Severance
    silenced: Mapping[Outgoing, int]
    """Each with the bytes that it had received."""

    def record(self, awaited: Counter[Link]) -> None:
        platform, recorder = self.attempt.platform, self.attempt.recorder
        began_s = recorder.clock.now_s()
        missing = self._wait(awaited, max(map(reconnect_timeout_s, self._clients_of(awaited))))
        event = partial(ConnectionCut, waited_s=round(recorder.clock.now_s() - began_s, 1), how=self.how)
        for client_id, peer in sorted(awaited.keys() - missing.keys()):
            recorder.record(event(target=str(client_id), outcome=Outcome.OK, peer=peer))

        stuck = self._clients_of(missing)
        stopped_work = {client.id: self.why_work_stopped(client) for client in stuck}
        logs = {client.id: platform.log_with_error(client) for client in stuck}
        restartable = [client for client in stuck if may_restart(platform, client)]
        replace_pods(platform, restartable, [pod for client in restartable for pod in platform.view.pods(client)])
        still_missing = self._wait(missing, _AFTER_RESTART_TIMEOUT_S)
        cured = {client.id for client in restartable if stopped_work[client.id] and self._works_again(client)}
        for client_id, peer in sorted(missing):
            outcome = Outcome.INDETERMINATE if (client_id, peer) in still_missing else Outcome.FAILED
            work = stopped_work[client_id] if client_id in cured else ""
            recorder.record(event(target=str(client_id), outcome=outcome, peer=peer, message=work, log=logs[client_id]))

    def _works_again(self, client: Workload) -> bool:
        clock = self.attempt.recorder.clock
        return poll(lambda: not self.why_work_stopped(client), clock, deadline_s=_AFTER_RESTART_TIMEOUT_S, poll_s=1.0)

    def _clients_of(self, links: Collection[Link]) -> list[Workload]:
        ids = {client_id for client_id, _ in links}
        return [client for client in self.attempt.workloads if client.id in ids]

    def _wait(self, awaited: Counter[Link], timeout_s: float) -> Counter[Link]:
        """Returns those that have not come back."""
        platform, clock = self.attempt.platform, self.attempt.recorder.clock
        began_s = clock.now_s()
        while awaited and clock.now_s() - began_s - platform.lost_s(began_s) < timeout_s:
            platform.cluster.raise_if_stopped()
            clients = self._clients_of(awaited)
            platform.say(
                f"{self.attempt.recorder.part}: waiting until {listed(client.name for client in clients)} reconnects"
            )
            clock.sleep_s(_POLL_S)
            lacking = awaited - _pods_by_link(self._alive(clients))
            awaited = Counter({link: awaited[link] for link in lacking})
        return awaited

    def _alive(self, clients: Sequence[Workload]) -> set[Outgoing]:
        """Their lasting connections. A silent one stays open at its client. Raises RigError if it is not silent."""
        alive = set()
        for connection in self.kernel.of(clients):
            if connection not in self.silenced:
                alive.add(connection)
            elif connection.received_bytes > self.silenced[connection]:
                raise RigError(f"sim's rules have not silenced the connection to {connection.peer}.")
        return alive
