"""Traefik in memory: its routes, middlewares, health checks and access log, in front of the modelled gateway."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from urllib.parse import urlsplit

from sim.documented.servers.traefik.answers import (
    BREAKER,
    NO_ROUTE,
    OWN_ANSWERS,
    RATE_LIMIT,
    REDIRECT,
    UNHEALTHY,
    UNREACHED,
)
from sim.errors import Unreachable
from sim.servers.protocols.http_protocol import SILENCE, HttpReply
from sim.servers.protocols.ingress_protocol import Handshake, StoredCertificate
from sim.topology.model import Ingress
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.scrape import Scrape, process_page
from tests.memory.servers.traefik.fake_acme import FakeAcmeSite

AskGateway = Callable[[str, str, str, Mapping[str, str], bytes], HttpReply]
"""(gateway pod, method, path, headers, body) → its answer."""

NOT_AFTER = "traefik_tls_certs_not_after"
_NODE = "192.0.2.1"
_NETWORK_S = 0.001
_CHECKED_S = 5.0
_OPEN_S = 3.0
_ERRORS_THAT_OPEN = 3
_YEAR_S = 365 * 86400.0


@dataclass(slots=True)
class IngressBugs:
    """Each switch turns on one fault that a check must detect."""

    certificate_names: tuple[str, ...] = ()  # other names than the host's
    serves_any_host: bool = False
    no_redirect: bool = False
    trusts_forwarded_for: bool = False  # passes on the address that a client forges
    no_health_checks: bool = False
    no_circuit_breaker: bool = False
    breaker_stays_open: bool = False
    no_rate_limit: bool = False
    one_limit_for_all: bool = False
    loses_routes: bool = False  # a restart loses them
    loses_log_lines: bool = False


@dataclass(slots=True)
class FakeIngress:
    """Implements ``IngressServer``. ``pods``: host name → the gateway's server.

    ``sites`` are its further hosts, by name.
    """

    spec: ServerSpec
    ingress: Ingress
    processes: FakeProcesses
    ask: AskGateway
    pods: Mapping[str, str]
    bugs: IngressBugs = field(default_factory=IngressBugs)
    sites: dict[str, FakeAcmeSite] = field(default_factory=dict)
    name: str = field(init=False)
    host: str = field(init=False)
    _buckets: dict[str, tuple[float, float]] = field(default_factory=dict)
    _errors: int = 0
    _open_until_s: float = 0.0
    _turn: int = 0

    def __post_init__(self) -> None:
        self.name, self.host = self.spec.name, self.spec.facts["host"]

    def handshake(self, host: str = "", *, trusts_authority: bool = True) -> Handshake:
        self.processes.require(self.name)
        names = self.bugs.certificate_names or (self.host,)
        if host and host not in names and not self.bugs.serves_any_host:
            return Handshake("server", "unrecognized name")
        if not trusts_authority:
            return Handshake("client", "self-signed certificate in certificate chain")
        if not host and self.host not in names:
            return Handshake("client", "the certificate names another host")
        return Handshake(names=names, valid_for_s=_YEAR_S)

    def visitor(self, address: str = "", *, tls: bool = True) -> FakeVisitor:
        return FakeVisitor(self, address or _NODE, tls=tls)

    def site(self, host: str, authority: str) -> FakeAcmeSite:
        del authority  # there is one
        return self.sites[host]

    def acme_certificate(self) -> StoredCertificate:
        """None: the platform's own host has a certificate of the stack's authority."""
        return StoredCertificate()

    def presents_revoked(self) -> bool:
        return any(site.is_reported_revoked() for site in self.sites.values())

    def monitor_metrics(self) -> str:
        """The certificate monitor's page."""
        return "".join(site.monitor_metrics() for site in self.sites.values())

    def has_expired(self) -> bool:
        """Whether it presents an expired certificate."""
        return any(site.valid_for_s() <= 0 for site in self.sites.values())

    def certificate_metrics(self) -> str:
        """When each certificate expires, as Prometheus scrapes it."""
        valid_for_s = {self.host: _YEAR_S, **{host: site.valid_for_s() for host, site in self.sites.items()}}
        now_s = self.processes.clock.now_s()
        return "".join(f'{NOT_AFTER}{{sans="{host}"}} {now_s + left_s}\n' for host, left_s in valid_for_s.items())

    def backends(self) -> Mapping[str, bool]:
        self.processes.require(self.name)
        return {host: self._gets_requests(pod) for host, pod in self.pods.items()}

    def answer(self, request: FakeRequest) -> HttpReply:
        clock = self.processes.clock
        began_s = clock.now_s()
        try:
            self.processes.require(self.name)
        except Unreachable as error:
            return HttpReply(SILENCE, clock.now_s() - began_s, message=str(error))
        clock.sleep_s(_NETWORK_S)
        self._turn += 1
        reply = self._routed(request)
        if reply.answered and not (self.bugs.loses_log_lines and self._turn % 7 == 0):
            self._write_log(request, reply)
        return replace(reply, latency_s=clock.now_s() - began_s)

    def _routed(self, request: FakeRequest) -> HttpReply:
        forgotten = self.bugs.loses_routes and self.processes[self.name].starts > 1
        host = request.headers.get("Host", self.host)
        if forgotten or not self._has_route(host, request.path):
            return _own(NO_ROUTE)
        if not request.tls and self.ingress.https_redirect and not self.bugs.no_redirect:
            return replace(_own(REDIRECT), headers={"location": f"https://{host}{request.path}"})
        if not self._admits(request.address):
            return _own(RATE_LIMIT)
        if self.processes.clock.now_s() < self._open_until_s:
            return _own(BREAKER)
        healthy = [pod for pod in self.pods.values() if self._gets_requests(pod)]
        return self._forwarded(healthy[self._turn % len(healthy)], request) if healthy else _own(UNHEALTHY)

    def _forwarded(self, pod: str, request: FakeRequest) -> HttpReply:
        clock = self.processes.clock
        if self.processes[pod].state == "paused":
            clock.sleep_s(request.timeout_s)
            return HttpReply(SILENCE, request.timeout_s, message="timed out")
        if not self.processes.answers(pod):
            self._errors += 1
            if self._errors >= _ERRORS_THAT_OPEN and not self.bugs.no_circuit_breaker:
                self._open_until_s = clock.now_s() + (_YEAR_S if self.bugs.breaker_stays_open else _OPEN_S)
            return _own(UNREACHED)
        self._errors = 0
        headers = {**request.headers, "X-Forwarded-For": self._client(request)}
        return self.ask(pod, request.method, request.path, headers, request.body)

    def _client(self, request: FakeRequest) -> str:
        claimed = request.headers.get("X-Forwarded-For", "")
        return claimed if claimed and self.bugs.trusts_forwarded_for else request.address

    def _has_route(self, host: str, path: str) -> bool:
        if host != self.host and not self.bugs.serves_any_host:
            return False
        plain = urlsplit(path).path
        paths = self.ingress.paths
        return not paths or any(plain == known or (known != "/" and plain.startswith(known)) for known in paths)

    def _gets_requests(self, pod: str) -> bool:
        """A pod that stops answering is marked down by the next health check; one that recovers is used at once."""
        if self.bugs.no_health_checks or self.processes.answers(pod):
            return True
        return self.processes.clock.now_s() - self.processes[pod].down_since_s < _CHECKED_S

    def _admits(self, address: str) -> bool:
        limit = self.ingress.rate_limit
        if limit is None or self.bugs.no_rate_limit:
            return True
        who, now_s = "" if self.bugs.one_limit_for_all else address, self.processes.clock.now_s()
        tokens, at_s = self._buckets.get(who, (float(limit.burst), now_s))
        tokens = min(float(limit.burst), tokens + (now_s - at_s) * limit.requests_per_s)
        self._buckets[who] = (tokens - 1 if tokens >= 1 else tokens, now_s)
        return tokens >= 1

    def _write_log(self, request: FakeRequest, reply: HttpReply) -> None:
        line = {
            "ClientHost": self._client(request),
            "DownstreamStatus": reply.status,
            "RequestPath": request.path,
            "request_Traceparent": request.headers.get("traceparent", ""),
        }
        self.processes.write(self.name, json.dumps(line))


@dataclass(frozen=True, slots=True)
class FakeRequest:
    address: str
    tls: bool
    method: str
    path: str
    headers: Mapping[str, str]
    timeout_s: float
    body: bytes = b""


@dataclass(frozen=True, slots=True)
class FakeVisitor:
    ingress: FakeIngress
    address: str
    tls: bool

    def request(
        self, method: str, path: str, *, headers: Mapping[str, str] | None = None, timeout_s: float = 10.0
    ) -> HttpReply:
        return self.ingress.answer(FakeRequest(self.address, self.tls, method, path, headers or {}, timeout_s))

    def send(self, path: str, *, timeout_s: float = 10.0) -> Callable[[], HttpReply]:
        reply = self.request("GET", path, timeout_s=timeout_s)
        return lambda: reply

    def close(self) -> None:
        """No connection is open."""


def _own(who: str) -> HttpReply:
    status, body = OWN_ANSWERS[who]
    return HttpReply(status, 0.0, body=body)


def page(scrape: Scrape) -> str:
    return process_page(scrape) + scrape.ingresses[scrape.server].certificate_metrics()


MODEL = Model(metrics=page)
