"""Publishes servers on host ports that the user chose: ``gateway=8080``, ``rabbitmq:management=15672``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sim.errors import BadInput
from sim.topology.plan.model import Plan, PortSpec, ServerSpec
from sim.topology.plan.resolver import server_called

_EXAMPLE = "--port gateway=8080, or --port rabbitmq:management=15672"
_LAST_PORT = 65_535


def requested_ports(given: Sequence[str]) -> Mapping[str, int]:
    """``("gateway=8080",)`` → host ports by ``NAME`` or ``NAME:PORTNAME``. Raises BadInput for anything else."""
    found: dict[str, int] = {}
    for pair in given:
        name, _, number = pair.partition("=")
        if not name.strip() or not (number.isdecimal() and 0 < int(number) <= _LAST_PORT):
            raise BadInput(f"{pair!r} is not SERVER=PORT with a valid port.", next_step=_EXAMPLE)
        if name in found or int(number) in found.values():
            raise BadInput(f"{pair}: that name or port was given before.", next_step="omit one of them")
        found[name] = int(number)
    return found


def with_fixed_ports(plan: Plan, requested: Mapping[str, int]) -> Plan:
    """The plan with only these fixed host ports. Raises BadInput for a server or port that it does not have."""
    free = tuple(replace(s, ports=tuple(replace(port, host_port=None) for port in s.ports)) for s in plan.servers)
    plan = replace(plan, servers=free)
    for name, host_port in requested.items():
        server_name, _, port_name = name.partition(":")
        server = server_called(server_name, plan)
        chosen = _port(server, port_name)
        if chosen.host_port is not None:
            raise BadInput(f"{server.name}:{chosen.name} is given two ports.", next_step="omit one of them")
        ports = tuple(replace(port, host_port=host_port) if port == chosen else port for port in server.ports)
        plan = replace(plan, servers=tuple(replace(s, ports=ports) if s == server else s for s in plan.servers))
    return plan


def _port(server: ServerSpec, name: str) -> PortSpec:
    """The port of that name; without a name the first one."""
    published = [port for port in server.ports if port.published]
    for port in published:
        if name in {port.name, ""}:
            return port
    known = ", ".join(port.name for port in published) or "none"
    raise BadInput(f"{server.name} has no port {name!r} to publish.", next_step=f"one of its ports: {known}")


def fixed_ports(plan: Plan) -> Mapping[tuple[str, str], int]:
    """(server, port name) → its fixed host port."""
    return {
        (server.name, port.name): port.host_port
        for server in plan.servers
        for port in server.ports
        if port.host_port is not None
    }
