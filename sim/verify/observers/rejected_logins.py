"""Finds the programs whose logins a server keeps rejecting, before any fault.

A server that does not tell the address of a rejected client only says that there was one. Its clients' logs then do.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache

from sim.cluster.resources import name_of
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.usage_access import LogLine, Rejection, Rejections
from sim.support.object_id import ObjectId
from sim.verify.checks.doubts.on_own_cluster import doubt_about_login
from sim.verify.checks.subjects import Subjects
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.connections import LoginRejected
from sim.verify.events.start import Start
from sim.verify.observers.servers.server_data import recent_log, usage_of
from sim.verify.observers.sessions import ClientPod, Links, ask_each, client_pods, pods_of

_MIN_COUNT = 3
_MIN_DURATION_S = 10.0
_MIN_WATCH_S = 3.0
"""A rejection must also come this long after the first look: the earlier ones may have been those of a start."""
_SAME_ATTEMPT_S = 0.3
"""A traceback repeats one error in several lines."""
_SECOND_ATTEMPT_TIMEOUT_S = 12.0
_BACK_OFF_FACTOR = 2.5
_MIN_PAUSE_S, _MAX_PAUSE_S = 4.0, 35.0
_WATCH_TIMEOUT_S = 75.0
_POLL_S = 0.7
"""Out of step with a client that tries each second."""
_PROBES = ("startupProbe", "readinessProbe", "livenessProbe")


@dataclass(slots=True)
class Attempts:
    """The failed logins of one pod at one server, as one source tells them: when each was, by its id."""

    times_s: dict[str, float] = field(default_factory=dict)

    @property
    def moments_s(self) -> list[float]:
        moments_s: list[float] = []
        for time_s in sorted(self.times_s.values()):
            if not moments_s or time_s - moments_s[-1] > _SAME_ATTEMPT_S:
                moments_s.append(time_s)
        return moments_s

    def go_on(self, watched_since_s: float) -> bool:
        moments_s = self.moments_s
        is_lasting = len(moments_s) >= _MIN_COUNT and moments_s[-1] - moments_s[0] >= _MIN_DURATION_S
        return is_lasting and moments_s[-1] >= watched_since_s + _MIN_WATCH_S

    def have_ended(self, now_s: float, *, has_session: bool) -> bool:
        """Whether the next one is overdue, even for a client that backs off."""
        *earlier_s, last_s = self.moments_s
        if not earlier_s:
            return has_session or now_s - last_s > _SECOND_ATTEMPT_TIMEOUT_S
        pause_s = _BACK_OFF_FACTOR * (last_s - earlier_s[-1])
        return now_s - last_s > min(max(pause_s, _MIN_PAUSE_S), _MAX_PAUSE_S)


@dataclass(slots=True)
class _Suspect:
    """``sources``: the server and the pod's log, each under its name."""

    client: ClientPod
    server: Server
    has_session: bool
    sources: dict[str, Attempts] = field(default_factory=dict)

    def proof(self, watched_since_s: float) -> Sequence[float]:
        """The times of its failed logins, if they go on; else empty."""
        lasting = (attempts.moments_s for attempts in self.sources.values() if attempts.go_on(watched_since_s))
        return max(lasting, key=len, default=[])

    def is_open(self, watched_since_s: float, now_s: float) -> bool:
        have_ended = all(attempts.have_ended(now_s, has_session=self.has_session) for attempts in self.sources.values())
        return not (have_ended or self.proof(watched_since_s))


