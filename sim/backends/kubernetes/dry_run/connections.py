"""Sends thousands of small requests to the API server. Through requests, they cost more CPU than all of the audit."""

from __future__ import annotations

import json
import ssl
from collections.abc import Mapping
from contextlib import suppress
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from queue import Empty, SimpleQueue
from urllib.parse import urlencode

from sim.backends.kubernetes.api import ApiAccess
from sim.backends.kubernetes.resources import Object
from sim.errors import Refused, Unreachable
from sim.topology.plan.model import LOOPBACK

_TIMEOUT_S = 120.0


class Connections:
    """Safe to share between threads. Raises Unreachable and Refused as ``KubernetesApi`` does."""

    def __init__(self, access: ApiAccess) -> None:
        self._access = access
        self._tls = ssl.create_default_context(cafile=access.authority)
        self._tls.load_cert_chain(access.certificate, access.key)
        self._idle: SimpleQueue[HTTPSConnection] = SimpleQueue()

    def send(self, method: str, path: str, body: Object, parameters: Mapping[str, str], content_type: str) -> str:
        """Returns the server's Warning headers."""
        try:
            connection = self._idle.get_nowait()
        except Empty:
            connection = HTTPSConnection(LOOPBACK, self._access.port, timeout=_TIMEOUT_S, context=self._tls)
        try:
            data = json.dumps(body, ensure_ascii=False).encode()
            connection.request(method, f"{path}?{urlencode(parameters)}", data, {"Content-Type": content_type})
            answer = connection.getresponse()
            content = answer.read()
        except (OSError, HTTPException) as error:
            connection.close()
            what = f"The API server at {self._access.url} did not answer."
            raise Unreachable(what, evidence=str(error)[:300], next_step="sim doctor") from error
        self._idle.put(connection)
        if answer.status >= HTTPStatus.MULTIPLE_CHOICES:
            message = content[:500].decode(errors="replace")
            with suppress(ValueError, KeyError, TypeError):
                message = str(json.loads(content)["message"])
            raise Refused(f"The API server refused {method} {path}.", str(answer.status), evidence=message)
        return answer.getheader("Warning") or ""

    def close(self) -> None:
        """The next request opens a new connection."""
        while not self._idle.empty():
            self._idle.get().close()
