"""Reads and restores runtime settings of a RabbitMQ cluster: the application environment and the values in force.

One call reads all nodes, because starting a program in a container costs more than the query.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass

from sim.errors import SimError
from sim.servers.endpoint import Exec
from sim.servers.rabbitmq.administration.erlang import evaluate
from sim.servers.rabbitmq.names import server_name
from sim.servers.settings import Settings

# Changing these does not update the environment: read the values that the node uses.
_IN_FORCE = {
    "memory_watermark_in_force": ("vm_memory_monitor:get_vm_memory_high_watermark", "set_vm_memory_high_watermark"),
    "disk_limit_in_force": ("rabbit_disk_monitor:get_disk_free_limit", "set_disk_free_limit"),
    "net_tick_in_force": ("net_kernel:get_net_ticktime", ""),
}
_TICK = "net_tick_in_force"
# Changes at each restart, as do values that contain process ids, ports, references or functions, and the order in which
# a map's keys are printed (from Erlang/OTP 26 on).
_MOVES_BY_ITSELF = frozenset({"cluster_nodes"})
_NOT_LASTING = re.compile(r"#(Fun|Ref|Port)<|#\{|<\d+\.\d+\.\d+>|^\{badrpc,")
_ENCODED = re.compile(r'"([A-Za-z0-9+/=]*)"')

_THRESHOLDS = (
    'lists:flatten([io_lib:format("~s ~0p ~0p ~0p;",[N,'
    "rpc:call(N,vm_memory_monitor,get_vm_memory_high_watermark,[]),"
    "rpc:call(N,rabbit_disk_monitor,get_disk_free_limit,[]),"
    "rpc:call(N,vm_memory_monitor,get_total_memory,[])])||N<-rabbit_nodes:list_running()])."
)
_THRESHOLD = re.compile(r"([^\s;\"]+) (\S+) (\d+) (\d+);")


def thresholds(said: str) -> Mapping[str, Mapping[str, float]]:
    """Server → thresholds in force of both alarms, as fractions of memory, with their names from ``rabbitmq.conf``.

    A watermark set as a number of bytes is left out, as it is not a fraction.
    """
    found: dict[str, dict[str, float]] = {}
    for node, watermark, disk_bytes, memory_bytes in _THRESHOLD.findall("".join(said.split("\n"))):
        shares = {"disk_free_limit.relative": round(int(disk_bytes) / int(memory_bytes), 3)}
        if re.fullmatch(r"[\d.]+", watermark):
            shares["vm_memory_high_watermark.relative"] = float(watermark)
        found[server_name(node)] = shares
    return found


def _question() -> str:
    extra = ",".join(f"{{{name},rpc:call(N,{getter.replace(':', ',')},[])}}" for name, (getter, _) in _IN_FORCE.items())
    return (
        'base64:encode(unicode:characters_to_binary(lists:flatten([[io_lib:format("~s\\t~0p\\t~0p\\n",[N,K,V])'
        f"||{{K,V}}<-[{extra}|rpc:call(N,application,get_all_env,[rabbit])]]||N<-rabbit_nodes:list_running()])))."
    )


@dataclass(frozen=True, slots=True)
class RabbitSettings:
    """``nodes`` are server names; ``set_net_tick`` sets the tick on all of them at once."""

    nodes: Sequence[str]
    execute: Exec
    set_net_tick: Callable[[int], None]

    def thresholds(self) -> Mapping[str, Mapping[str, float]]:
        """See :func:`thresholds`."""
        return thresholds(evaluate(self.execute, self.nodes[0], _THRESHOLDS))

    def read(self) -> Settings:
        """Keys are a server and a setting: ``rabbitmq-cluster-server-0 vm_memory_high_watermark``."""
        said = evaluate(self.execute, self.nodes[0], _question())
        text = base64.b64decode("".join(_ENCODED.findall(said))).decode()
        found: dict[str, str] = {}
        for line in text.splitlines():
            node, key, value = line.split("\t", 2)
            if key not in _MOVES_BY_ITSELF and not _NOT_LASTING.search(value):
                found[f"{server_name(node)} {key}"] = value
        return found

    def restore(self, fresh: Settings, names: Collection[str]) -> None:
        ticks = {fresh[name] for name in names if name.endswith(f" {_TICK}") and name in fresh}
        if ticks:
            self.set_net_tick(int(min(ticks)))
        for name in names:
            node, _, key = name.partition(" ")
            if key == _TICK:
                continue
            try:
                evaluate(self.execute, node, f"{_setting(key, fresh.get(name))}.")
            except SimError:
                continue  # the next comparison reports it as still different


def _setting(key: str, value: str | None) -> str:
    if value is None:
        return f"application:unset_env(rabbit,{key})"
    if key in _IN_FORCE:
        getter, setter = _IN_FORCE[key]
        return f"{getter.partition(':')[0]}:{setter}({value})"
    return f"application:set_env(rabbit,{key},{value})"
