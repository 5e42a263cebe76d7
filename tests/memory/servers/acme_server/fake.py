"""The ACME server in memory. Its certificates are modelled in :mod:`tests.memory.servers.traefik.fake_acme`."""

from __future__ import annotations

from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses


class FakeAcmeServer:
    """A modelled certificate is its serial number; ``revoked`` holds those."""

    def __init__(self, spec: ServerSpec, processes: FakeProcesses) -> None:
        self.name = spec.name
        self.revoked: set[str] = set()
        self._processes = processes

    def root(self) -> str:
        self._processes.require(self.name)
        return f"the root certificate of {self.name}"

    def status(self, serial: str) -> str:
        self._processes.require(self.name)
        return "Revoked" if serial in self.revoked else "Valid"

    def revoke(self, certificate: str, key: str) -> None:
        del key  # the model has none
        self._processes.require(self.name)
        self.revoked.add(certificate)


MODEL = Model(client=FakeAcmeServer)
