"""Resets a stack to its state just after startup.

Heals faults, restores configuration and data, and verifies the result: a canary is stored in every component that holds
data, and the comparison that must find no difference afterwards has to find the canaries first. The expected contents
were recorded when the stack came up (:mod:`sim.stacks.saved.freshness`). An interrupted reset must be repeated
from the beginning; until then no scenario runs on that stack.
"""

from __future__ import annotations

import json
import secrets
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import Any

from sim.clock import Clock
from sim.documented.containers.data.configured import (
    Configured,
    ConfiguredLimits,
    ConfiguredPolicies,
    ConfiguredServer,
    reconcile,
    settings_of,
)
from sim.documented.containers.pod.pods import PodEngine
from sim.documented.servers.clients import LiveServers
from sim.documented.servers.stack_data import parts_of
from sim.engine.host import describe
from sim.errors import SimError
from sim.servers.data_parts import Part, RecordedContents
from sim.servers.endpoint import Probe
from sim.servers.settings import ServerSettings
from sim.stacks.reset_report import Reset, Restored
from sim.stacks.saved import active_faults, freshness
from sim.support.waiting import poll, wait_until
from sim.topology.plan.model import Plan, ServerSpec

FAULTS, SERVICES = "faults", "services"
_AT_ONCE = 6
_READY_S = 90.0
_CIRCUITS_S = 20.0
_SETTLED_S = 30.0
_POLL_S = 0.2
_FAULT_TABLE = "sim_fault"
_NOT_RUNNING = frozenset({"exited", "created", "paused"})


def record_contents(servers: LiveServers, plan: Plan, set_up: Callable[[ServerSpec], None]) -> RecordedContents:
    """Record the contents and settings of a stack that has just come up."""
    fresh = RecordedContents({}, None, None)
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        settings = {name: pool.submit(one.read) for name, one in settings_of(servers, plan).items()}
        for part in parts_of(servers, fresh, set_up):
            part.record()
        fresh.settings = {name: read.result() for name, read in settings.items()}
    return fresh


def _compared_again(settings: Configured, first: Restored) -> Restored:
    """Some settings come back with the data, such as a view that a migration had made."""
    if not first.left:
        return first
    again = reconcile(settings)
    return replace(first, left=again.left, returned=max(0, len(first.found) - len(again.left)))


