"""Redis' readiness: an answer to PING, then one with the operator's password.

Both use a plain socket, because importing the driver takes longer than all the rest of ``sim status``' probing.
"""

from __future__ import annotations

import socket
from collections.abc import Mapping

from sim.documented.servers.readiness import greeting, login_result, staged
from sim.errors import Unreachable
from sim.servers.answers import YES, AccessAnswer
from sim.servers.endpoint import Endpoint, PortLookup, Probe
from sim.topology.plan.model import ServerSpec

_HELLO = b"PING\r\n"
_CONNECT_TIMEOUT_S = 2.0
_READ_TIMEOUT_S = 5.0
_LONGEST_REPLY = 4096


def login_probe(server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str]) -> Probe:
    password = secrets[server.facts["password_secret"]]
    return staged(
        lambda: greeting(endpoint("redis"), _HELLO, is_loaded),
        lambda: login_result(log_in(server.name, endpoint("redis"), password)),
    )


def log_in(name: str, endpoint: Endpoint, password: str) -> AccessAnswer:
    """Sends AUTH, then PING. Raises Unreachable when the server does not answer, or still loads its data."""
    secret = password.encode()
    auth = b"*2\r\n$4\r\nAUTH\r\n$%d\r\n%b\r\n" % (len(secret), secret)
    no_answer = f"{name} gave no answer over RESP."
    try:
        with (
            socket.create_connection((endpoint.host, endpoint.port), timeout=_CONNECT_TIMEOUT_S) as connection,
            connection.makefile("rb") as replies,
        ):
            connection.settimeout(_READ_TIMEOUT_S)
            for command in (auth, _HELLO) if password else (_HELLO,):
                connection.sendall(command)
                reply = replies.readline(_LONGEST_REPLY).decode(errors="replace").strip()
                if not reply.startswith("+"):
                    break
    except OSError as error:
        raise Unreachable(no_answer, evidence=str(error)) from error
    if reply.startswith("+"):
        return YES
    if not reply.startswith("-"):
        raise Unreachable(no_answer, evidence=reply[:100] or "Connection closed by server.")
    code, _, message = reply[1:].partition(" ")
    if code == "LOADING":
        raise Unreachable(f"{name} is still loading its data.", evidence=message)
    return AccessAnswer(accepted=False, code=code, message=message)


def is_loaded(answer: bytes) -> bool:
    """``+PONG``, or an error other than ``-LOADING``: ``-NOAUTH`` also shows that the server answers."""
    return answer[:1] in b"+-" and not answer.startswith(b"-LOADING")


PROBE = login_probe
