"""Reads queues and membership from a running node of the user's, which may have no management plug-in."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from sim.errors import Refused, Unreachable
from sim.servers.discovered.clustering import Command, Membership, Queue
from sim.servers.rabbitmq.administration.erlang import evaluate
from sim.servers.scratch import SCRATCH

IGNORES = "cluster_partition_handling is ignore"
_MIRRORING = "ha-"
_HIGHEST_PRIORITY = 1_000_000

# Each row has the names of the management API.
_QUEUES = """
[begin
   {resource, Vhost, queue, Name} = amqqueue:get_name(Q),
   Mirrors = try [node(P) || P <- amqqueue:get_slave_pids(Q)] catch _:_ -> [] end,
   Nodes = case {amqqueue:get_type_state(Q), amqqueue:get_pid(Q)} of
     {#{nodes := Members}, _} when is_map(Members) -> maps:keys(Members);
     {#{nodes := Members}, _} -> Members;
     {_, Pid} when is_pid(Pid) -> [node(Pid) | Mirrors];
     _ -> []
   end,
   Policy = case rabbit_policy:effective_definition(Q) of
     Pairs when is_list(Pairs) -> maps:from_list(Pairs);
     _ -> #{}
   end,
   #{name => Name, vhost => Vhost, type => amqqueue:get_type(Q), members => Nodes,
     durable => amqqueue:is_durable(Q), auto_delete => amqqueue:is_auto_delete(Q),
     exclusive => is_pid(amqqueue:get_exclusive_owner(Q)), effective_policy_definition => Policy,
     arguments => maps:from_list([{K, V} || {K, _, V} <- amqqueue:get_arguments(Q), is_integer(V)])}
 end || Q <- rabbit_amqqueue:list()]
"""
# After a partition the nodes are connected again, but each side of Mnesia goes on alone. Khepri has no such state.
_MEMBERSHIP = """
case {rabbit:is_running(), catch mnesia:system_info(is_running)} of
  {false, _} -> #{sees => 0};
  {true, yes} ->
    #{sees => length(mnesia:system_info(running_db_nodes)),
      ignores => rabbit_node_monitor:partitions() =/= []
        andalso application:get_env(rabbit, cluster_partition_handling) =:= {ok, ignore}};
  {true, _} -> #{sees => length(nodes()) + 1}
end
"""
_ANSWER = re.compile(r'<<"([A-Za-z0-9+/=]+)">>')


def value_of(command: Command, expression: str) -> Any:
    """As JSON in base64, which Erlang prints without escapes."""
    encoded = f"base64:encode(iolist_to_binary(rabbit_json:encode({' '.join(expression.split())})))."
    said = ""
    with suppress(Unreachable):  # the quick way does not find every node's name
        said = evaluate(lambda _node, argv, _environment: command(argv), "RabbitMQ", encoded)
    if not _ANSWER.search(said):
        _, said = command(("rabbitmqctl", "eval", encoded))
    if not (found := _ANSWER.search(said)):
        raise Unreachable("rabbitmqctl eval gave no answer.", evidence=" ".join(said.split())[:200])
    return json.loads(base64.b64decode(found[1]))


def membership(command: Command) -> Membership:
    found = value_of(command, _MEMBERSHIP)
    return Membership(found["sees"], IGNORES if found.get("ignores") else "")


def queues_by_command(command: Command) -> list[Queue]:
    return [queue for row in value_of(command, _QUEUES) for queue in lasting(row)]


def queues_by_api(get: Callable[[str], Any]) -> list[Queue]:
    rows = get("/api/queues")
    if any("effective_policy_definition" not in row and row.get("type") == "classic" for row in rows):
        raise Unreachable("The management API does not say which policies apply.")
    return [queue for row in rows for queue in lasting(row)]


def lasting(row: Mapping[str, Any]) -> Iterator[Queue]:
    """Nothing for a queue of sim's, or for one that ends with its client."""
    arguments, policy = row.get("arguments") or {}, row.get("effective_policy_definition") or {}
    is_temporary = row.get("exclusive") or row.get("auto_delete") or "x-expires" in arguments or "expires" in policy
    if is_temporary or row["name"].startswith((SCRATCH, "amq.gen-")):
        return
    kind = str(row.get("type", "classic")).removeprefix("rabbit_").removesuffix("_queue")
    mirroring = {key: value for key, value in policy.items() if key.startswith(_MIRRORING) and kind == "classic"}
    if kind == "classic":
        is_replicated = "ha-mode" in mirroring and (mirroring["ha-mode"], mirroring.get("ha-params")) != ("exactly", 1)
    else:
        is_replicated = 1 not in map(arguments.get, ("x-quorum-initial-group-size", "x-initial-cluster-size"))
    nodes = row.get("members") or [*filter(None, [row.get("node")]), *row.get("slave_nodes", ())]
    is_durable = bool(row.get("durable", True))
    yield Queue(row["name"], row["vhost"], kind, is_durable, is_replicated or len(nodes) > 1, tuple(nodes), mirroring)


def imitate(command: Command, queue: Queue, vhost: str) -> None:
    options = ("--vhost", vhost, "--priority", str(_HIGHEST_PRIORITY), "--apply-to", "queues")
    code, said = command(
        ("rabbitmqctl", "set_policy", *options, SCRATCH, f"^{SCRATCH}_", json.dumps(queue.replication))
    )
    if code:
        raise Refused("rabbitmqctl set no policy.", str(code), evidence=said[-200:])
