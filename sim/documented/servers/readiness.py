"""Readiness probes: each server is probed by its own protocol, cheaply enough for many probes per second.

Each probe has two stages. First it opens a plain socket and waits for the server's greeting (MySQL's handshake packet,
a RESP or HTTP answer), because a published port accepts connections before anything listens behind it. After that it
acts as an application would: a login or a signed call.
"""

from __future__ import annotations

import socket
from collections.abc import Callable, Mapping
from importlib import import_module
from importlib.util import find_spec

from sim.documented.servers.kind import ExecReadiness, HttpReadiness, Kind
from sim.documented.servers.kinds import KINDS
from sim.errors import Refused, RigError, Unreachable
from sim.servers.answers import AccessAnswer
from sim.servers.endpoint import Endpoint, Exec, PortLookup, Probe
from sim.servers.listening import NO_GREETING, why_not_listening
from sim.topology.plan.model import ReadinessCheck, ServerSpec

_GREETING_TIMEOUT_S = 0.2
HTTP_TIMEOUT_S = 2.0
HTTP_HELLO = b"GET / HTTP/1.0\r\n\r\n"

ProbeFactory = Callable[[ServerSpec, PortLookup, Mapping[str, str]], Probe]
"""Makes a readiness probe from (server, its ports, the stack's secrets)."""


def ready_probe(
    server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str], execute: Exec | None = None
) -> Probe:
    """The readiness probe of one server. It can be called again after it returned ready.

    ``execute`` is needed for a kind whose probe runs in the container.
    """
    if server.program and server.program.readiness:
        return _own_probe(server.name, server.program.readiness, endpoint, execute)
    readiness = KINDS[server.kind].readiness
    if isinstance(readiness, HttpReadiness):
        return _http_probe(readiness, endpoint)
    if isinstance(readiness, ExecReadiness):
        return _exec_probe(server.name, readiness, execute)
    probe = protocol_probe_of(KINDS[server.kind])
    if probe is None:
        raise RigError(f"The kind {server.kind} has no readiness probe.", next_step="CONTRIBUTING.md, Adding a server")
    return probe(server, endpoint, secrets)


def protocol_probe_of(kind: Kind) -> ProbeFactory | None:
    """Returns the ``PROBE`` in the kind's ``readiness.py``, if it has one. That loads none of its other clients."""
    package = KINDS[kind.probed_like].package if kind.probed_like else kind.package
    if find_spec(f"{package}.readiness") is None:
        return None
    factory: ProbeFactory = import_module(f"{package}.readiness").PROBE
    return factory


def _own_probe(server: str, check: ReadinessCheck, endpoint: PortLookup, execute: Exec | None) -> Probe:
    """The check that the topology gives a program, judged as a kubelet would."""
    from sim.servers.web import http_get  # noqa: PLC0415 - slow to load, and data servers are probed without it

    def answers() -> str | None:
        try:
            status = http_get(endpoint(check.port), check.path, timeout_s=HTTP_TIMEOUT_S).status
        except Unreachable as unreachable:
            return reason_of(unreachable)
        return None if 200 <= status < 400 else f"{check.path} answered {status}"

    if check.command:
        return _exec_probe(server, ExecReadiness(check.command), execute)
    if check.path:
        return answers
    return lambda: why_not_listening(endpoint(check.port)) if check.port else None


def _http_probe(readiness: HttpReadiness, endpoint: PortLookup) -> Probe:
    from sim.servers.web import http_get  # noqa: PLC0415 - slow to load, and data servers are probed without it

    port, path = readiness

    def answers() -> str | None:
        answer = http_get(endpoint(port), path, timeout_s=HTTP_TIMEOUT_S)
        return None if 200 <= answer.status < 300 else f"{path} answered {answer.status}"

    return staged(lambda: greeting(endpoint(port), HTTP_HELLO, is_http), answers)


def _exec_probe(server: str, readiness: ExecReadiness, execute: Exec | None) -> Probe:
    def succeeds() -> str | None:
        if execute is None:
            return "no command can be run there"
        try:
            code, output = execute(server, readiness.command, {})
        except Unreachable as unreachable:
            return reason_of(unreachable)
        return None if code == 0 else output.strip()[-200:] or f"{readiness.command[0]} ended with {code}"

    return succeeds


def staged(greet: Callable[[], str | None], log_in: Callable[[], str | None]) -> Probe:
    """Wait for the greeting, then log in; start over with the greeting when the server stops answering."""
    greeted = False

    def probe() -> str | None:
        nonlocal greeted
        if not greeted:
            reason = greet()
            if reason is not None:
                return reason
            greeted = True
        try:
            return log_in()
        except Refused as refusal:
            return reason_of(refusal)
        except Unreachable as unreachable:
            greeted = False
            return reason_of(unreachable)

    return probe


def greeting(endpoint: Endpoint, hello: bytes, expected: Callable[[bytes], bool]) -> str | None:
    """Connect, send ``hello``, read once. Returns None when the answer is ``expected``, else a short reason."""
    try:
        with socket.create_connection((endpoint.host, endpoint.port), timeout=_GREETING_TIMEOUT_S) as line:
            if hello:
                line.sendall(hello)
            answer = line.recv(64)
    except TimeoutError:
        return NO_GREETING
    except OSError as error:
        return (error.strerror or str(error)).lower()
    if not answer:
        return "closed without a greeting"
    return None if expected(answer) else f"unexpected greeting {answer[:20]!r}"


def is_http(answer: bytes) -> bool:
    return answer.startswith(b"HTTP/1.")


def login_result(answer: AccessAnswer) -> str | None:
    return None if answer.accepted else f"login refused ({answer.code}) {answer.message}".strip()


def reason_of(error: Refused | Unreachable) -> str:
    return f"{error.what} {error.evidence}".strip()
