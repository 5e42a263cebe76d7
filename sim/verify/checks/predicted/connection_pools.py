"""Clients' connection pools at their HPAs' maximum, against a server's limit. The drills run the fewest replicas."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.discover.connections.pools import Pool, pools_in
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.autoscalers import AUTOSCALERS, autoscalers
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.servers.discovered.capacity import ConnectionLimit
from sim.servers.discovered.container import text_of
from sim.servers.discovered.tuning import with_all_flags
from sim.support.object_id import ObjectId
from sim.verify.checks.outcome import not_checked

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
    fix="Lower the pool size, raise max_connections, or add a pooler such as PgBouncer or ProxySQL.",
)

"""The field of each kind of autoscaler, and its default."""


@dataclass(frozen=True, slots=True)
class _Demand:
    """The connections that one client may open. ``scaler`` allows that many ``pods``; a rollout adds ``surge`` more."""

    pool: Pool
    pods: int
    surge: int
    scaler: ObjectId | None

    @property
    def connections_per_pod(self) -> int:
        return self.pool.processes * self.pool.size

    @property
    def connections(self) -> int:
        return self.pods * self.connections_per_pod

    @property
    def product(self) -> str:
        if self.pool.processes > 1:
            return f"{self.pods} x {self.pool.processes} x {self.pool.size}"
        return f"{self.pods} x {self.pool.size}"

    def __str__(self) -> str:
        pool = self.pool
        why = f" (the maximum of {self.scaler.kind} {self.scaler.name})" if self.scaler else ""
        processes = f" x {pool.processes} processes" if pool.processes > 1 else ""
        return f"{pool.workload.name}: {self.pods} pods{why}{processes} x {pool.size} connections ({pool.variable})"


def connection_pool_results(inventory: Inventory) -> Iterator[Result]:
    """One result for each server, about the client that opens the most."""
    by_server: dict[ObjectId, list[_Demand]] = {}
    for pool in pools_in(inventory):
        if not pool.workload.runs_to_completion:
            by_server.setdefault(pool.server.workload.id, []).append(_demand(pool, inventory))
    for demands in by_server.values():
        server = demands[0].pool.server
        if limit := server.store.connection_limit(with_all_flags(server.container)):
            yield _judged(sorted(demands, key=lambda demand: -demand.connections), limit, inventory)


def _demand(pool: Pool, inventory: Inventory) -> _Demand:
    workload = pool.workload
    for autoscaler in autoscalers(dict(inventory.of(*AUTOSCALERS))):
        if autoscaler.target == (workload.namespace, workload.id.kind, workload.name):
            return _Demand(pool, autoscaler.most, _surge(workload, autoscaler.most, inventory), autoscaler.id)
    return _Demand(pool, workload.replicas, _surge(workload, workload.replicas, inventory), None)


def _surge(workload: Workload, pods: int, inventory: Inventory) -> int:
    """How many pods a rolling update adds."""
    strategy = at(inventory.objects[workload.id], "spec", "strategy")
    if workload.id.kind != "Deployment" or at(strategy, "type") == "Recreate":
        return 0
    max_surge = at(strategy, "rollingUpdate", "maxSurge")
    text = "25%" if max_surge is None else str(max_surge)
    number = int(text.removesuffix("%")) if text.removesuffix("%").isdecimal() else 0
    return math.ceil(number * pods / 100) if text.endswith("%") else number


def _mentions(server: Server, setting: str) -> bool:
    """Whether one of its files has the setting's name, as a script does that runs ALTER SYSTEM or SET PERSIST."""
    outside_comments = re.compile(rf"^[^#\n]*\b{re.escape(setting)}\b", re.MULTILINE | re.IGNORECASE)
    return any(outside_comments.search(text_of(file)) for file in server.container.files_in_use.values())


def _judged(demands: Sequence[_Demand], limit: ConnectionLimit, inventory: Inventory) -> Result:
    """Compares the sum of the demands on one server with its limit. The largest comes first, and is the subject."""
    pool = demands[0].pool
    server, subject = pool.server, pool.workload.id
    server_pods = _pods_that_share(demands)
    capacity = limit.connections * server_pods
    total = sum(demand.connections for demand in demands)
    in_rollout = total + sum(demand.surge * demand.connections_per_pod for demand in demands)
    details: Details = {
        "aspect": f"connections to {server.workload.name}",
        "place": inventory.locate_variable(pool.workload, pool.container, pool.variable),
        "numbers": {"connections": total, "in_rollout": in_rollout, "limit": capacity},
        "facts": _facts(demands, limit, capacity),
    }
    addition = f"{' + '.join(demand.product for demand in demands)} = {total}"
    accepted = f"{capacity} that {server.workload.name} accepts ({_setting_text(limit, server_pods)})"
    evidence = [str(demand) for demand in demands]
    if in_rollout > total:
        evidence.append(f"with the surge of a rollout: {in_rollout}")

    if total <= capacity:
        if _has_daemon_set(demands):
            message = "a DaemonSet's connections depend on the number of your nodes"
            return _unknown(subject, message, f"with one node: {addition}, of {accepted}", details)
        message = f"pools open {addition} connections, of {accepted}"
        return POOLS_EXCEED_LIMIT.passed(subject, message, *evidence, **details)
    message = f"pools open up to {addition} connections > {accepted}"
    if limit.is_default and (server.has_unread_settings or _mentions(server, limit.setting)):
        return _unknown(subject, "sim could not read all settings of its server", message, details)
    details["fix"] = f"Lower {pool.variable}, raise {limit.setting} above {in_rollout}, or put a pooler in between."
    details["extent"] = {"connections": total - capacity}
    return POOLS_EXCEED_LIMIT.failed(subject, message, *evidence, **details)


def _unknown(subject: ObjectId, message: str, evidence: str, details: Details) -> Result:
    return POOLS_EXCEED_LIMIT.unknown(subject, message, evidence, **details | not_checked(NotChecked.NO_ACCESS))


def _pods_that_share(demands: Sequence[_Demand]) -> int:
    """How many of the server's pods get the connections. A cluster IP spreads them; a pod's own name does not."""
    services = (demand.pool.host.service for demand in demands)
    is_spread = all(service and not service.headless and not service.selects_one_pod for service in services)
    return max(demands[0].pool.server.workload.replicas, 1) if is_spread else 1


def _has_daemon_set(demands: Sequence[_Demand]) -> bool:
    return any(demand.pool.workload.id.kind == "DaemonSet" for demand in demands)


def _facts(demands: Sequence[_Demand], limit: ConnectionLimit, capacity: int) -> Facts:
    pool = demands[0].pool
    values = [*(demand.product for demand in demands), str(capacity)]
    if not limit.is_default:
        values.append(limit.setting)
    scaled_by = (demand.scaler or demand.pool.workload.id for demand in demands)
    return Facts(
        referenced=str(pool.server.workload.id),
        variable=pool.variable,
        values=tuple(values),
        replicas_of=tuple(map(str, (*scaled_by, pool.server.workload.id))),
    )


def _setting_text(limit: ConnectionLimit, server_pods: int) -> str:
    text = limit.setting
    if limit.is_default:
        text += ", by default"
    if server_pods > 1:
        text += f", on {server_pods} pods"
    return text
