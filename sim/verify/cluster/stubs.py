"""Talks to the stubs that give canned answers for hosts outside; see :mod:`sim.cluster.probing.in_pod.stub`."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException
from typing import Any

from sim.cluster.probing.in_pod.stub import CONTROL_PORT
from sim.errors import RigError
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import ANSWERS, DESCRIBED_AS
from sim.verify.cluster.deployed import Deployed

_TIMEOUT_S = 10.0


def is_stub(workload: Workload) -> bool:
    return workload.labels.get(DESCRIBED_AS) == ANSWERS


def unanswered_by(platform: Deployed, stub: Workload) -> list[tuple[str, str, str]]:
    """The address of the client, the method and the path of each such request. Raises RigError."""
    with _control_of(platform, stub) as ask:
        return [tuple(request) for request in ask("GET", "/")]


@contextmanager
def answering_all_with(status: int, platform: Deployed, stub: Workload) -> Iterator[str]:
    """Replaces its answers for the block, and yields the evidence. Raises RigError."""
    with _control_of(platform, stub) as ask:
        ask("PUT", f"/{status}")
        yield f"every request got {status}, with Retry-After: 1"
        ask("PUT", "/0")  # fails if the connection, and so the fault, has not lasted


@contextmanager
def _control_of(platform: Deployed, stub: Workload) -> Iterator[Callable[[str, str], Any]]:
    pod = next(iter(platform.view.ready_pods(stub)), None)
    if pod is None:
        raise RigError(f"{stub.name} had no ready pod.")
    endpoint = platform.relay.endpoint(pod["status"]["podIP"], CONTROL_PORT)
    connection = HTTPConnection(endpoint.host, endpoint.port, timeout=_TIMEOUT_S)

    def ask(method: str, path: str) -> Any:
        try:
            connection.request(method, path)
            return json.load(connection.getresponse())
        except (OSError, HTTPException, ValueError) as error:
            raise RigError(f"{stub.name} did not answer.", evidence=str(error)) from error

    with closing(connection):
        yield ask
