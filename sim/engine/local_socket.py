"""Lists containers through the engine's local socket, for ``sim status`` and ``sim env``.

Importing docker-py would be a third of their time. Whatever is unusual, from a remote engine to one that does not
answer, is left to :func:`sim.engine.connection.connect`, which also words the errors.
"""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol
from urllib.parse import urlencode

from sim.engine.connection import PROBE_TIMEOUT_S, TIMEOUT_S, candidate_addresses, connect
from sim.engine.tunnel.sharing import Tunnel

if TYPE_CHECKING:
    import docker


class _ListingApi(Protocol):
    def containers(self, *, all: bool = False, filters: Mapping[str, Sequence[str]]) -> list[dict[str, Any]]: ...  # noqa: A002 - docker-py's name


class ContainerLister(Protocol):
    """The part of ``docker.DockerClient`` that lists containers."""

    @property
    def api(self) -> _ListingApi: ...


@dataclass(frozen=True, slots=True)
class _SocketApi:
    path: Path

    def containers(self, *, all: bool = False, filters: Mapping[str, Sequence[str]]) -> list[dict[str, Any]]:  # noqa: A002
        """Raises OSError, as docker-py does."""
        query = urlencode({"all": int(all), "filters": json.dumps(filters)})
        containers: list[dict[str, Any]] = self.get(f"/containers/json?{query}", TIMEOUT_S)
        return containers

    def get(self, target: str, timeout_s: float) -> Any:
        """Returns the JSON of a successful answer. Raises OSError for any other."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(timeout_s)
            connection.connect(str(self.path))
            # In HTTP/1.0 the body is not chunked, and ends with the connection.
            connection.sendall(f"GET {target} HTTP/1.0\r\nHost: engine\r\n\r\n".encode())
            with connection.makefile("rb") as stream:
                head, _, body = stream.read().partition(b"\r\n\r\n")
        status = head.partition(b"\r\n")[0].partition(b" ")[2].decode(errors="replace")
        if not status.startswith("200"):
            raise OSError(f"{status or 'no answer'}: {body.decode(errors='replace').strip()}")
        try:
            return json.loads(body)
        except ValueError as error:
            raise OSError(f"its answer is not JSON: {error}") from error


@dataclass(frozen=True, slots=True)
class _SocketClient:
    api: _SocketApi


def connect_for_listing() -> ContainerLister:
    """Returns a client of the engine that :func:`connect` finds. Raises RigError when none answers."""
    try:
        client = _local_client()
    except OSError:
        client = None
    return client or connect()


def full_client(client: ContainerLister) -> docker.DockerClient:
    """Returns a client that can do more than list: the given one, if it can. Raises RigError."""
    return connect() if isinstance(client, _SocketClient) else client


def _local_client() -> ContainerLister | None:
    """Returns a client of the first socket that exists; None for an engine on the network or behind a tunnel."""
    for address in candidate_addresses(os.environ, Path.home()):
        if address.socket is None or Tunnel(address.url, address.certificates).is_needed:
            return None
        if address.socket.exists():
            api = _SocketApi(address.socket)
            # The request that will follow, so that a proxy which rejects it is left to docker-py. The label is unused.
            api.get("/containers/json?" + urlencode({"filters": '{"label": ["sim.ping"]}'}), PROBE_TIMEOUT_S)
            return _SocketClient(api)
    return None
