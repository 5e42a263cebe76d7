"""A static web server in memory."""

from __future__ import annotations

from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses


class FakeStaticWeb:
    def __init__(self, server: ServerSpec, processes: FakeProcesses) -> None:
        self._server = server
        self._processes = processes

    def get(self, path: str) -> str:
        self._processes.require(self._server.name)
        return next(file.content for file in self._server.files if file.path.endswith(path))


MODEL = Model(client=FakeStaticWeb)
