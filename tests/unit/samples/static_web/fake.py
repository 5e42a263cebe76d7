"""A static web server in memory."""

from __future__ import annotations

from sim.servers.fake.model import Model
from sim.servers.fake.processes import FakeProcesses
from sim.topology.plan.model import ServerSpec


class FakeStaticWeb:
    def __init__(self, server: ServerSpec, processes: FakeProcesses) -> None:
        self._server = server
        self._processes = processes

    def get(self, path: str) -> str:
        self._processes.require(self._server.name)
        return next(file.content for file in self._server.files if file.path.endswith(path))


MODEL = Model(client=FakeStaticWeb)
