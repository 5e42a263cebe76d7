"""The planned Redis cluster (section 8): masters and replicas with the single server's image, password and users."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from sim.documented.servers.redis.plan import PASSWORD_SECRET, redis_server
from sim.documented.topology.plan.draft import PlanDraft
from sim.topology.model import Cache
from sim.topology.plan.model import PortSpec, ServerSpec
from sim.topology.plan.pod_labels import CACHE, own_labels

KIND: Final = "redis-cluster"
NODE_TIMEOUT_S: Final = 3
"""How long a node may be silent before the others consider it failed. Redis' default is 15 s."""

_BUS_PORT_OFFSET: Final = 10_000
_SETTINGS: Final = (
    "cluster-enabled yes",
    f"cluster-node-timeout {NODE_TIMEOUT_S * 1000}",
    # By default every node refuses all commands as soon as one shard has no master.
    "cluster-require-full-coverage no",
    "cluster-allow-reads-when-down yes",
    # By default a master waits 5 s for further replicas before it sends its data to a new one.
    "repl-diskless-sync-delay 0",
)
_DISCOVERY_COMMANDS: Final = ("+cluster|slots", "+cluster|shards", "+cluster|nodes", "+cluster|info")
"""With these, cluster clients find the node of a key. None of them shows a key."""


def cluster_name(cache: Cache) -> str:
    return f"{cache.name}-cluster"


def node_names(cache: Cache) -> tuple[str, ...]:
    """Empty where no cluster is planned. The first ``planned_masters`` nodes begin as masters."""
    count = cache.planned_masters + (cache.planned_replicas or 0) if cache.planned_masters else 0
    return tuple(f"{cluster_name(cache)}-{number}" for number in range(count))


def bus_port(cache: Cache) -> int:
    """The port on which the nodes detect failures and hold elections."""
    return cache.port + _BUS_PORT_OFFSET


def plan_redis_cluster(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """Nothing for a topology without ``cache.plannedMasters``."""
    cache = draft.topology.cache
    if cache is None or not cache.planned_masters:
        return ()
    used = "in place of" if KIND in draft.environment.clusters else "beside"
    draft.add_deviation(
        cluster_name(cache),
        f"it runs {used} {cache.name}, the services' documented cache, with {', '.join(_SETTINGS)}",
        "the document plans the cluster, and gives only its size",
        cache.section,
    )
    # Unless it is requested the cluster takes no addresses, so its size cannot exhaust the subnet of another stack.
    addresses = {name: draft.next_address() if draft.requested(name) else "" for name in node_names(cache)}
    facts = {
        "password_secret": PASSWORD_SECRET,
        "masters": str(cache.planned_masters),
        "nodes": ",".join(f"{name}={address}" for name, address in addresses.items()),
    }
    return tuple(replace(_node(draft, cache, name, address), facts=facts) for name, address in addresses.items())


def _node(draft: PlanDraft, cache: Cache, name: str, address: str) -> ServerSpec:
    app = cluster_name(cache)
    directives = (*_SETTINGS, f"cluster-announce-ip {address}", f"masterauth ${{{PASSWORD_SECRET}}}")
    single = redis_server(draft, cache, address, directives=directives, more_commands=_DISCOVERY_COMMANDS)
    shared_names = draft.names(app, single.namespace)
    return replace(
        single,
        name=name,
        kind=KIND,
        app=app,
        hostname=name,
        aliases=(*shared_names, f"{name}.{shared_names[-1]}"),
        ports=(*single.ports, PortSpec("bus", bus_port(cache), published=False)),
        labels=own_labels(app, CACHE),
    )


PLANNERS = {"redis-cluster": plan_redis_cluster}
