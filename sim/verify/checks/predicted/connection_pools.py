"""Clients' connection pools at their HPAs' maximum, against a server's limit. The drills run the fewest replicas."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.pools import Pool, pools_in
from sim.manifests.read.values import entries
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.servers.capacity import ConnectionLimit
from sim.servers.container import text_of
from sim.servers.tuning import with_all_flags
from sim.topology.object_id import ObjectId

POOLS_EXCEED_LIMIT = Rule(
    "pools-exceed-connections",
    Step.ACCEPTED,
    Severity.WARNING,
    "Clients may open more connections than their server accepts",
    promise="Connection pools fit their servers' limits",
    finds="For all clients of a server, pods (at the HPA's `maxReplicas`) x processes x pool size exceeds the "
    "server's connection limit. Pool sizes are read from variables such as `DB_POOL_SIZE`, URLs, flags, and mounted "
    "YAML, `.properties` and `.env` files, but not from images. The server's host must be in a variable. No drill "
    "measures this.",
    reason='New pods get "too many connections" exactly when the load is highest and the HPA has scaled up.',
    mend="Lower the pool size, raise max_connections, or add a pooler such as PgBouncer or ProxySQL.",
)
_MAXIMUM_OF = {"HorizontalPodAutoscaler": ("maxReplicas", 1), "ScaledObject": ("maxReplicaCount", 100)}
"""The field of each kind of autoscaler, and its default."""


@dataclass(frozen=True, slots=True)
class _Demand:
    """``scaler`` allows that many ``pods``; a rollout adds ``surge`` more."""

    pool: Pool
    pods: int
    surge: int
    scaler: ObjectId | None

    @property
    def per_pod(self) -> int:
        return self.pool.processes * self.pool.size

    @property
    def connections(self) -> int:
        return self.pods * self.per_pod

    @property
    def product(self) -> str:
        return " x ".join(map(str, (self.pods, *[self.pool.processes] * (self.pool.processes > 1), self.pool.size)))

    def __str__(self) -> str:
        pool, why = self.pool, f" (the maximum of {self.scaler.kind} {self.scaler.name})" if self.scaler else ""
        processes = f" x {pool.processes} processes" * (pool.processes > 1)
        return f"{pool.workload.name}: {self.pods} pods{why}{processes} x {pool.size} connections ({pool.variable})"


def connection_pool_results(inventory: Inventory) -> Iterator[Result]:
    """One for each server, about the client that opens the most."""
    by_server: dict[ObjectId, list[_Demand]] = {}
    for pool in pools_in(inventory):
        if not pool.workload.runs_to_completion:
            by_server.setdefault(pool.server.workload.id, []).append(_demand(pool, inventory))
    for demands in by_server.values():
        server = demands[0].pool.server
        if limit := server.store.connection_limit(with_all_flags(server.container)):
            yield _judged(sorted(demands, key=lambda each: -each.connections), limit, inventory)


def _demand(pool: Pool, inventory: Inventory) -> _Demand:
    workload = pool.workload
    for known, data in inventory.of(*_MAXIMUM_OF):
        kind, name = (at(data, "spec", "scaleTargetRef", key) for key in ("kind", "name"))
        if (known.created_in, kind or "Deployment", name) == (workload.namespace, workload.id.kind, workload.name):
            field, default = _MAXIMUM_OF[known.kind]
            pods = most if isinstance(most := at(data, "spec", field), int) else default
            return _Demand(pool, pods, _surge(workload, pods, inventory), known)
    return _Demand(pool, workload.replicas, _surge(workload, workload.replicas, inventory), None)


def _surge(workload: Workload, pods: int, inventory: Inventory) -> int:
    strategy = at(inventory.objects[workload.id], "spec", "strategy")
    if workload.id.kind != "Deployment" or at(strategy, "type") == "Recreate":
        return 0
    given = at(strategy, "rollingUpdate", "maxSurge")
    text = "25%" if given is None else str(given)
    number = int(text.removesuffix("%")) if text.removesuffix("%").isdecimal() else 0
    return math.ceil(number * pods / 100) if text.endswith("%") else number


def _mentions(server: Server, setting: str) -> bool:
    """As a script does that runs ALTER SYSTEM or SET PERSIST."""
    texts = (text_of(each) for each in server.container.files_in_use.values())
    return any(re.search(rf"^[^#\n]*\b{re.escape(setting)}\b", each, re.MULTILINE | re.IGNORECASE) for each in texts)


def _judged(demands: Sequence[_Demand], limit: ConnectionLimit, inventory: Inventory) -> Result:
    pool = demands[0].pool
    server, subject = pool.server, pool.workload.id
    # A Service with an address spreads connections over the server's pods; a pod's own name does not.
    services = (each.pool.host.service for each in demands)
    is_spread = all(each and not each.headless and not each.selects_one_pod for each in services)
    pods = max(server.workload.replicas, 1) if is_spread else 1
    total, most = sum(each.connections for each in demands), limit.connections * pods
    in_rollout = total + sum(each.surge * each.per_pod for each in demands)
    names = [at(each, "name") for each in entries(pool.container.spec.get("env"))]
    field = ("env", names.index(pool.variable)) if pool.variable in names else ()
    details: Details = {
        "aspect": f"connections to {server.workload.name}",
        "place": inventory.locate(subject, *pool.container.path, *field),
        "numbers": {"connections": total, "in_rollout": in_rollout, "limit": most},
        "facts": Facts(referenced=str(server.workload.id), variable=pool.variable),
    }
    setting = f"{limit.setting}{', by default' * limit.is_default}{f', on {pods} pods' * (pods > 1)}"
    added = f"{' + '.join(each.product for each in demands)} = {total}"
    evidence = [*map(str, demands), *[f"with the surge of a rollout: {in_rollout}"] * (in_rollout > total)]
    accepted = f"{most} that {server.workload.name} accepts ({setting})"
    if total <= most and any(each.pool.workload.id.kind == "DaemonSet" for each in demands):
        details |= {"origin": Origin.SIM, "beyond_fidelity": True}
        message = "a DaemonSet's connections depend on the number of your nodes"
        return POOLS_EXCEED_LIMIT.unknown(subject, message, f"with one node: {added}, of {accepted}", **details)
    if total <= most:
        return POOLS_EXCEED_LIMIT.passed(
            subject, f"pools open {added} connections, of {accepted}", *evidence, **details
        )
    message = f"pools open up to {added} connections > {accepted}"
    if limit.is_default and (server.has_unread_settings or _mentions(server, limit.setting)):
        details |= {"origin": Origin.SIM, "beyond_fidelity": True}
        return POOLS_EXCEED_LIMIT.unknown(subject, "sim could not read all settings of its server", message, **details)
    details["mend"] = f"Lower {pool.variable}, raise {limit.setting} above {in_rollout}, or put a pooler in between."
    details["extent"] = {"connections": total - most}
    return POOLS_EXCEED_LIMIT.failed(subject, message, *evidence, **details)
