"""``python -m sim.services api-gateway``: assembles the gateway and runs it until SIGTERM."""

from __future__ import annotations

import asyncio
import os
import signal
import sys
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cache, partial
from random import Random
from typing import Any, Final

import uvloop

from sim.services.contract.message import GATEWAY
from sim.services.contract.route import Route
from sim.services.framework.broker.caller import Caller
from sim.services.framework.broker.link import Link
from sim.services.framework.http import listening, pages
from sim.services.framework.settings import SettingsInvalid
from sim.services.framework.telemetry.logs import Logs
from sim.services.framework.telemetry.metrics import Metrics
from sim.services.framework.telemetry.span_export import exporting_spans
from sim.services.gateway.admission.broadcasts import Broadcasts
from sim.services.gateway.admission.circuits import Circuit, CircuitPolicy, State
from sim.services.gateway.admission.clients import Clients
from sim.services.gateway.admission.rates import RateLimit
from sim.services.gateway.admission.revocations import Revocations
from sim.services.gateway.admission.tokens import Verifier
from sim.services.gateway.answers import json_answer
from sim.services.gateway.app import App, Page
from sim.services.gateway.forwarding import Destination, Forwarder
from sim.services.gateway.handling import Api, RequestAuthenticator
from sim.services.gateway.health import Health
from sim.services.gateway.metrics import GatewayMetrics
from sim.services.gateway.openapi import document
from sim.services.gateway.pages import DOCS_PATH, OPENAPI_PATH, docs, index, served_at
from sim.services.gateway.protocol import BoundedProtocol
from sim.services.gateway.proxying import Proxy
from sim.services.gateway.published import published_routes
from sim.services.gateway.settings import GatewaySettings, read_gateway_settings

API_VERSION: Final = "1.0.0"
_DRAIN_S: Final = 8.0
_KEEP_ALIVE_S: Final = 100
"""Longer than the ingress keeps an idle connection, so that the gateway never closes one that the ingress reuses."""
_BAD_INPUT: Final = 2


@dataclass(frozen=True, slots=True)
class Assembled:
    """The parts that are started, stopped or exported."""

    link: Link
    health: Health
    app: App
    metrics: Metrics


def main() -> None:
    """Serve until SIGTERM or SIGINT; exit 0, or 2 when the environment is invalid."""
    try:
        settings = read_gateway_settings(os.environ)
    except SettingsInvalid as error:
        for mistake in error.mistakes:
            sys.stderr.write(f"{mistake}\n")
        raise SystemExit(_BAD_INPUT) from None
    framework = settings.framework
    logs = Logs(framework.service, framework.pod, framework.log_level)
    logs.adopt_library_logs()
    with exporting_spans(os.environ, framework.service, framework.pod, logs.log):
        uvloop.run(_serve(settings, logs))


async def _serve(settings: GatewaySettings, logs: Logs) -> None:
    framework = settings.framework
    assembled = assemble(settings, logs)
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    logs.gather(loop)
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop.set)
    assembled.link.start()
    metrics_app = pages({"/metrics": assembled.metrics.page})
    async with (
        listening(metrics_app, framework.http_host, framework.metrics_port),
        listening(
            assembled.app,
            framework.http_host,
            framework.http_port,
            drain_s=_DRAIN_S,
            keep_alive_s=_KEEP_ALIVE_S,
            protocol=BoundedProtocol,
        ),
    ):
        logs.log("info", "listening", port=framework.http_port, services=len(settings.services))
        await stop.wait()
        assembled.health.draining = True
        logs.log("info", "stopping")
    await assembled.link.close()
    logs.log("info", "stopped")


def assemble(settings: GatewaySettings, logs: Logs) -> Assembled:
    """Create and connect the parts; this opens no connection or socket yet. Needs a running event loop."""
    framework = settings.framework
    random = Random()  # noqa: S311 - jitter
    metrics = Metrics()
    counts = GatewayMetrics(metrics)
    link = Link(framework.broker, name=framework.pod, log=logs.log, random=random)
    caller = Caller(link, framework.broker.direct, GATEWAY)
    revocations = Revocations(time.time)
    broadcasts = Broadcasts(
        link,
        Caller(link, framework.broker.direct, f"{GATEWAY}.internal"),
        revocations,
        pod=framework.pod,
        exchange=framework.broker.fanout,
        auth=settings.services.get("auth", ""),
        log=logs.log,
        random=random,
    )
    destinations = {
        key: Destination(key, deployment, _circuit(key, counts, logs)) for key, deployment in settings.services.items()
    }
    forwarder = Forwarder(
        caller, destinations, timeout_s=settings.request_timeout_s, max_in_flight=settings.max_in_flight
    )
    rates = RateLimit(settings.rate_limit_per_s, settings.rate_limit_burst, time.monotonic)
    authenticator = RequestAuthenticator(
        Clients(settings.trusted_proxies),
        Verifier(settings.jwt_secret, settings.jwt_issuer, settings.jwt_audience, time.time),
        revocations,
        rates,
    )
    routes = published_routes(settings.services)
    proxy = Proxy(settings.http_services, timeout_s=settings.request_timeout_s, max_in_flight=settings.max_in_flight)
    api = Api(routes, authenticator, forwarder, proxy, max_body_bytes=settings.max_body_bytes)
    health = Health(framework.service, framework.pod, link, caller, forwarder, broadcasts, revocations)
    for key, destination in destinations.items():
        metrics.watch(counts.in_flight, partial(_in_flight, destination), service=key)
    metrics.watch(counts.revoked, lambda: len(revocations))
    metrics.watch(counts.clients, lambda: len(rates))
    metrics.watch(metrics.dependency_up, lambda: float(link.is_up), dependency="rabbitmq")
    app = App(api, _pages(health, routes, settings.http_services), counts, logs, time.monotonic)
    return Assembled(link, health, app, metrics)


def _in_flight(destination: Destination) -> float:
    return float(destination.in_flight)


def _circuit(key: str, counts: GatewayMetrics, logs: Logs) -> Circuit:
    counts.circuit_changed(key, State.CLOSED)

    def changed(state: State) -> None:
        counts.circuit_changed(key, state)
        logs.log("warning" if state is State.OPEN else "info", "circuit", target=key, state=state.name.lower())

    return Circuit(CircuitPolicy(), time.monotonic, changed)


def _pages(health: Health, routes: Mapping[str, tuple[Route, ...]], proxied: Iterable[str]) -> Mapping[str, Page]:
    """Documents are generated on first request, because most pods never get one."""

    @cache
    def openapi() -> Mapping[str, Any]:
        return document(routes, API_VERSION)

    shown = cache(lambda: docs(openapi()))
    described = cache(lambda: json_answer(200, openapi()))
    listed = index([*routes, *proxied])
    return {
        "/": lambda _: listed,
        DOCS_PATH: lambda exchange: served_at(shown(), exchange),
        OPENAPI_PATH: lambda _: described(),
        "/health": lambda _: health.ready(),
        "/health/live": lambda _: health.live(),
        "/health/ready": lambda _: health.ready(),
    }
