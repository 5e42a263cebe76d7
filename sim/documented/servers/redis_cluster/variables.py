"""What connects a cluster client on this machine to the Redis cluster, as its operator."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.topology.plan.model import LOOPBACK, ServerSpec


def variables(server: ServerSpec, published: Callable[[str, int], int], secrets: Mapping[str, str]) -> dict[str, str]:
    """Nodes redirect clients to pod addresses, so a client needs the map from those to the published ports."""
    port = server.port("redis").number
    nodes = (node.split("=") for node in server.facts["nodes"].split(","))
    reached = {f"{address}:{port}": f"{LOOPBACK}:{published(name, port)}" for name, address in nodes}
    return {
        "REDIS_CLUSTER_NODES": ",".join(reached.values()),
        "REDIS_CLUSTER_ADDRESS_MAP": ",".join(f"{announced}={local}" for announced, local in reached.items()),
        "REDIS_CLUSTER_USERNAME": "default",
        "REDIS_CLUSTER_PASSWORD": secrets[server.facts["password_secret"]],
    }
