"""Records which programs the servers see, and keeps count of their consumers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.servers.discovered.usage_access import Waits
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.server_access import login_to
from sim.verify.events.connections import Connected
from sim.verify.observers.duties import count_pods
from sim.verify.observers.servers.server_data import usage_of
from sim.verify.observers.sessions import (
    Links,
    Pair,
    PodSession,
    ask_each,
    by_pair,
    client_pods,
    links_at,
    uncalled_programs,
)

_FIRST_LOGIN_TIMEOUT_S = 15.0
"""From the start of a pod. Without a probe, a worker is Ready long before its program has loaded."""
_OVERHEAR_S = 2.0
_POLL_S = 0.5


@dataclass(slots=True)
class Connections:
    """``consuming``: the most pods of a program that were seen to wait for a server's jobs at the same time."""

    platform: Deployed
    recorder: Recorder
    servers: Sequence[Server]
    consuming: Counter[Pair] = field(default_factory=Counter)
    _recorded: set[tuple[Pair, bool]] = field(default_factory=set)

    def look(self, *, is_quiet: bool = False) -> Links:
        """Asks all servers, and records what is new.

        Unless it ``is_quiet``, a program that is called may wait at a list only for the answer to a request.
        """
        links = links_at(self.platform, self.servers)
        uncalled = uncalled_programs(self.platform)
        for pair, found in by_pair(links).items():
            waiting = (link for link in found if link.session.waits is Waits.JOBS)
            consumers = [link for link in waiting if is_quiet or link.session.queues or pair[0] in uncalled]
            self.consuming[pair] = max(self.consuming[pair], count_pods(consumers))
            self._record(pair, consumers)
        return links

    def await_workers(self, needs: Mapping[ObjectId, Collection[ObjectId]]) -> Links:
        """Looks until each worker has been seen, or has had the time to log in."""
        platform = self.platform
        server_ids = {server.workload.id for server in self.servers}
        workers = {worker for worker in uncalled_programs(platform) if not server_ids.isdisjoint(needs.get(worker, ()))}

        def unseen() -> set[ObjectId]:
            return workers - {program_id for (program_id, _), _ in self._recorded}

        def look_and_listen() -> Links:
            platform.cluster.raise_if_stopped()
            links = self.look(is_quiet=platform.cluster.capabilities.deploys_workloads)
            self._overhear({server_id for worker in unseen() for server_id in needs[worker]})
            return links

        def have_had_time(_links: Links) -> bool:
            pods = (client for client in client_pods(platform).values() if client.program.id in unseen())
            return all(client.age_s > _FIRST_LOGIN_TIMEOUT_S for client in pods)

        clock = self.recorder.clock
        return poll(look_and_listen, clock, deadline_s=_FIRST_LOGIN_TIMEOUT_S, satisfied=have_had_time, poll_s=_POLL_S)

    def _overhear(self, server_ids: Collection[ObjectId]) -> None:
        """Finds the clients whose sessions are too short to be listed. The user's own servers are spared that load."""
        platform = self.platform
        if not platform.cluster.capabilities.deploys_workloads:
            return

        def listen(server: Server) -> Collection[str]:
            overhear = usage_of(server).overhear
            return overhear(login_to(platform, server), _OVERHEAR_S) if overhear else ()

        heard = ask_each((server for server in self.servers if server.workload.id in server_ids), listen)
        clients = client_pods(platform)
        for server_id, addresses in heard.items():
            for address in sorted(clients.keys() & addresses):
                self._record((clients[address].program.id, server_id), ())

    def _record(self, pair: Pair, consumers: Sequence[PodSession]) -> None:
        is_consumer = bool(consumers)
        if (pair, is_consumer) in self._recorded or (pair, True) in self._recorded:
            return
        self._recorded.add((pair, is_consumer))
        program, server = map(str, pair)
        queues = sorted({queue for link in consumers for queue in link.session.queues})
        self.recorder.record(
            Connected(target=program, outcome=Outcome.OK, server=server, is_consumer=is_consumer, queues=tuple(queues))
        )
