"""Performs the action of a probe or a hook: an HTTP request, a TCP connection, a command or a pause."""

from __future__ import annotations

import http.client
import socket
import ssl
import threading
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import cache
from http import HTTPStatus
from urllib.parse import quote

from sim.backends.kubernetes.node.commands import Result
from sim.backends.kubernetes.node.pod_spec import port_number
from sim.backends.kubernetes.resources import Object

_READ_BYTES = 10_240
_URL_CHARACTERS = "/?&=%:@+,;"


@dataclass(frozen=True, slots=True)
class Target:
    """A running container. ``ended`` is set when it no longer runs."""

    container: Object
    address: str
    ended: threading.Event


def perform(
    action: Object, target: Target, run: Callable[[Sequence[str], float], Result], timeout_s: float
) -> str | None:
    """None on success, else what went wrong. Raises RigError when the engine fails, which is not the pod's fault."""
    try:
        if "exec" in action:
            code, output = run(action["exec"]["command"], timeout_s)
            return None if code == 0 else output or f"exit code {code}"
        if "sleep" in action:
            target.ended.wait(min(action["sleep"]["seconds"], timeout_s))
            return None
        return _over_network(action, target, timeout_s)
    except TimeoutError:
        return f"timed out after {timeout_s:g} s"
    except (OSError, ValueError, http.client.HTTPException) as error:
        return str(error) or type(error).__name__


def _over_network(action: Object, target: Target, timeout_s: float) -> str | None:
    # A gRPC probe only connects. An action's `host` is ignored: the node sends nothing but to the pod's own address.
    request = action.get("httpGet") or action.get("tcpSocket") or action["grpc"]
    port = port_number(target.container, request["port"])
    if port is None:
        return f'the container has no port "{request["port"]}"'
    if "httpGet" not in action:
        socket.create_connection((target.address, port), timeout_s).close()
        return None
    connection = (
        http.client.HTTPSConnection(target.address, port, timeout=timeout_s, context=_without_verification())
        if request.get("scheme") == "HTTPS"
        else http.client.HTTPConnection(target.address, port, timeout=timeout_s)
    )
    headers = {"User-Agent": "kube-probe/sim", "Accept": "*/*", "Connection": "close"}
    headers |= {header["name"].title(): header["value"] for header in request.get("httpHeaders", ())}
    with closing(connection):
        path = quote(request.get("path", "").removeprefix("/"), safe=_URL_CHARACTERS)
        connection.request("GET", f"/{path}", headers=headers)
        with connection.getresponse() as answer:
            answer.read(_READ_BYTES)
    if HTTPStatus.OK <= answer.status < HTTPStatus.BAD_REQUEST:
        return None
    return f"HTTP probe failed with statuscode: {answer.status}"


@cache
def _without_verification() -> ssl.SSLContext:
    """As a kubelet: no pod has a certificate for its address."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context
