"""A database that is the first to go when a container without a limit fills its node's memory."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries, mapping
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Container
from sim.support.wording import listed

EVICTED_FIRST = Rule(
    "database-evicted-first",
    Step.ACCEPTED,
    Severity.WARNING,
    "A database is killed when another container takes the node's memory",
    promise="Databases have their memory reserved",
    finds="A server that keeps data has no memory request, and an application that may share its node has no memory "
    "limit. The defaults of a LimitRange count. All such servers are one finding.",
    reason="One large request can fill the node. The kubelet and the kernel then begin with pods that use more than "
    "they have requested.",
    fix="Set resources.requests.memory on the database, and resources.limits.memory on the applications.",
)


def predict_eviction(inventory: Inventory) -> Iterator[Result]:
    defaults = _memory_defaults(inventory)

    def has(workload: Workload, container: Container, part: str) -> bool:
        return bool(at(container.spec, "resources", part, "memory")) or (workload.namespace, part) in defaults

    unlimited = [
        workload
        for workload in inventory.workloads
        if workload.replicas
        and not workload.runs_to_completion
        and is_program(workload, inventory)
        and not all(container.init or has(workload, container, "limits") for container in workload.containers)
    ]
    exposed = [
        server
        for server in inventory.servers
        if server.workload.replicas
        and server.workload.id.kind in {"Deployment", "StatefulSet", "Pod"}  # an operator has its own defaults
        and not server.store.often_a_cache
        and not any(has(server.workload, server.container, part) for part in ("requests", "limits"))
        and any(_may_share_a_node(server.workload, program) for program in unlimited)
    ]
    if not exposed:
        return
    first = exposed[0]
    servers = listed(server.workload.name for server in exposed)
    neighbours = listed(program.name for program in unlimited if _may_share_a_node(first.workload, program))
    message = f"There is no memory request for {servers}, and no memory limit for {neighbours}."
    yield EVICTED_FIRST.failed(
        first.workload.id, message, place=inventory.locate(first.workload.id, *first.container.path)
    )


def _memory_defaults(inventory: Inventory) -> set[tuple[str, str]]:
    """Returns each namespace with ``limits`` or ``requests``, if a LimitRange fills those in."""
    parts = {"default": "limits", "max": "limits", "defaultRequest": "requests", "min": "requests"}
    defaults = set()
    for limit_range, body in inventory.of("LimitRange"):
        for entry in entries(at(body, "spec", "limits")):
            defaults |= {(limit_range.created_in, part) for key, part in parts.items() if at(entry, key, "memory")}
    return defaults


def _may_share_a_node(server: Workload, program: Workload) -> bool:
    """A server that both selects nodes and tolerates their taints is taken to have them to itself."""
    ours, theirs = (mapping(workload.spec.get("nodeSelector")) for workload in (server, program))
    selects_nodes = ours or at(server.spec, "affinity", "nodeAffinity")
    if selects_nodes and server.spec.get("tolerations") and not program.spec.get("tolerations"):
        return False
    return all(theirs.get(label, value) == value for label, value in ours.items())
