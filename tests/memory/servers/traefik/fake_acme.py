"""The host of the modelled Traefik whose certificate comes by ACME, and is renewed while the ACME server answers."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from sim.documented.servers.acme_server.plan import VALID_S
from sim.documented.servers.certificate_monitor.exporter import LOOKUP_SUCCESS, WINDOW_END
from sim.documented.servers.traefik.acme import ACME_SERVER
from sim.servers.protocols.http_protocol import SILENCE, HttpReply
from sim.servers.protocols.ingress_protocol import Handshake, IngressServer, StoredCertificate, Visitor
from sim.topology.plan.model import Plan
from tests.memory.servers.acme_server.fake import FakeAcmeServer
from tests.memory.servers.processes import FakeProcesses

_CHECKED_S = 60.0
_REQUEST_TIMEOUT_S = 30.0
_INTERRUPTED_S = 2.0
_WINDOW_S = 3600.0


@dataclass(slots=True)
class AcmeBugs:
    """Each switch turns on one fault that a check must detect."""

    names: tuple[str, ...] = ()  # other names than the host's
    never_renews: bool = False
    gives_up: bool = False  # after one failed renewal
    interrupts: bool = False  # refuses connections for a moment after a renewal
    ignores_revocation: bool = False  # the monitor keeps reporting the original renewal window


@dataclass(slots=True)
class FakeAcmeSite:
    """Implements :class:`sim.servers.protocols.ingress_protocol.IngressServer` for ``host`` of that ``ingress``.

    Traefik checks once a minute whether a renewal is due, which for such a short certificate it always is.
    """

    name: str
    host: str
    ingress: IngressServer
    processes: FakeProcesses
    authority: FakeAcmeServer
    bugs: AcmeBugs = field(default_factory=AcmeBugs)
    _issued: int = 0
    _issued_s: float = 0.0
    _checked_s: float = 0.0
    _failed: bool = False

    def valid_for_s(self) -> float:
        """Of the certificate that it has now; negative without one."""
        now_s = self.processes.clock.now_s()
        if not self._issued or now_s - self._checked_s >= _CHECKED_S:
            self._checked_s = now_s
            self._renew(now_s)
        elif self._failed and now_s - self._checked_s < _REQUEST_TIMEOUT_S:  # the request is still pending
            self._renew(now_s)
        return self._issued_s + VALID_S - now_s if self._issued else -1.0

    def _renew(self, now_s: float) -> None:
        if (self._issued and self.bugs.never_renews) or (self._failed and self.bugs.gives_up):
            return
        self._failed = not self.processes.answers(self.authority.name)
        if not self._failed:
            self._issued, self._issued_s = self._issued + 1, now_s

    def accepts(self) -> bool:
        """Whether a new connection succeeds."""
        valid_for_s = self.valid_for_s()
        interrupted = self.bugs.interrupts and self._issued > 1 and valid_for_s > VALID_S - _INTERRUPTED_S
        return valid_for_s > 0 and not interrupted

    def handshake(self, host: str = "", *, trusts_authority: bool = True) -> Handshake:
        self.processes.require(self.name)
        valid_for_s, names = self.valid_for_s(), self.bugs.names or (self.host,)
        if not self._issued or (host or self.host) not in names:
            return Handshake("server", "unrecognized name")
        if not trusts_authority:
            return Handshake("client", "self-signed certificate in certificate chain")
        if valid_for_s <= 0:
            return Handshake("client", "certificate has expired")
        return Handshake(names=names, valid_for_s=valid_for_s, serial=self._serial())

    def _serial(self) -> str:
        return f"{self._issued:016X}"

    def acme_certificate(self) -> StoredCertificate:
        return StoredCertificate(self._serial(), self._serial()) if self._issued else StoredCertificate()

    def is_reported_revoked(self) -> bool:
        """Whether the certificate monitor reports the current certificate as revoked."""
        self.valid_for_s()  # renews if that is due
        return self._serial() in self.authority.revoked and not self.bugs.ignores_revocation

    def monitor_metrics(self) -> str:
        end_s = self.processes.clock.now_s() + (-_WINDOW_S if self.is_reported_revoked() else _WINDOW_S)
        gauges = {LOOKUP_SUCCESS: float(self.processes.answers(self.authority.name)), WINDOW_END: end_s}
        return "".join(f'{name}{{host="{self.host}"}} {value}\n' for name, value in gauges.items())

    def visitor(self, address: str = "", *, tls: bool = True) -> Visitor:
        return _AcmeVisitor(self, self.ingress.visitor(address, tls=tls))

    def site(self, host: str, authority: str) -> IngressServer:
        return self.ingress.site(host, authority)

    def backends(self) -> Mapping[str, bool]:
        return self.ingress.backends()


def acme_sites(
    plan: Plan, ingress: IngressServer, processes: FakeProcesses, client: Callable[[str], Any]
) -> dict[str, FakeAcmeSite]:
    """Host → its model; none in a stack without an ACME server. ``client``: server name → its model."""
    hosts = {server.facts["certified_host"]: client(server.name) for server in plan.of_kind(ACME_SERVER)}
    return {host: FakeAcmeSite(ingress.name, host, ingress, processes, server) for host, server in hosts.items()}


@dataclass(slots=True)
class _AcmeVisitor:
    """Its connection is opened by the first request, and stays open even if the certificate expires."""

    site: FakeAcmeSite
    visitor: Visitor
    _connected: bool = False

    def request(
        self, method: str, path: str, *, headers: Mapping[str, str] | None = None, timeout_s: float = 10.0
    ) -> HttpReply:
        self._connected = self._connected or self.site.accepts()
        if not self._connected:
            return HttpReply(SILENCE, 0.0, message="certificate verify failed")
        return self.visitor.request(method, path, headers=headers, timeout_s=timeout_s)

    def send(self, path: str, *, timeout_s: float = 10.0) -> Callable[[], HttpReply]:
        reply = self.request("GET", path, timeout_s=timeout_s)
        return lambda: reply

    def close(self) -> None:
        self._connected = False
