"""What applications do with a RabbitMQ: their queues, connections and consumers, and their failed logins.

The node itself is asked where sim may run a command. The management API is up to 5 s behind, and may be missing.
"""

from __future__ import annotations

import re
import time
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from typing import Any

from sim.errors import Refused, Unreachable
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.usage import Backlog
from sim.servers.discovered.usage_access import (
    ClientSession,
    Contents,
    PodAccess,
    Rejection,
    Rejections,
    UsageAccess,
    Waits,
)
from sim.servers.endpoint import Endpoint
from sim.servers.rabbitmq.discovered.clustering import MANAGEMENT_PORT
from sim.servers.rabbitmq.discovered.inspecting import lasting, value_of
from sim.servers.web import http_get

_Row = Mapping[str, Any]

_API_TIMEOUT_S = 30.0
# Each row has the names of the management API. A quorum queue's statistics are as old as there, so its leader is asked.
# The position is that in its Raft log, or a classic queue's next sequence number. A message that goes straight to a
# consumer without acknowledgements gets no number.
QUEUE_ROWS = """
[begin
   {resource, Vhost, queue, Name} = amqqueue:get_name(Q),
   Counts = try
     rabbit_quorum_queue = amqqueue:get_type(Q),
     Leader = amqqueue:get_pid(Q),
     {ok, {{Index, _}, {Ready, Consumers}}, _} = ra:leader_query(Leader, fun rabbit_fifo:query_stat/1, 2000),
     {ok, {_, Taken}, _} = ra:leader_query(Leader, fun rabbit_fifo:query_messages_checked_out/1, 2000),
     [{messages_ready, Ready}, {messages_unacknowledged, Taken}, {consumers, Consumers}, {position, Index}]
   catch _:_ ->
     Position = try
       true = lists:all(fun(Consumer) -> element(3, Consumer) end, rabbit_amqqueue:consumers(Q)),
       [{_, Status}] = rabbit_amqqueue:info(Q, [backing_queue_status]),
       proplists:get_value(next_seq_id, Status, null)
     catch _:_ -> null
     end,
     [{position, Position} | rabbit_amqqueue:info(Q, [messages_ready, messages_unacknowledged, consumers])]
   end,
   maps:from_list([{name, Name}, {vhost, Vhost}, {auto_delete, amqqueue:is_auto_delete(Q)},
     {exclusive, is_pid(amqqueue:get_exclusive_owner(Q))},
     {arguments, maps:from_list([{K, V} || {K, _, V} <- amqqueue:get_arguments(Q), is_integer(V)])}
     | [{K, V} || {K, V} <- Counts, is_integer(V) orelse K =:= position]])
 end || Q <- rabbit_amqqueue:list()]
"""
_CONNECTIONS = """
[#{peer_host => list_to_binary(inet:ntoa(Host)), peer_port => Port, timeout => Timeout, connected_at => At,
   state => State}
 || Pid <- rabbit_networking:local_connections(),
    [{_, State}, {_, Host}, {_, Port}, {_, Timeout}, {_, At}]
      <- [catch rabbit_reader:info(Pid, [state, peer_host, peer_port, timeout, connected_at])],
    is_tuple(Host)]
"""
_CONSUMERS = """
[#{queue => #{name => Name, vhost => Vhost},
   channel_details => #{peer_host => list_to_binary(inet:ntoa(Host)), peer_port => Port}}
 || Q <- rabbit_amqqueue:list(), {resource, Vhost, queue, Name} <- [amqqueue:get_name(Q)],
    Consumer <- rabbit_amqqueue:consumers(Q), Channel <- [element(1, Consumer)], node(Channel) =:= node(),
    [{_, Pid}] <- [catch rabbit_channel:info(Channel, [connection])],
    [{_, Host}, {_, Port}] <- [catch rabbit_reader:info(Pid, [peer_host, peer_port])], is_tuple(Host)]
"""
_EXPRESSIONS = {"queues": QUEUE_ROWS, "connections": _CONNECTIONS, "consumers": _CONSUMERS}
_LOGGED_IN = frozenset({"running", "flow", "blocking", "blocked"})
_FAILED_CONNECTION = re.compile(r"Error on AMQP connection \S+ \(\[?(\S+?)\]?:\d+ ->")
_WHY_REJECTED = re.compile(r"login refused|access to vhost .* refused|vhost \S+ not found|only connect via localhost")


