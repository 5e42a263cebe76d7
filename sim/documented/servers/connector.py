"""What the clients of one stack need to connect: its plan, addresses and secrets, and commands in its containers."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial

from sim.clock import Clock
from sim.servers.discovered.container import Value
from sim.servers.discovered.login import Credentials, Login
from sim.servers.endpoint import Endpoint, EndpointLookup, Exec, ExecStream, LocalSocket
from sim.topology.plan.model import Plan, ServerSpec


@dataclass(frozen=True, slots=True)
class Connector:
    """Passed to the functions in each kind's ``connect.py``, which create clients and open no connection."""

    plan: Plan
    endpoint: EndpointLookup
    secrets: Mapping[str, str]
    execute: Exec
    stream: ExecStream
    clock: Clock
    local_socket: LocalSocket

    def port(self, server: ServerSpec, port: str) -> Callable[[], Endpoint]:
        """Looks the address up for each connection."""
        return partial(self.endpoint, server.name, port)

    def secret(self, server: ServerSpec, fact: str) -> str:
        """The value of the secret that one of the server's facts names."""
        return self.secrets[server.facts[fact]]

    def login(
        self, server: ServerSpec, port: str, user: str | None, password: str, database: str | None = None
    ) -> Login:
        """An account at one of the server's ports, in the form that a server of any manifests has."""
        account = Credentials(
            user=Value(user) if user else None, password=Value(password), database=Value(database) if database else None
        )
        return Login(server.name, self.port(server, port), account, self.clock)

    def published(self, host: str, port: int) -> Endpoint | None:
        """The local address of a host and port of the pod network; None when no server has that name."""
        for server in self.plan.pods:
            if host in {server.name, server.address, *server.aliases}:
                named = next((p.name for p in server.ports if p.number == port), None)
                return self.endpoint(server.name, named) if named else None
        return None
