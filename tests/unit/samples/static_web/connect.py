"""A static web server on a running stack."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.servers.web import http_get
from sim.topology.plan.model import ServerSpec


class StaticWeb:
    def __init__(self, stack: Connector, server: ServerSpec) -> None:
        self._endpoint = stack.port(server, "http")

    def get(self, path: str) -> str:
        return http_get(self._endpoint(), path).body.decode()


LIVE = Live(client=StaticWeb)
