"""Single HTTP requests from the relay's pod, with their whole answers. None is ever sent twice."""

from __future__ import annotations

import base64
import json
import socket
from contextlib import suppress
from dataclasses import asdict

from sim.cluster.probing.relay import Relay
from sim.errors import RigError, SimError
from sim.support.http_messages import HttpRequest, HttpResponse

_RELAY_MARGIN_S = 15.0


class HttpSender:
    """Has its own connection to the relay, and is used by one thread at a time."""

    def __init__(self, relay: Relay) -> None:
        self._relay = relay
        self._line: socket.socket | None = None

    def send(self, request: HttpRequest) -> HttpResponse:
        """Sends the request once. Raises RigError when the relay fails. The request may then have been sent."""
        encoded = asdict(request) | {"body": base64.b64encode(request.body).decode()}
        with suppress(OSError, ValueError):
            line = self._open_line()
            line.settimeout(request.timeout_s + _RELAY_MARGIN_S)
            line.sendall(json.dumps(encoded).encode() + b"\n")
            with line.makefile("rb") as answers:
                answer = json.loads(answers.readline())
            return HttpResponse(**answer | {"body": base64.b64decode(answer["body"])})
        self.close()
        with suppress(SimError):
            self._relay.find_pod()
        raise RigError("sim's relay has stopped sending requests.", next_step="run it again")

    def _open_line(self) -> socket.socket:
        if self._line is None:
            self._line = self._relay.line()
            self._line.sendall(b"send\n")
        return self._line

    def close(self) -> None:
        if self._line is not None:
            self._line.close()
            self._line = None
