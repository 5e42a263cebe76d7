"""A service's dependencies: how an outage and its end are detected, and what the health endpoints answer."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from random import Random
from typing import Any, cast

import msgspec
import pytest

from sim.services.framework.broker.link import Link
from sim.services.framework.dependency import Dependency
from sim.services.framework.health import Health
from sim.services.framework.workers import Workers

_RANDOM = Random(1)  # noqa: S311 - a schedule that can be repeated


class FakeServer:
    """A server that can be made unreachable, and counts the attempts to reach it."""

    def __init__(self) -> None:
        self.reachable = True
        self.attempts = 0

    def ping(self) -> None:
        self.attempts += 1
        if not self.reachable:
            raise ConnectionRefusedError("refused")


async def _until(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(10):
        while not condition():  # noqa: ASYNC110 - what is waited for happens in another thread
            await asyncio.sleep(0.01)


def _run_steps(steps: Callable[[FakeServer, Dependency], Awaitable[None]], *, required: bool = True) -> list[str]:
    """Run the steps and return the messages that were logged."""
    messages: list[str] = []

    async def run() -> None:
        server = FakeServer()
        workers = Workers("test", 1)
        workers.start()
        dependency = Dependency(
            "database",
            server.ping,
            required=required,
            log=lambda _level, message, **_fields: messages.append(message),
            random=_RANDOM,
        )
        watching = asyncio.ensure_future(dependency.watch(workers))
        try:
            await steps(server, dependency)
        finally:
            watching.cancel()
            workers.stop()

    asyncio.run(run())
    return messages


def test_suspected_dependency_is_detected_as_lost_and_found_again() -> None:
    async def steps(server: FakeServer, dependency: Dependency) -> None:
        await _until(lambda: dependency.up)
        server.reachable = False
        dependency.suspect()
        await _until(lambda: not dependency.up)
        assert dependency.reason == "refused"
        await _until(lambda: server.attempts > 4)
        server.reachable = True
        await _until(lambda: dependency.up)

    assert _run_steps(steps) == ["database reached", "database lost", "database reached"]


def test_suspicion_alone_does_not_mark_a_dependency_as_lost() -> None:
    """One broken connection does not mean that the server is down."""

    async def steps(server: FakeServer, dependency: Dependency) -> None:
        await _until(lambda: dependency.up)
        attempts = server.attempts
        dependency.suspect()
        await _until(lambda: server.attempts > attempts)
        assert dependency.up

    assert _run_steps(steps) == ["database reached"]


def test_refresh_only_contacts_a_dependency_without_recent_success(monkeypatch: pytest.MonkeyPatch) -> None:
    # Longer than any stall of the machine.
    monkeypatch.setattr("sim.services.framework.dependency._FRESH_S", 60.0)
    monkeypatch.setattr("sim.services.framework.dependency._HEALTH_PATIENCE_S", 60.0)

    async def steps(server: FakeServer, dependency: Dependency) -> None:
        await _until(lambda: dependency.up)
        attempts = server.attempts
        await dependency.refresh()
        assert server.attempts == attempts
        dependency._proved_s = -1000.0
        server.reachable = False
        await dependency.refresh()
        assert not dependency.up

    _run_steps(steps)


class _Link:
    state, since_s, reason = "up", 0.0, "connected"


def _health(dependency: Dependency, steps: dict[str, str]) -> Health:
    return Health("orders-service", "orders-1", cast("Link", _Link()), [dependency], lambda: steps)


def _ask(health: Health) -> tuple[int, dict[str, Any]]:
    async def ask() -> tuple[int, dict[str, Any]]:
        status, _, body = await health._ready()
        return status, msgspec.json.decode(body)

    return asyncio.run(ask())


def _dependency(*, required: bool, up: bool) -> Dependency:
    made = Dependency("thing", lambda: None, required=required, log=lambda *_a, **_k: None, random=_RANDOM)
    made.up, made._proved_s = up, float("inf")
    return made


def test_ready_is_503_without_a_required_dependency_or_while_starting_or_draining() -> None:
    """Without an optional dependency the service is ready, but degraded."""
    assert _ask(_health(_dependency(required=True, up=True), {}))[1]["status"] == "ready"
    status, report = _ask(_health(_dependency(required=True, up=False), {}))
    assert (status, report["status"], list(report["waiting_for"])) == (503, "not ready", ["thing"])
    status, report = _ask(_health(_dependency(required=False, up=False), {}))
    assert (status, report["status"], report["dependencies"]["thing"]["state"]) == (200, "degraded", "down")
    status, report = _ask(_health(_dependency(required=True, up=True), {"schema": "migrating"}))
    assert (status, report["waiting_for"]) == (503, {"schema": "migrating"})
    draining = _health(_dependency(required=True, up=True), {})
    draining.draining = True
    assert _ask(draining)[0] == 503


def test_liveness_does_not_need_the_dependencies() -> None:
    """Restarting the service would not bring a database back."""
    status, _, _ = asyncio.run(_health(_dependency(required=True, up=False), {})._live())
    assert status == 200
