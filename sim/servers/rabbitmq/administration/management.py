"""RabbitMQ's management HTTP API: the reads and the few writes that operators need."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any
from urllib.parse import quote

from sim.errors import Refused, Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.web import HttpAnswer, http_get, http_request

_TIMEOUT_S = 3.0
_POST_TIMEOUT_S = 10.0


class Management:
    """``endpoint`` maps a node's server name to its management address."""

    def __init__(self, nodes: tuple[str, ...], endpoint: Callable[[str], Endpoint], user: str, password: str) -> None:
        self._nodes = nodes
        self._endpoint = endpoint
        self._auth = (user, password)

    def ask(self, node: str, *path: str) -> Any:
        """``GET /api/<path>`` of one node as JSON; each part is URL-quoted. Raises Unreachable or Refused."""
        return self._get(node, path).json()

    def look(self, node: str, *path: str) -> HttpAnswer:
        """As :meth:`ask`, but returns the answer whatever its status."""
        return self._get(node, path)

    def post(self, path: Sequence[str], body: Mapping[str, Any]) -> None:
        """``POST /api/<path>`` to the first node that answers. Raises Refused with its answer."""
        self._write("POST", path, dict(body))

    def remove(self, path: Sequence[str]) -> None:
        """``DELETE /api/<path>`` on the first node that answers."""
        self._write("DELETE", path, None)

    def _write(self, method: str, path: Sequence[str], body: Any) -> None:
        unreachable = Unreachable("This stack has no broker node.")
        where = "/".join(quote(part, safe="") for part in path)
        for node in self._nodes:
            url = f"http://{self._endpoint(node)}/api/{where}"
            try:
                answer = http_request(method, url, auth=self._auth, json_body=body, timeout_s=_POST_TIMEOUT_S)
            except Unreachable as error:
                unreachable = error
                continue
            if not 200 <= answer.status < 300:
                raise Refused(f"{url} answered {answer.status}.", str(answer.status), evidence=answer.text[:300])
            return
        raise unreachable

    def ask_any(self, *path: str) -> Any:
        return self._get_any(path).json()

    def find(self, *path: str) -> Any | None:
        """As :meth:`ask_any`, or None for a 404."""
        answer = self._get_any(path)
        return None if answer.status == 404 else answer.json()

    def _get_any(self, path: tuple[str, ...]) -> HttpAnswer:
        """The answer of the first node that serves the API. Raises the last Unreachable when none does."""
        unreachable = Unreachable("This stack has no broker node.")
        for node in self._nodes:
            try:
                answer = self._get(node, path)
            except Unreachable as error:
                unreachable = error
                continue
            if answer.status != 503:
                return answer
            unreachable = Unreachable(f"{node} is not serving its management API.", evidence=answer.text[:200])
        raise unreachable

    def _get(self, node: str, path: tuple[str, ...]) -> HttpAnswer:
        where = "/".join(quote(part, safe="") for part in path)
        return http_get(self._endpoint(node), f"/api/{where}", auth=self._auth, timeout_s=_TIMEOUT_S)
