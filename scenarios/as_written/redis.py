"""Kills a Redis that has only the documented arguments (C36). The stack's own keeps its data."""

from __future__ import annotations

import secrets
from collections.abc import Sequence

from sim.checks.durability import EVERYSEC_LOSS_S
from sim.documented.servers.redis.arguments import PASSWORD, PROGRAM, Arguments
from sim.errors import RigError
from sim.scenario import Capability, ScenarioContext
from sim.stacks.control import ContainerManifest, StockServer
from sim.topology.names import cache_of
from sim.topology.plan.model import FileSpec

from .checks.damage import DocumentForm, Symptom
from .trials import demonstration, record_trial

PING = ("sh", "-c", "redis-cli ping | grep -q PONG")
_CONFIGURATION = "/etc/arguments.conf"
_ENTRIES = 200
_LOST = Symptom("lost", "acknowledged entries were lost after kill -9", healthy="kept", damaged="lost")


def documented_manifest(args: Sequence[str]) -> ContainerManifest:
    """Passes the arguments as a file, which Redis reads alike, so that no process list shows the password."""
    password = secrets.token_hex(16)
    lines = (f"{PASSWORD} {password}", *Arguments.of(args).lines(password))
    return ContainerManifest(
        args=(PROGRAM, _CONFIGURATION, "--port", "6379"),
        environment={"REDISCLI_AUTH": password},
        files=(FileSpec(_CONFIGURATION, "\n".join(lines)),),
    )


def _write_and_kill(context: ScenarioContext) -> None:
    cache = cache_of(context.topology)
    keys = [f"session-{number}" for number in range(_ENTRIES)]
    for form, added in ((DocumentForm.AS_WRITTEN, ()), (DocumentForm.CORRECTED, ("--appendonly", "yes"))):
        with context.control.stock_server(cache.name, documented_manifest((*cache.args, *added))) as stock:
            replies = _send(stock, [f"SET {key} signed-in" for key in keys])
            acknowledged = [key for key, reply in zip(keys, replies, strict=True) if reply == "OK"]
            context.clock.sleep_s(EVERYSEC_LOSS_S)  # an append-only file may lose younger entries, too
            stock.crash()
            replies = _send(stock, [f"EXISTS {key}" for key in acknowledged])
        outcomes = [{"1": "kept", "0": "lost"}.get(reply, reply) for reply in replies]
        record_trial(context, _LOST, form, dict(zip(acknowledged, outcomes, strict=True)))


def _send(stock: StockServer, commands: Sequence[str]) -> list[str]:
    """Waits for the server, and returns its reply to each command."""
    if stock.wait_until_ready(PING).ready_s is None:
        raise RigError("A stock Redis did not start.", evidence=stock.logs()[-300:])
    _, output = stock.execute(("sh", "-c", 'echo "$COMMANDS" | redis-cli'), {"COMMANDS": "\n".join(commands)})
    replies = output.splitlines()
    if len(replies) != len(commands):
        raise RigError(f"A stock Redis did not answer each of {len(commands)} commands.", evidence=output[-300:])
    return replies


SCENARIO = demonstration(
    "redis-persistence",
    "C36",
    _LOST,
    claim="When Redis with only the documented arguments is killed, entries older than two seconds survive.",
    section="8",
    needs=("redis",),
    run=_write_and_kill,
    capabilities=(Capability.STOCK_SERVERS,),
)
