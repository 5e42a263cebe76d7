"""Which pod of a replicated server is its primary. The servers are asked, so the answer holds after a failover too."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.clock import Clock
from sim.errors import SimError
from sim.manifests.discover.model import Server
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import expecting_known_answers
from sim.servers.endpoint import Endpoint
from sim.support.object_id import ObjectId
from sim.verify.cluster.view import ServiceBackend, WorkloadView

Connect = Callable[[str, int], Endpoint]
"""From a pod's address and port."""


@dataclass(slots=True)
class _Group:
    """A replicated server. ``members``: the workloads whose pods can become its primary."""

    members: list[Server]
    primary: str = ""


@dataclass(slots=True)
class Replication:
    """The roles of the servers' pods.

    Safe to share between threads. A server's roles are read when it is first used, before any fault.

    ``queue_types``: for a broker, the type that sim's queues get in order to be like the user's.
    """

    view: WorkloadView
    connect: Connect
    clock: Clock
    queue_types: dict[ObjectId, str] = field(default_factory=dict)
    _first_roles: dict[ObjectId, Mapping[str, bool | None]] = field(default_factory=dict)
    _groups: dict[ObjectId, _Group] = field(default_factory=dict)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def ready(self, server: Server) -> list[ServiceBackend]:
        pods = self.view.ready_pods(server.workload)
        return [ServiceBackend(pod["metadata"]["name"], pod["status"]["podIP"], server.port) for pod in pods]

    def login(self, server: Server, backend: ServiceBackend) -> Login:
        """To that pod. A sharded server goes on from there to the other pods of its workload."""
        return Login(
            backend.pod,
            lambda: self.connect(backend.address, backend.port),
            server.credentials,
            self.clock,
            peers=lambda _hosts: [self.connect(peer.address, peer.port) for peer in self.ready(server)],
            workload=server.workload.name,
        )

    def has_only_replicas(self, server: Server) -> bool:
        """Whether all its pods were replicas at first, as in a chart's workload of read replicas."""
        return set(self._roles_at_first(server).values()) == {True}

    def add_replicas(self, server: Server, replicas: Sequence[Server]) -> None:
        """Notes other workloads that were seen to replicate it."""
        if replicas:
            self._groups[server.workload.id] = _Group([server, *replicas])

    def primary(self, server: Server) -> list[ServiceBackend] | None:
        """The primary's pod, or no pod while there is no primary. None for a server without replicas."""
        if (group := self._group_of(server)) is None:
            return None
        # An old primary may come back as one for a moment. Clients stay with the new one, and so does sim.
        for member, backend in sorted(self.pods(server), key=lambda pair: pair[1].pod != group.primary):
            if self._is_replica(member, backend) is False:
                group.primary = backend.pod
                return [backend]
        return []

    def members(self, server: Server) -> list[Server]:
        """Itself, and the workloads that were seen to replicate it."""
        group = self._groups.get(server.workload.id)
        return group.members if group else [server]

    def pods(self, server: Server) -> list[tuple[Server, ServiceBackend]]:
        """The ready pods of its members."""
        return [(member, backend) for member in self.members(server) for backend in self.ready(member)]

    def roles(self, server: Server) -> Mapping[str, bool | None]:
        """Whether each ready pod is a replica now; None without an answer. Empty for a server without replicas."""
        if not self._group_of(server):
            return {}
        return {backend.pod: self._is_replica(member, backend) for member, backend in self.pods(server)}

    def _group_of(self, server: Server) -> _Group | None:
        if server.workload.replicas > 1 and set(self._roles_at_first(server).values()) >= {True, False}:
            self._groups.setdefault(server.workload.id, _Group([server]))
        return self._groups.get(server.workload.id)

    def _roles_at_first(self, server: Server) -> Mapping[str, bool | None]:
        with self._lock:
            if server.workload.id not in self._first_roles:
                roles = {backend.pod: self._is_replica(server, backend) for backend in self.ready(server)}
                self._first_roles[server.workload.id] = roles
            return self._first_roles[server.workload.id]

    def _is_replica(self, server: Server, backend: ServiceBackend) -> bool | None:
        """Asks the pod whether it is a replica. None without an answer."""
        ledger = server.store.ledger
        if ledger is None or ledger.access.is_replica is None:
            return None
        try:
            with expecting_known_answers(backend.pod):
                return ledger.access.is_replica(self.login(server, backend))
        except SimError:
            return None
