"""The one HTTPS port on loopback that all nodes advertise as their kubelet's; it also serves the metrics API.

Only the API server has a client certificate that is accepted here.
"""

from __future__ import annotations

import asyncio
import json
import logging
import socket
import ssl
import threading
from functools import partial
from http import HTTPStatus

from sim.backends.containers.engine import find_engine
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.control_plane.settings import METRICS_WINDOW_S
from sim.backends.kubernetes.controller import Controller
from sim.backends.kubernetes.node.endpoint import metrics_api, remote_command, targets
from sim.backends.kubernetes.node.endpoint.engine_streams import EngineStreams
from sim.backends.kubernetes.node.endpoint.exchange import Exchange, HttpError, read_request
from sim.backends.kubernetes.node.endpoint.logs import send_log
from sim.backends.kubernetes.node.endpoint.port_forward import PortForward
from sim.backends.kubernetes.node.endpoint.usage import UsageMeter, container_usage
from sim.backends.kubernetes.power import is_off
from sim.backends.kubernetes.resources import NODES, PODS, Object
from sim.clock import SystemClock
from sim.errors import RigError, SimError
from sim.topology.plan.model import LOOPBACK

_LONGEST_HEAD_BYTES = 4 << 20  # a command and its arguments are part of the URL
_log = logging.getLogger(__name__)


def start_node_server(context: AgentContext) -> int:
    """Returns the port."""
    engine_socket = find_engine()[1].socket
    if engine_socket is None:
        raise RigError("A cluster needs an engine with a socket on this machine.", next_step="sim doctor")
    meter, pods = UsageMeter(partial(container_usage, context.engine), SystemClock()), context.cache.store(PODS)
    Controller("metrics", lambda: meter.measure(pods.objects()), (), resync_s=METRICS_WINDOW_S).start(context.stopping)
    routes = _Routes(context, EngineStreams(engine_socket, context.engine.api.api_version), meter)
    listener = socket.create_server((LOOPBACK, 0))
    serving = _serve(listener, server_tls(context.cluster), routes)
    threading.Thread(target=asyncio.run, args=(serving,), name="kubelet port", daemon=True).start()
    port: int = listener.getsockname()[1]
    metrics_api.register_metrics_api(context.api, port)
    return port


def server_tls(cluster: Cluster) -> ssl.SSLContext:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(cluster.pki / "agent.crt", cluster.pki / "agent.key")
    tls.load_verify_locations(cluster.pki / "agent-ca.crt")
    tls.verify_mode = ssl.CERT_REQUIRED
    return tls


async def _serve(listener: socket.socket, tls: ssl.SSLContext, routes: _Routes) -> None:
    server = await asyncio.start_server(routes.connection, sock=listener, ssl=tls, limit=_LONGEST_HEAD_BYTES)
    await server.serve_forever()


class _Routes:
    def __init__(self, context: AgentContext, engine: EngineStreams, meter: UsageMeter) -> None:
        self._context = context
        self._engine = engine
        self._metrics = metrics_api.MetricsApi(context.api, meter)

    async def connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                exchange = await read_request(reader, writer)
                await self._answer(exchange)
                if exchange.streaming:
                    return
        except (EOFError, OSError):
            return  # the client has gone
        except Exception:  # noqa: BLE001 - one odd request must not end the port
            _log.exception("a request to the kubelet's port failed")
        finally:
            writer.close()

    async def _answer(self, exchange: Exchange) -> None:
        try:
            await self._route(exchange)
        except (HttpError, SimError) as error:
            if not exchange.streaming:
                status = error.status if isinstance(error, HttpError) else HTTPStatus.SERVICE_UNAVAILABLE
                await exchange.answer(status, "text/plain", str(error).encode())

    async def _route(self, exchange: Exchange) -> None:
        match exchange.path:
            case ["containerLogs", namespace, name, container]:
                pod, previous = await self._pod(namespace, name), exchange.flag("previous")
                await send_log(exchange, self._engine, targets.container_with_log(pod, container, previous=previous))
            case ["exec" | "attach" as verb, namespace, name, container]:
                serve = remote_command.execute if verb == "exec" else remote_command.attach
                pod = await self._pod(namespace, name)
                await serve(exchange, self._engine, targets.running_container(pod, container))
            case ["portForward", namespace, name]:
                cluster = self._context.cluster
                pause = naming.pause_name(cluster.id, await self._pod(namespace, name))
                await PortForward(self._engine, pause, cluster.network).serve(exchange)
            case ["apis", metrics_api.GROUP, metrics_api.VERSION, *rest]:
                selectors = {name: exchange.parameter(name) for name in ("labelSelector", "fieldSelector")}
                found = await asyncio.to_thread(self._metrics.answer, rest, selectors)
                await exchange.answer(HTTPStatus.OK, "application/json", json.dumps(found).encode())
            case _:
                raise HttpError(HTTPStatus.NOT_FOUND, "sim's stand-in for the kubelet does not serve this path")

    async def _pod(self, namespace: str, name: str) -> Object:
        """From the API server, not the cache: the client may have seen a newer status than the cache has."""
        pod = await asyncio.to_thread(self._context.api.get, PODS, namespace, name)
        if pod is None:
            raise HttpError(HTTPStatus.NOT_FOUND, f'pod "{name}" does not exist')
        node = self._context.cache.store(NODES).get("", pod["spec"].get("nodeName", ""))
        if node and is_off(node):
            raise HttpError(HTTPStatus.BAD_REQUEST, f"node {pod['spec']['nodeName']} is switched off")
        return pod