@dataclass(frozen=True, slots=True)
class Resetter:
    """Resets one stack.

    ``probe`` returns a server's readiness probe.
    """

    stack_id: str
    plan: Plan
    engine: PodEngine
    servers: LiveServers
    clock: Clock
    probe: Callable[[ServerSpec], Probe]
    parts: Callable[[RecordedContents], Sequence[Part]]
    settings: Mapping[str, ServerSettings]
    enforce_limits: bool = True
    compare_policies: bool = True

    def run(self, baseline: str = "") -> Reset:
        """Raises SimError when a server does not answer or the recorded contents of the fresh stack cannot be read."""
        began_s = self.clock.now_s()
        fresh = freshness.load(self.stack_id, baseline)
        freshness.begin(self.stack_id)
        with ThreadPoolExecutor(_AT_ONCE) as pool:
            healed = self._heal(pool)
            enforced = list(pool.map(reconcile, self._policies_and_limits()))
            healed = self._await_servers(pool, healed)
            settings = self._settings(fresh)
            configured = list(pool.map(reconcile, settings))
            parts = self.parts(fresh)
            mark = f"sim_canary_{secrets.token_hex(4)}"
            planted = list(pool.map(lambda part: part.add_canary(mark), parts))
            found = list(pool.map(lambda part: tuple(part.differences()), parts))
            unseen = [
                part.name
                for part, there, what in zip(parts, planted, found, strict=True)
                if not there or not any(mark in one for one in what)
            ]
            counts = [part.restore() for part in parts if part.kind == "broker"]
            counts += pool.map(lambda part: part.restore(), [part for part in parts if part.kind != "broker"])
            answering = self.close_circuits()
            left = self._settle(pool, parts)
            configured = list(pool.map(_compared_again, settings, configured))
        restored = [
            Restored(part.name, part.kind, what, still, *count)
            for part, what, still, count in zip(parts, found, left, counts, strict=True)
        ]
        done = Reset(
            (healed, *enforced, *configured, *restored, answering),
            round(self.clock.now_s() - began_s, 3),
            canaries=sum(planted),
            unseen=tuple(unseen),
            unknown=self._unknown(fresh),
        )
        if not done.problem:
            freshness.end(self.stack_id)
        return done

    def _settle(self, pool: ThreadPoolExecutor, parts: Sequence[Part]) -> list[tuple[str, ...]]:
        """Compare and restore until no difference is left: services may still write data that was just removed."""
        ends_s = self.clock.now_s() + _SETTLED_S
        while True:
            left = list(pool.map(lambda part: tuple(part.differences()), parts))
            if not any(left) or self.clock.now_s() >= ends_s:
                return left
            for part, what in zip(parts, left, strict=True):
                if what:
                    part.restore()
            self.clock.sleep_s(_POLL_S)

    def _policies_and_limits(self) -> tuple[Configured, ...]:
        """The stack's network policies and resource limits."""
        host = describe(self.engine.client)
        limits = ConfiguredLimits(self.engine, self.plan, self.enforce_limits, host)
        return (ConfiguredPolicies(self.engine.networking), limits) if self.compare_policies else (limits,)

    def _settings(self, fresh: RecordedContents) -> list[Configured]:
        known = fresh.settings or {}
        return [ConfiguredServer(name, one, known[name]) for name, one in self.settings.items() if name in known]

    def _unknown(self, fresh: RecordedContents) -> tuple[str, ...]:
        """Servers whose settings were not recorded when the stack came up."""
        return tuple(name for name in self.settings if name not in (fresh.settings or {}))

    def _heal(self, pool: ThreadPoolExecutor) -> Restored:
        """Heal every fault, start every stopped server, and remove every fault's firewall rules."""
        healed = active_faults.heal(self.stack_id, self.engine, lambda _: True)
        found = [f"{one.fault} of {', '.join(one.targets)}" for one in healed]
        for name, state in self.engine.states().items():
            if state in _NOT_RUNNING:
                (self.engine.unpause if state == "paused" else self.engine.start)(name)
                found.append(f"{name} was {state}")
        rules = [what for one in pool.map(self._rules, self.plan.pods) for what in one]
        left = tuple(f"{p.fault} of {', '.join(p.targets)} is active" for p in active_faults.load(self.stack_id))
        return Restored(FAULTS, FAULTS, (*found, *rules), left, removed=len(found) + len(rules))

    def _await_servers(self, pool: ThreadPoolExecutor, healed: Restored) -> Restored:
        """Add the servers that do not become ready to ``healed.left``."""
        tried = pool.map(self._ready, self.plan.servers)
        return replace(healed, left=(*healed.left, *(what for what in tried if what)))

    def _rules(self, server: ServerSpec) -> list[str]:
        """Remove nftables tables of faults that have no stored undo steps from the pod's network namespace."""
        code, output = self.engine.in_network(server.name, ("nft", "-j", "list", "tables"))
        tables: list[dict[str, Any]] = json.loads(output).get("nftables", ()) if code == 0 else []
        found = [entry["table"] for entry in tables if "table" in entry]
        ours = [table for table in found if str(table["name"]).startswith(_FAULT_TABLE)]
        for table in ours:
            self.engine.in_network(server.name, ("nft", "delete", "table", table["family"], table["name"]))
        return [f"rules of a fault at {server.name}" for _ in ours]

    def _ready(self, server: ServerSpec) -> str:
        try:
            wait_until(self.probe(server), f"{server.name} ready", self.clock, deadline_s=_READY_S)
        except SimError as error:
            return f"{error.what} {error.evidence}"
        return ""

    def close_circuits(self) -> Restored:
        """Close the gateway's open circuit breakers.

        A gateway retries a failed service only now and then, so send requests until its circuit closes.
        """
        part = Restored(SERVICES, SERVICES)
        for pod in (pod for pod in self.plan.of_kind("gateway") if pod.keeps_contract):
            found = self._open_circuits(pod.name)
            still = found and self._ask_until_closed(pod.name, found)
            part = replace(
                part,
                found=(*part.found, *(f"{pod.name} did not ask {service}" for service in found)),
                left=(*part.left, *(f"{pod.name} does not ask {service}" for service in still)),
                returned=part.returned + len(found) - len(still),
            )
        return part

    def _ask_until_closed(self, pod: str, services: list[str]) -> list[str]:
        """Returns the services whose circuit is still open at the deadline."""

        def ask() -> list[str]:
            nonlocal services
            for service in services:
                self.servers.gateway(pod).request("GET", f"/api/{service}/ping")
            services = self._open_circuits(pod)
            return services

        return poll(ask, self.clock, deadline_s=_CIRCUITS_S, satisfied=lambda still: not still, poll_s=_POLL_S)

    def _open_circuits(self, pod: str) -> list[str]:
        """Services whose circuit breaker is open. A real gateway may have none, or not report them."""
        health = self.servers.service(pod).health("ready").document()
        circuits = health.get("circuits", {}) if isinstance(health, dict) else {}
        running = {server.facts["service"] for server in self.plan.of_kind("service")}  # no other would ever answer
        return [service for service, state in circuits.items() if state != "closed" and service in running]
