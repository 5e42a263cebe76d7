"""Finds the gateway that gets the load, by its stack or its URL, and the shop behind it."""
# ruff: noqa: PLC0415 - load on another machine's gateway needs no engine and no driver

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from urllib.parse import urlsplit

from sim.clock import SystemClock
from sim.documented.load.journeys import JOURNEYS, services_of
from sim.documented.load.mix import wanted_shares
from sim.documented.load.shop import Shop, shop_of
from sim.documented.seeding.client import ShopClient, check_gateway, new_session, served
from sim.errors import BadInput, SimError

_THIS_MACHINE = frozenset({"127.0.0.1", "localhost"})


@dataclass(frozen=True, slots=True)
class LoadTarget:
    """``storage`` maps hosts of signed URLs to addresses that are reachable here."""

    url: str
    shop: Shop
    storage: Mapping[str, str] = field(default_factory=dict)


def target_of_stack(name: str | None) -> LoadTarget:
    """Raises BadInput when there is no such stack, or it has no running gateway."""
    from sim.documented.containers.stack import open_stack
    from sim.engine.connection import connect
    from sim.stacks.inventory import resolve_stack_id
    from sim.topology.load import parse_topology

    stack = open_stack(connect(), resolve_stack_id(name))
    states = stack.engine.states()
    gateways = [server.name for server in stack.plan.of_kind("gateway")]
    running = [pod for pod in gateways if states[pod] == "running"]
    if not running:
        raise BadInput(
            f"Stack {stack.id} has no running gateway.",
            evidence=", ".join(f"{pod}: {states[pod]}" for pod in gateways),
            next_step="sim up without --only, or --url",
        )
    gateway = stack.servers.gateway(running[0])
    topology = parse_topology(stack.saved.topology, f"the topology of stack {stack.id}")
    return LoadTarget(gateway.url(), shop_of(topology, stack.plan, gateway), stack.servers.storage_hosts())


def target_at(url: str, mix: str | None, *, may_write: bool) -> LoadTarget:
    """Raises BadInput when no gateway answers there, and before it asks, for a ``mix`` that could not be sent.

    A gateway answers alike for a service that was never started and one that is down. So only a stack can tell which
    it has; of any other shop, the services without a route are absent.
    """
    if stack_id := _stack_listening_at(url):
        return replace(target_of_stack(stack_id), url=url)
    wanted_shares(mix, Shop(frozenset()), may_write=may_write)
    check_gateway(url)
    keys = {key for name in JOURNEYS for key in services_of(name)}
    with new_session() as session:
        return LoadTarget(url, Shop(served(ShopClient(url, session, SystemClock()), sorted(keys))))


def _stack_listening_at(url: str) -> str | None:
    from sim.stacks.saved import state

    address = urlsplit(url)
    if address.hostname not in _THIS_MACHINE or not state.remembered():
        return None
    from sim.engine.connection import connect
    from sim.stacks.inventory import published_ports

    for stack_id in state.remembered():
        with suppress(SimError, OSError):  # without its engine or its state, a stack is not what listens there
            ports = published_ports(connect(), stack_id)
            for gateway in state.load(stack_id).plan.of_kind("gateway"):
                if address.port in ports.get(gateway.pod, {}).values():
                    return stack_id
    return None
