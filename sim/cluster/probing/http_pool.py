"""HTTP requests from many threads to pods, on connections that are kept open as an ingress controller's are."""

from __future__ import annotations

import select
import threading
import time
from collections import defaultdict, deque
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import fields
from http.client import HTTPConnection

from sim.cluster.drilled import DrilledCluster
from sim.cluster.probing.in_pod.relay import connection_to, exchange
from sim.cluster.probing.relay import Relay
from sim.servers.endpoint import Endpoint
from sim.support.http_messages import HttpRequest, HttpResponse

_PUBLISH_TIMEOUT_S = 60.0
_MAX_IDLE_S = 0.5
"""Less than any usual server waits before it closes a connection, so that no request crosses that."""


class HttpPool:
    """Sends requests to pods on connections that stay open.

    It bypasses the relay where it can: a port-forward takes more CPU for a request than most programs.
    """

    def __init__(self, cluster: DrilledCluster, relay: Relay) -> None:
        self._cluster = cluster
        self._relay = relay
        self._lock = threading.Lock()
        self._publisher = ThreadPoolExecutor(1, thread_name_prefix="publish")
        self._direct: dict[tuple[str, int], Future[Endpoint | None]] = {}
        self._idle: dict[Endpoint, deque[tuple[float, HTTPConnection]]] = defaultdict(deque)

    def endpoint(self, address: str, port: int) -> Endpoint:
        """Returns the pod's published port, or the relay's until that is published.

        Publishing may start a container. A request that waited for that would count as the application's delay, and
        those that piled up behind it as an overload. Raises RigError.
        """
        with self._lock:
            if (address, port) not in self._direct:
                self._direct[address, port] = self._publisher.submit(self._cluster.endpoint, address, port)
            direct = self._direct[address, port]
            is_known = direct.done()
            if is_known and direct.exception():
                del self._direct[address, port]  # the next request tries again
        return (direct.result() if is_known else None) or self._relay.endpoint(address, port)

    def send(self, request: HttpRequest) -> HttpResponse:
        """Sends the request. Raises RigError.

        A server may close a kept connection at any time. Like an ingress controller, it then repeats a GET only.
        """
        endpoint = self.endpoint(request.address, request.port)
        connection = self._take_idle(endpoint) or connection_to(endpoint.host, endpoint.port)
        values = {declared.name: getattr(request, declared.name) for declared in fields(request)}
        is_reused = connection.sock is not None
        response = HttpResponse(**exchange(connection, values))
        if is_reused and request.method == "GET" and response.failure == "cut" and not response.status:
            connection.close()
            response = HttpResponse(**exchange(connection, values))
        if response.failure or connection.sock is None:
            connection.close()
        else:
            with self._lock:
                self._idle[endpoint].append((time.monotonic(), connection))
        return response

    def _take_idle(self, endpoint: Endpoint) -> HTTPConnection | None:
        """Takes the one that was used last, so that no more stay open than the load needs."""
        self.close_unneeded()
        with self._lock:
            idle = self._idle[endpoint]
            if not idle:
                return None
            _, connection = idle.pop()
        closed_by_peer = select.poll()
        closed_by_peer.register(connection.sock, select.POLLIN)
        if closed_by_peer.poll(0):
            connection.close()
        return connection

    def close_unneeded(self, idle_s: float = _MAX_IDLE_S) -> None:
        """Closes those that have been idle for that long. Each idle connection may occupy one of a server's workers."""
        with self._lock:
            for idle in self._idle.values():
                while idle and time.monotonic() - idle[0][0] >= idle_s:
                    idle.popleft()[1].close()

    def close(self) -> None:
        """Closes all idle connections. It can be used again."""
        self.close_unneeded(idle_s=0.0)
        # A container that starts later would outlive its cluster.
        wait(list(self._direct.values()), timeout=_PUBLISH_TIMEOUT_S)
