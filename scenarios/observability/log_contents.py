"""Searches the collected logs: for each server, a request, a stack trace and secrets; and fills one stream."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import Final

from sim.checks import operations as ops
from sim.scenario import ScenarioContext
from sim.servers.protocols.log_protocol import LogEntry, LogStore
from sim.topology.plan.model import ServerSpec

from ..platform.shoppers import address, new_trace
from .log_reading import ARRIVAL_S, entries_with, log_store, recording, wait_for, writing_server

_REQUESTS: Final = 5
_LONG_LINE: Final = "x" * 1000
_LONGEST_MATCH: Final = 1000
_SHORTEST_SECRET: Final = 8
"""Shorter values may occur in a log by chance."""


def newest_lines(context: ScenarioContext) -> None:
    """The agent does not collect its own log: each line about a failed delivery would cause another."""
    store, began_s = log_store(context), context.clock.now_s()
    newest = [
        (server, lines[-1].strip()[:_LONGEST_MATCH])
        for server in context.plan.servers
        if server.kind != "log-agent" and (lines := context.control.logs(server.name).rstrip().splitlines())
    ]
    for server, line in newest:
        with recording(context, ops.LOG_NEWEST, server.name) as record:
            left_s = max(0.0, began_s + ARRIVAL_S - context.clock.now_s())
            found = wait_for(context, partial(_entries_of, store, server, line), left_s)
            waited_s = round(context.clock.now_s() - began_s, 3)
            record(found=bool(found), waited_s=waited_s, level=found[-1].level if found else "")


def _entries_of(store: LogStore, server: ServerSpec, line: str) -> list[LogEntry]:
    return [entry for entry in store.entries((server.app,)) if entry.server == server.name and line in entry.text]


def search(context: ScenarioContext) -> None:
    """Requests a product list, because services do not log pings and health checks."""
    store = log_store(context)
    apps = [context.topology.gateway.name, context.topology.services["products"].name]
    # After a load test, reading all lines at each look would take longer than a line may take to arrive.
    since_s = _newest_line_s(store, apps)

    def found(trace_id: str) -> list[LogEntry]:
        return [entry for entry in store.entries(apps, since_s=since_s) if entry.trace_id == trace_id]

    def whole(trace_id: str) -> bool:
        return {entry.app for entry in found(trace_id)} >= set(apps)

    for _ in range(_REQUESTS):
        trace_id, caller = new_trace(context)
        headers = {"traceparent": f"00-{trace_id}-{caller}-01", "X-Forwarded-For": address(context)}
        context.servers.gateway().request("GET", "/api/products?limit=1", headers=headers)
        began_s = context.clock.now_s()
        with recording(context, ops.LOG_SEARCH, trace_id) as record:
            wait_for(context, partial(whole, trace_id))
            waited_s = round(context.clock.now_s() - began_s, 3)
            entries = [{"server": entry.app, "level": entry.level} for entry in found(trace_id)]
            record(servers=apps, entries=entries, waited_s=waited_s)


def _newest_line_s(store: LogStore, apps: Sequence[str]) -> float | None:
    """When the newest collected line of these apps was written, as a Unix time."""
    entries = store.entries(apps)
    return datetime.fromisoformat(entries[-1].time).timestamp() if entries else None


def stack_trace(context: ScenarioContext) -> None:
    store, server = log_store(context), writing_server(context)
    mark = f"{context.rng.getrandbits(64):016x}"
    text = "\n".join(
        (
            "Traceback (most recent call last):",
            *(f'  File "/srv/{mark}.py", line {n}, in step_{n}\n    step_{n + 1}()\n    ~~~~~~^^' for n in range(20)),
            f"ValueError: {mark}",
        )
    )
    store.write(server, f"before\n{text}\nafter\n")
    with recording(context, ops.LOG_TRACE, server) as record:
        wait_for(context, lambda: entries_with(store, f"ValueError: {mark}"))
        record(text=text, parts=[entry.text for entry in entries_with(store, mark)])


def secrets(context: ScenarioContext) -> None:
    """Searches by value and records names only. A canary line shows that the search works."""
    store, server = log_store(context), writing_server(context)
    canary = f"{context.rng.getrandbits(128):032x}"
    store.write(server, f"canary {canary}\n")
    values = {name: context.servers.secret(name) for name in context.plan.secret_names}
    known = {name: value for name, value in values.items() if len(value) >= _SHORTEST_SECRET}
    with recording(context, ops.LOG_SECRETS, server) as record:
        seen = wait_for(context, lambda: entries_with(store, canary))
        entries = store.entries()
        found: dict[str, list[str]] = {}
        for name, value in known.items():
            for app in {entry.app for entry in entries if value in entry.text}:
                found.setdefault(app, []).append(name)
        record(secrets=len(known), entries=len(entries), canary_found=bool(seen), found=found)


def size(context: ScenarioContext) -> None:
    """One server logs twice its share of Redis, while Redis also holds a key of the shop."""
    store, server = log_store(context), writing_server(context)
    app, cache = context.plan.server(server).app, context.servers.cache()
    share_bytes = next(iter(store.sizes().values())).most_bytes
    mark = f"{context.rng.getrandbits(64):016x}"
    count = 2 * share_bytes // len(_LONG_LINE)
    cache.set(mark, "kept", 600)
    try:
        store.write(server, "".join(f"{mark} n={number} {_LONG_LINE}\n" for number in range(count)))
        last = f"{mark} n={count - 1} "
        with recording(context, ops.LOG_SIZE, server) as record:
            newest = wait_for(context, lambda: entries_with(store, last, app))
            size = store.sizes()[app]
            record(
                written_bytes=count * len(_LONG_LINE),
                size_bytes=size.size_bytes,
                most_bytes=size.most_bytes,
                newest=bool(newest),
                others_kept=cache.get(mark) == "kept",
            )
    finally:
        cache.delete(mark)