@dataclass(slots=True)
class RejectedLogins:
    """``links``: the sessions that the servers have."""

    platform: Deployed
    needs: Mapping[ObjectId, Collection[ObjectId]]
    links: Links
    _suspects: dict[tuple[str, ObjectId], _Suspect] = field(default_factory=dict)

    def watch(self, recorder: Recorder, servers: Sequence[Server]) -> None:
        """Looks once, and goes on looking only while a pod's failed logins may not have ended."""
        clock = recorder.clock
        began_s = clock.now_s()
        self._look(servers)
        while clock.now_s() - began_s < _WATCH_TIMEOUT_S and (suspects := self._open_suspects(began_s)):
            self.platform.cluster.raise_if_stopped()
            self.platform.say(f"waiting whether {suspects[0].client.program.name} can log in")
            clock.sleep_s(_POLL_S)
            self._look(list({suspect.server.workload.id: suspect.server for suspect in suspects}.values()))
        for suspect in self._proven(began_s):
            self._record(recorder, suspect, suspect.proof(began_s))

    def _open_suspects(self, began_s: float) -> list[_Suspect]:
        now_s = self.platform.recorder.clock.now_s()
        proven = {(suspect.client.program.id, suspect.server.workload.id) for suspect in self._proven(began_s)}
        return [
            suspect
            for suspect in self._suspects.values()
            if suspect.is_open(began_s, now_s) and (suspect.client.program.id, suspect.server.workload.id) not in proven
        ]

    def _proven(self, began_s: float) -> list[_Suspect]:
        """One for each program and software: a log does not tell two such servers apart, so one that names it wins."""
        proven = (suspect for suspect in self._suspects.values() if suspect.proof(began_s))
        ranked = sorted(proven, key=lambda suspect: ("server" in suspect.sources, not suspect.has_session))
        return list({(suspect.client.program.id, suspect.server.software): suspect for suspect in ranked}.values())

    def _look(self, servers: Sequence[Server]) -> None:
        platform = self.platform
        clients = client_pods(platform)

        def ask(server: Server) -> list[Rejections]:
            return [usage_of(server).rejections(pod) for pod in pods_of(platform, server)]

        @cache
        def log_of(address: str) -> list[LogLine]:
            client = clients[address]
            names = (container.name for container in client.program.containers if not container.init)
            return [line for name in names for line in recent_log(platform, client.pod, name)]

        answers = ask_each(servers, ask)
        for server in servers:
            of_pods = answers.get(server.workload.id, ())
            self._note(server, clients, "server", [rejection for of_pod in of_pods for rejection in of_pod.known])
            if any(of_pod.may_be_more for of_pod in of_pods):
                for address, client in clients.items():
                    if server.workload.id in self.needs.get(client.program.id, ()):
                        self._note(server, clients, "log", list(_rejections_in(log_of(address), address, server)))

    def _note(
        self, server: Server, clients: Mapping[str, ClientPod], source: str, rejections: Sequence[Rejection]
    ) -> None:
        now_s, server_id = self.platform.recorder.clock.now_s(), server.workload.id
        connected = {link.session.address for link in self.links.get(server_id, ())}
        for rejection in rejections:
            client = clients.get(rejection.address)
            if client is None or not client.could_have_caused(rejection.age_s):
                continue
            if source == "server" and probes_with_its_tools(client.program, server):
                continue
            new = _Suspect(client, server, rejection.address in connected)
            suspect = self._suspects.setdefault((rejection.address, server_id), new)
            suspect.sources.setdefault(source, Attempts()).times_s.setdefault(rejection.id, now_s - rejection.age_s)

    def _record(self, recorder: Recorder, suspect: _Suspect, moments_s: Sequence[float]) -> None:
        program, pod = suspect.client.program, name_of(suspect.client.pod)
        recorder.record(
            LoginRejected(
                target=str(program.id),
                outcome=Outcome.FAILED,
                server=str(suspect.server.workload.id),
                count=len(moments_s),
                during_s=round(moments_s[-1] - moments_s[0], 1),
                pod=pod,
                has_session=suspect.has_session,
                log=self.platform.log(program, pod, program.containers[0].name),
                doubt=doubt_about_account(self.platform, program, suspect.server),
            )
        )


def _rejections_in(log: Sequence[LogLine], address: str, server: Server) -> Iterator[Rejection]:
    pattern = re.compile(usage_of(server).rejection_text)
    return (Rejection(line.stamp, address, line.age_s) for line in log if pattern.search(line.text))


def probes_with_its_tools(program: Workload, server: Server) -> bool:
    """Whether a probe runs a tool such as ``mysqladmin ping``, which succeeds although its login is rejected."""
    commands = (at(container.spec, probe, "exec", "command") for container in program.containers for probe in _PROBES)
    return any(tool in str(command) for command in commands for tool in server.store.tools)


def doubt_about_account(platform: Deployed, program: Workload, server: Server) -> str:
    """Why sim's cluster may be the reason; empty if it is not."""
    if not platform.cluster.capabilities.deploys_workloads:
        return ""
    starts = {start.target: start for start in Start.all_in(platform.recorder.observations(ops.STARTS))}
    return doubt_about_login(str(program.id), str(server.workload.id), starts, Subjects(platform.inventory))
