"""Logs in to the servers of the user's manifests, and records what they hold."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, partial

from sim.backends.kubernetes import streams
from sim.backends.kubernetes.platform.view import with_variables
from sim.clock import SystemClock
from sim.errors import RigError, SimError, Unreachable
from sim.manifest_stack.control import WorkloadControl
from sim.manifest_stack.workloads import Workloads
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.model import Server
from sim.servers.data_parts import Part, RecordedContents
from sim.servers.discovered.developing import OwnServer, developing_of
from sim.servers.discovered.login import Login
from sim.support.waiting import poll

_RECORDING_TIMEOUT_S = 15.0


@dataclass(frozen=True, slots=True)
class ServerData:
    workloads: Workloads
    control: WorkloadControl

    def primary(self, server: Server) -> str:
        """Returns the pod that takes its writes, by its name in the plan."""
        pods = self.workloads.pod_names(server.workload)
        for pod in pods if len(pods) > 1 else ():
            with suppress(SimError):
                if not self._is_replica(server, pod):
                    return pod
        return pods[0]

    def parts(self, fresh: RecordedContents) -> list[Part]:
        """Returns one for each server whose contents were recorded."""
        recorded = fresh.own_servers
        return [self._part(name, server, recorded[name]) for name, server in self._servers() if name in recorded]

    def record(self, fresh: RecordedContents) -> None:
        """Adds the servers that it lacks. Its ``other`` then has ``left_out``: what no reset restores, and why."""
        new = {name: server for name, server in self._servers() if name not in fresh.own_servers}
        with ThreadPoolExecutor() as pool:
            left_out = list(filter(None, pool.map(lambda name: self._record(name, new[name], fresh), new)))
        for name, workload in self.workloads.by_name.items():
            paths = [mount.path for mount in main_container(workload).mounts if mount.claim]
            if paths and not self.workloads.main_server(workload) and not workload.runs_to_completion:
                left_out.append(f"{name}: its files in {', '.join(paths)}")
        fresh.other["left_out"] = left_out

    def _record(self, name: str, server: Server, fresh: RecordedContents) -> str:
        """Returns why that was not possible."""
        try:
            part = self._part(name, server, RecordedContents({}, None, None))
            if self._is_replica(server, part.server.name):
                return ""
            poll(
                part.record, SystemClock(), deadline_s=_RECORDING_TIMEOUT_S, satisfied=lambda _: True, retry=Unreachable
            )
        except SimError as error:
            return f"{name}: {error.what}"
        fresh.own_servers[name] = part.fresh
        return ""

    def _servers(self) -> Iterator[tuple[str, Server]]:
        for name, workload in self.workloads.by_name.items():
            if self.workloads.pod_names(workload)[0] in self.control.lasting:
                main = self.workloads.main_server(workload)
                for server in self.workloads.servers_in(workload):
                    yield name if server is main else f"{name}:{server.container.name}", server

    def _part(self, name: str, server: Server, fresh: RecordedContents) -> Part:
        developing, pod = developing_of(server.store), self.primary(server)
        if developing is None or server.store.ledger is None:
            raise RigError(f"sim has no client for {server.store.title}.")

        def execute(_server: str, argv: Sequence[str], variables: Mapping[str, str] | None = None) -> tuple[int, str]:
            command = with_variables(argv, variables or {}, then_input=False)
            return streams.execute(self.control.api, self.control.pods.of(pod), server.container.name, *command)

        client = OwnServer(self._login(server, pod), server.port, server.store.ledger.access, execute)
        return developing.data(name, self.control.spec(pod), client, fresh, set_up=lambda: None)

    def _is_replica(self, server: Server, pod: str) -> bool:
        ask = server.store.ledger.access.is_replica if server.store.ledger else None
        return bool(ask and ask(self._login(server, pod)))

    def _login(self, server: Server, pod: str) -> Login:
        route = cache(partial(self.control.endpoint_at, pod, server.port))
        return Login(pod, route, server.credentials, SystemClock(), queue_type="classic")
