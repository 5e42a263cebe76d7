"""Logs in to the servers of the user's manifests, and records what they hold."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path
from urllib.parse import quote

from sim.clock import SystemClock
from sim.cluster import streams
from sim.cluster.pods.view import with_variables
from sim.develop.control import WorkloadControl
from sim.develop.workloads import Workloads
from sim.errors import Refused, RigError, SimError, Unreachable
from sim.manifests.discover.clusters import clients_of
from sim.manifests.discover.model import Server
from sim.servers.data_parts import RecordedContents
from sim.servers.discovered.developing import OwnData, OwnServer, RowFiles, data_of
from sim.servers.discovered.login import Login
from sim.servers.endpoint import Endpoint
from sim.support.waiting import poll

ROWS = "rows"
"""The key in a record's ``other``."""
_RECORDING_TIMEOUT_S = 15.0


@dataclass(frozen=True, slots=True)
class ServerData:
    """``folder`` has one for the rows of each record. ``own_ports``: what to dial for a port behind a fence."""

    workloads: Workloads
    control: WorkloadControl
    folder: Path
    own_ports: Mapping[int, int] = field(default_factory=dict)

    def primary(self, server: Server) -> str:
        """Returns the pod that takes its writes, by its name in the plan."""
        pods = self.workloads.pod_names(server.workload)
        for pod in pods if len(pods) > 1 else ():
            with suppress(SimError):
                if not self._is_replica(server, pod):
                    return pod
        return pods[0]

    def parts(self, fresh: RecordedContents) -> list[OwnData]:
        """Returns one for each server whose contents were recorded."""
        recorded = fresh.own_servers
        return [self.part(name, server, fresh) for name, server in self.servers() if name in recorded]

    def record(
        self, fresh: RecordedContents, how: Callable[[OwnData], None], servers: Mapping[str, Server]
    ) -> dict[str, SimError]:
        """Adds those servers to ``fresh``, whose ``other`` names the folder for their rows. Returns who has failed."""

        def record_one(name: str) -> SimError | None:
            def attempt() -> None:
                fresh.own_servers[name] = RecordedContents({}, None, None)
                part = self.part(name, servers[name], fresh)
                part.client.rows.folder.mkdir(parents=True, exist_ok=True)
                how(part)

            try:
                if not self._is_replica(servers[name], self.primary(servers[name])):
                    poll(
                        attempt,
                        SystemClock(),
                        deadline_s=_RECORDING_TIMEOUT_S,
                        satisfied=lambda _: True,
                        retry=Unreachable,
                    )
            except SimError as error:
                fresh.own_servers.pop(name, None)
                return error
            return None

        with ThreadPoolExecutor() as pool:
            errors = dict(zip(servers, pool.map(record_one, servers), strict=True))
        return {name: error for name, error in errors.items() if error}

    def servers(self) -> Iterator[tuple[str, Server]]:
        """Yields those that have started, and whose data sim can record."""
        for name, workload in self.workloads.by_name.items():
            if self.workloads.pod_names(workload)[0] in self.control.lasting:
                main = self.workloads.main_server(workload)
                for server in (server for server in self.workloads.servers_in(workload) if data_of(server.store)):
                    yield name if server is main else f"{name}:{server.container.name}", server

    def part(self, name: str, server: Server, fresh: RecordedContents) -> OwnData:
        data, pod = data_of(server.store), self.primary(server)
        if data is None:
            raise RigError(f"sim has no client for {server.store.title}.")

        def execute(_server: str, argv: Sequence[str], variables: Mapping[str, str] | None = None) -> tuple[int, str]:
            command = with_variables(argv, variables or {}, then_input=False)
            return streams.execute(self.control.api, self.control.pods.of(pod), server.container.name, *command)

        rows = RowFiles(self.folder / fresh.other[ROWS] / quote(name, safe=""))
        client = OwnServer(self._login(server, pod), execute, rows)
        return data(name, self.control.spec(pod), client, fresh.own_servers[name], set_up=lambda: None)

    def login_across_failover(self, server: Server) -> Login:
        """Each new connection goes to a pod that is ready and takes writes at that moment."""
        pods = self.workloads.pod_names(server.workload)

        def ready_pods() -> list[str]:
            return [pod for pod in pods if self.control.ready(pod)]

        def route() -> Endpoint:
            if len(pods) == 1:
                return self.control.endpoint_at(pods[0], server.port)
            for pod in ready_pods():
                with suppress(Refused):  # a sharded server has no single primary
                    if self._is_replica(server, pod):
                        continue
                return self.control.endpoint_at(pod, server.port)
            raise Unreachable(f"{server.workload.name} has no ready pod that accepts writes.")

        def peers(_addresses: Collection[str]) -> list[Endpoint]:
            return [self.control.endpoint_at(pod, server.port) for pod in ready_pods()]

        name, clients = server.workload.name, clients_of(server, self.workloads.inventory)
        return Login(name, route, server.credentials, SystemClock(), peers=peers, clients=clients, workload=name)

    def _is_replica(self, server: Server, pod: str) -> bool:
        ask = server.store.ledger.access.is_replica if server.store.ledger else None
        return bool(ask and ask(self._login(server, pod)))

    def _login(self, server: Server, pod: str) -> Login:
        route = cache(partial(self.control.endpoint_at, pod, self.own_ports.get(server.port, server.port)))
        return Login(pod, route, server.credentials, SystemClock(), queue_type="classic")