def get_from_api(login: Login, endpoint_at: Callable[[int], Endpoint], path: str) -> Any:
    """The JSON at that path of the management API."""
    account = text_of(login.account.user), text_of(login.account.password)
    try:
        return http_get(endpoint_at(MANAGEMENT_PORT), path, auth=account, timeout_s=_API_TIMEOUT_S).json()
    except Unreachable as error:
        raise Unreachable(f"{login.server} has no management API that answers.") from error
    except Refused as error:
        raise Refused(f"The management API of {login.server} refused ({error.code}).", error.code) from error


def _listed(pod: PodAccess, *kinds: str) -> Sequence[Sequence[_Row]]:
    """The rows of each kind, with one command for all."""
    if pod.command is None:
        return [get_from_api(pod.login, pod.endpoint_at, f"/api/{kind}") for kind in kinds]
    lists: list[list[_Row]] = value_of(pod.command, f"[{', '.join(_EXPRESSIONS[kind] for kind in kinds)}]")
    return lists


def _backlogs(pod: PodAccess) -> list[Backlog]:
    (queues,) = _listed(pod, "queues")
    return [
        Backlog(
            queue.label,
            waiting=row.get("messages_ready", 0),
            in_flight=row.get("messages_unacknowledged", 0),
            consumers=row.get("consumers", 0),
            position=row.get("position", row.get("message_stats", {}).get("publish", 0)),
        )
        for row in queues
        for queue in lasting(row)
    ]


def _contents(pod: PodAccess) -> Contents:
    backlogs = _backlogs(pod)
    messages = sum(backlog.waiting + backlog.in_flight for backlog in backlogs)
    return Contents(counts={"queue": len(backlogs), "message": messages})


def _sessions(pod: PodAccess) -> list[ClientSession]:
    queues, connections, consumers = _listed(pod, "queues", "connections", "consumers")
    labels = {(queue.vhost, queue.name): queue.label for row in queues for queue in lasting(row)}
    consumed: dict[tuple[str, int], list[str]] = defaultdict(list)
    for consumer in consumers:
        if channel := consumer["channel_details"]:
            queue = consumer["queue"]
            consumed[_peer_of(channel)].append(labels.get((queue["vhost"], queue["name"]), ""))
    return [_session(row, consumed[_peer_of(row)]) for row in connections if row.get("state") in _LOGGED_IN]


def _peer_of(row: _Row) -> tuple[str, int]:
    return str(row.get("peer_host")).lower().removeprefix("::ffff:"), row.get("peer_port", 0)


def _session(connection: _Row, consumed: Sequence[str]) -> ClientSession:
    """``consumed``: the label of each of its consumers' queues; empty for one that ends with its client."""
    address, port = _peer_of(connection)
    queues = tuple(sorted(set(filter(None, consumed))))
    waits_otherwise = Waits.NOTIFICATIONS if consumed else Waits.NOTHING
    return ClientSession(
        address=address,
        port=port,
        waits=Waits.JOBS if queues else waits_otherwise,
        queues=queues,
        age_s=time.time() - connection["connected_at"] / 1000,
        heartbeat_s=connection.get("timeout") or 0,
    )


def _rejections(pod: PodAccess) -> Rejections:
    """It logs the address in one line, and the reason in the next. A node may log to a file instead."""
    log = pod.log()
    known = [
        Rejection(line.stamp, failed[1].lower().removeprefix("::ffff:"), line.age_s, following.text.split("> ")[-1])
        for line, following in pairwise(log)
        if (failed := _FAILED_CONNECTION.search(line.text)) and _WHY_REJECTED.search(following.text)
    ]
    return Rejections(known, may_be_more=not any("AMQP connection" in line.text for line in log))


USAGE = UsageAccess(
    contents=_contents,
    backlogs=_backlogs,
    sessions=_sessions,
    rejections=_rejections,
    rejection_text=r"Login was refused using authentication mechanism|username or password not allowed",
)
