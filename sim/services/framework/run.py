"""Runs one service as a process: it starts without its dependencies, waits for them, and drains on SIGTERM."""

from __future__ import annotations

import asyncio
import os
import signal
import sys
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack
from random import Random
from typing import Final

import uvloop

from sim.services.contract.environment import WITH_BUCKET, WITH_CACHE
from sim.services.contract.events import EVENTS
from sim.services.framework.http import listening, pages
from sim.services.framework.process import Process
from sim.services.framework.service import Service
from sim.services.framework.settings import Settings, SettingsInvalid, read_settings
from sim.services.framework.telemetry.logs import Logs
from sim.services.framework.telemetry.span_export import exporting_spans

DRAIN_S: Final = 8.0
INVALID: Final = 2
"""Exit code of a start that would fail again on every restart."""


def run(name: str, service: Service, environment: Mapping[str, str]) -> int:
    """Run until SIGTERM or SIGINT; returns the exit code."""
    mistakes = [*_mistakes(service)]
    try:
        settings = settings_of(name, service, environment)
    except SettingsInvalid as error:
        mistakes += error.mistakes
    if mistakes:
        for mistake in mistakes:
            sys.stderr.write(f"{name}: {mistake}\n")
        return INVALID
    logs = Logs(settings.service, settings.pod, settings.log_level)
    logs.adopt_library_logs()
    with exporting_spans(environment, settings.service, settings.pod, logs.log):
        return uvloop.run(_serve(service, settings, environment, logs))


def settings_of(name: str, service: Service, environment: Mapping[str, str]) -> Settings:
    """Read the settings this service needs. Raises SettingsInvalid."""
    own = (*service.settings, *(("SERVICES",) if service.coordinates_broker else ()))
    # A platform may have no cache or bucket, but one with incomplete settings is an error.
    has_cache, has_bucket = (any(name in environment for name in table) for table in (WITH_CACHE, WITH_BUCKET))
    settings = read_settings(
        environment,
        database=bool(service.migrations),
        cache=service.uses_cache and has_cache,
        bucket=service.uses_bucket and has_bucket,
        own=own,
    )
    if settings.service != name:
        raise SettingsInvalid([f"SERVICE_NAME: is {settings.service}, yet {name} was to be started"])
    return settings


def _mistakes(service: Service) -> list[str]:
    """Errors in the service's definition, found at startup instead of by the first request."""
    mistakes = [f"route and handler do not match: {name}" for name in service.unhandled()]
    heard = {event.name for event in EVENTS if service.key in event.subscribers}
    mistakes += [
        f"event without handler, or handler without event: {name}" for name in sorted(heard ^ set(service.events))
    ]
    if service.events and not service.migrations:
        mistakes.append("hears events without a database to remember them in")
    return mistakes


async def _serve(service: Service, settings: Settings, environment: Mapping[str, str], logs: Logs) -> int:
    began_s = time.monotonic()
    stop = asyncio.Event()
    logs.gather(asyncio.get_running_loop())
    _listen_to_signals(stop)
    process = Process(
        service,
        settings,
        environment,
        logs=logs,
        random=Random(),  # noqa: S311 - jitter, not a secret
        stop=stop,
    )
    async with AsyncExitStack() as stack:
        try:
            await stack.enter_async_context(listening(process.health.app(), settings.http_host, settings.http_port))
            metrics = pages({"/metrics": process.metrics.page})
            await stack.enter_async_context(listening(metrics, settings.http_host, settings.metrics_port))
        except OSError as error:
            logs.log("error", "cannot listen", reason=str(error))
            return 1
        process.start()
        logs.log("info", "started", duration_ms=round((time.monotonic() - began_s) * 1000))
        await stop.wait()
        logs.log("info", "stopping")
        drained = await process.stop(DRAIN_S)
        logs.log("info", "stopped", drained=drained)
    return process.exit_code


def _listen_to_signals(stop: asyncio.Event) -> None:
    """The first signal starts a graceful stop, the second one exits at once."""

    def heard(number: int) -> None:
        if stop.is_set():
            os._exit(128 + number)
        stop.set()

    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, heard, number)
