"""Watches through the servers whether the workers return after a drill.

Only what a program does by itself is expected of it afterwards. An idle pool rightly waits for its next request.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from sim.cluster.inspection.pod_status import is_ending, is_running, run_of
from sim.cluster.resources import Object, uid_of
from sim.history import Outcome
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.usage_access import Waits
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.connections import Reconnected
from sim.verify.observers.connections import Connections
from sim.verify.observers.duties import AbsentPod, Duty, count_pods, is_active
from sim.verify.observers.polling import find_pollers
from sim.verify.observers.rejected_logins import RejectedLogins
from sim.verify.observers.sessions import Pair, PodSession, by_pair, links_at, servers_to_ask, uncalled_programs
from sim.verify.observers.turn_observer import Disturbance, TurnObserver

_RESTART_TIMEOUT_S = 30.0
"""The kubelet waits 10 s before a container's second restart, and 20 s before its third."""
_POLL_S = 1.0


@dataclass(slots=True)
class Workers(TurnObserver):
    platform: Deployed
    connections: Connections
    pollers: Collection[Pair]
    _duties: Sequence[Duty] = ()
    _ended_s: float = 0.0

    @property
    def servers(self) -> Sequence[Server]:
        return self.connections.servers

    @contextmanager
    def during(self, turn: Disturbance) -> Iterator[None]:
        self._duties = ()
        yield
        self._ended_s = turn.recorder.clock.now_s()

    def before_fault(self, turn: Disturbance) -> None:
        targets = {workload.id for workload in turn.targets}
        if not any(server.workload.id in targets for server in self.servers):
            return
        links, uncalled = by_pair(self.connections.look()), uncalled_programs(self.platform)
        self._duties = [
            duty
            for program in self.platform.programs()
            for duty in self._duties_of(program, links, is_called=program.id not in uncalled)
            if any(server.workload.id in targets for server in duty.servers)
        ]

    def _duties_of(
        self, program: Workload, links: Mapping[Pair, Sequence[PodSession]], *, is_called: bool
    ) -> list[Duty]:
        """A consumer uses its other servers only when it has a job, and a program that is called only for a request."""
        consuming, subscribed, polled = [], [], []
        for server in self.servers:
            pair = program.id, server.workload.id
            found = links.get(pair, ())
            if count := min(self.connections.consuming[pair], count_pods(found)):
                consuming.append(self._duty(program, [server], Waits.JOBS, count, found))
            elif count := count_pods([link for link in found if link.session.waits is Waits.NOTIFICATIONS]):
                subscribed.append(self._duty(program, [server], Waits.NOTIFICATIONS, count, found))
            elif pair in self.pollers and any(is_active(link.session) for link in found):
                polled.append(server)
        if consuming or is_called:
            return consuming
        if subscribed or not polled:
            return subscribed
        found = [link for server in polled for link in links[program.id, server.workload.id]]
        count = count_pods([link for link in found if is_active(link.session)])
        return [self._duty(program, polled, Waits.NOTHING, count, found)]

    def _duty(
        self, program: Workload, servers: Sequence[Server], waits: Waits, pod_count: int, before: Sequence[PodSession]
    ) -> Duty:
        """After a failover the program may be at a workload of replicas."""
        groups = [self.platform.replication.members(server) for server in self.servers]
        members = {member.workload.id for group in groups if any(one in servers for one in group) for member in group}
        anywhere = [server for server in self.servers if server.workload.id in members]
        return Duty(program=program, servers=anywhere, waits=waits, pod_count=pod_count, before=before)

    def find_absent(self, programs: Collection[Workload]) -> dict[str, AbsentPod]:
        """By UID, the running pods of these programs that are not back at work. None where a server does not tell."""
        wanted = {program.id for program in programs}
        duties = [duty for duty in self._duties if duty.program.id in wanted and self._missing(duty)]
        return {uid_of(pod): duty.absence_of(pod) for duty in self._update(duties) for pod in self._missing(duty)}

    def _missing(self, duty: Duty) -> list[Object]:
        return duty.missing_among(list(filter(is_running, self.platform.view.pods(duty.program))))

    def _update(self, duties: Sequence[Duty]) -> list[Duty]:
        """Asks their servers, and returns those of which all servers have answered."""
        servers = {server.workload.id: server for duty in duties for server in duty.servers}
        since_end_s = self.platform.recorder.clock.now_s() - self._ended_s
        links = links_at(self.platform, servers.values())
        answered = [duty for duty in duties if all(server.workload.id in links for server in duty.servers)]
        for duty in answered:
            found = (link for server in duty.servers for link in links[server.workload.id])
            duty.note([link for link in found if link.client.program.id == duty.program.id], since_end_s)
        return answered

    def after_fault(self, turn: Disturbance, down: Collection[ObjectId]) -> None:
        """Records the workers that have reconnected. One that has exited is waited for, as the next drill would."""
        duties = [duty for duty in self._duties if not any(server.workload.id in down for server in duty.servers)]

        def are_back() -> bool:
            self.platform.cluster.raise_if_stopped()
            restarting = [duty for duty in duties if not duty.is_reconnected and self._has_exited(duty)]
            return all(duty.is_reconnected for duty in self._update(restarting))

        poll(are_back, turn.recorder.clock, deadline_s=_RESTART_TIMEOUT_S, poll_s=_POLL_S)
        for duty in duties:
            if duty.is_reconnected and not self._missing(duty):
                server = str(duty.servers[0].workload.id)
                turn.recorder.record(Reconnected(target=str(duty.program.id), outcome=Outcome.OK, server=server))

    def _has_exited(self, duty: Duty) -> bool:
        earlier = dict(run_of(link.client.pod) for link in duty.before)
        pods = (pod for pod in self.platform.view.pods(duty.program) if uid_of(pod) in earlier and not is_ending(pod))
        return any(not is_running(pod) or run_of(pod) not in earlier.items() for pod in pods)


def watch_workers(platform: Deployed, recorder: Recorder, needs: Mapping[ObjectId, Collection[ObjectId]]) -> Workers:
    """Finds out, before any fault, who is connected, who is rejected and who polls."""
    needed = {server_id for server_ids in needs.values() for server_id in server_ids}
    servers = [
        server
        for server in servers_to_ask(platform)
        if any(member.workload.id in needed for member in platform.replication.members(server))
    ]
    connections = Connections(platform, recorder, servers)
    links = connections.await_workers(needs)
    RejectedLogins(platform, needs, links).watch(recorder, servers)
    sessions = [link for found in links.values() for link in found]
    waiting = {link.client.program.id for link in sessions if link.session.waits is not Waits.NOTHING}
    return Workers(platform, connections, find_pollers(platform, servers, uncalled_programs(platform) - waiting))
