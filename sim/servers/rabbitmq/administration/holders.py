"""Closes the connections that hold something on a RabbitMQ cluster, and gives its administrator access again."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Collection

from sim.servers.endpoint import Exec
from sim.servers.rabbitmq.administration.erlang import evaluate
from sim.servers.rabbitmq.contents import Definitions

# The management API lists channels and consumers from samples that are up to 5 s old, so the nodes are asked. Whatever
# has ended in the meantime fails its pattern, and is skipped.
_CLOSE = """
Busy = [C || P <- rabbit_channel:list(),
  [{connection, C} | Counts] <- [catch rabbit_channel:info(P,
    [connection, consumer_count, messages_unacknowledged, messages_uncommitted, acks_uncommitted])],
  lists:any(fun({_, N}) -> N > 0 end, Counts)],
Owners = [C || Q <- rabbit_amqqueue:list(), C <- [amqqueue:get_exclusive_owner(Q)], is_pid(C)],
[begin catch rabbit_reader:shutdown(C, "REASON"), {closed, Port} end || C <- lists:usort(Busy ++ Owners),
  [{peer_host, Host}, {peer_port, Port}] <- [catch rabbit_reader:info(C, [peer_host, peer_port])],
  not lists:member(rabbit_misc:ntoa(Host), SPARED)]
"""
_REASON = "sim reset: this connection held a consumer, a message or an exclusive queue"
_CLOSED = re.compile(r"\{closed,\s*(\d+)\}")


def closing_expression(spared: Collection[str]) -> str:
    """Its value is a list with an entry for each connection that it has closed."""
    return " ".join(_CLOSE.replace("REASON", _REASON).replace("SPARED", json.dumps(sorted(spared))).split())


def release(execute: Exec, node: str, spared: Collection[str]) -> list[str]:
    """Returns what was held. Connections from the addresses in ``spared`` stay."""
    said = evaluate(execute, node, f"{closing_expression(spared)}.")
    return [
        f"the connection from port {port} holds a consumer, a message or an exclusive queue"
        for port in _CLOSED.findall(said)
    ]


def import_users(execute: Exec, node: str, fresh: Definitions) -> None:
    """Restore passwords and tags from inside the node, for when the management API refuses the administrator."""
    users = base64.b64encode(json.dumps({"users": fresh["users"]}).encode()).decode()
    evaluate(execute, node, f'ok = rabbit_definitions:import_raw(base64:decode("{users}")).', secret=True)
