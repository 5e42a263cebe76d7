"""The generic stand-in, configured by the service's key and by the dependencies in its environment."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from sim.services.contract.problem import Problem
from sim.services.framework.service import Call, Context, Service
from sim.services.plain import api
from sim.services.plain.api import About

_WHAT: Final = "a plain stand-in: it keeps the contract, and has none of the service's own routes"


def about(call: Call) -> About:
    """Answers the service's root path with a description; all paths below it need the real image."""
    if call.path["below"]:
        return _unknown(call)
    context = call.context
    database = context.settings.get("DB_DATABASE") or None
    return About(context.service, f"This is {_WHAT}.", database, _starts(context) if database else None)


def _unknown(call: Call) -> About:
    raise Problem(501, f"{call.context.service} runs as {_WHAT}. Give it its image to have them.")


def _starts(context: Context) -> int:
    with context.transaction() as tx:
        row = tx.row("SELECT COUNT(*) AS starts FROM starts")
    return int(row["starts"]) if row else 0


def _write_start(context: Context) -> None:
    with context.transaction() as tx:
        tx.execute("INSERT INTO starts (pod) VALUES (%s)", context.settings.get("HOSTNAME", "")[:253])


def service(key: str, environment: Mapping[str, str]) -> Service:
    # Unsupported calls are refused whatever their body is.
    routes = tuple(replace(route, takes=None) for route in api.routes(key))
    has_database = "DB_HOST" in environment
    return Service(
        key=key,
        routes=routes,
        handlers={route.name: about if route.method == "GET" else _unknown for route in routes},
        migrations="sim.services.plain.migrations" if has_database else "",
        takes_every_event=True,
        uses_cache="REDIS_HOST" in environment,
        uses_bucket="AWS_ENDPOINT_URL" in environment,
        prepare=_write_start if has_database else None,
    )
