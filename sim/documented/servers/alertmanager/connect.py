"""The clients of one Alertmanager."""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass

from sim.documented.servers.alertmanager.client import AlertmanagerServer
from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.errors import Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.settings import Settings
from sim.servers.web import http_get, http_request
from sim.topology.plan.model import ServerSpec

_EXPIRED = "expired"


@dataclass(frozen=True, slots=True)
class AlertmanagerSettings:
    """Its silences, which suppress notifications of firing alerts."""

    endpoint: Callable[[], Endpoint]

    def read(self) -> Settings:
        """``silence <id>`` → its author; expired silences are left out."""
        silences = http_get(self.endpoint(), "/api/v2/silences").json()
        return {
            f"silence {silence['id']}": str(silence.get("createdBy", ""))
            for silence in silences
            if silence["status"]["state"] != _EXPIRED
        }

    def restore(self, fresh: Settings, names: Collection[str]) -> None:
        """Expire the silences that are new. One that has expired since cannot be restored."""
        for name in names:
            if name not in fresh:
                with suppress(Unreachable):  # the next comparison reports it if it still exists
                    http_request("DELETE", f"http://{self.endpoint()}/api/v2/silence/{name.partition(' ')[2]}")


def client(stack: Connector, server: ServerSpec) -> AlertmanagerServer:
    return AlertmanagerServer(server.name, stack.port(server, "http"))


def settings(stack: Connector, server: ServerSpec) -> AlertmanagerSettings:
    return AlertmanagerSettings(stack.port(server, "http"))


LIVE = Live(client=client, settings=settings)
