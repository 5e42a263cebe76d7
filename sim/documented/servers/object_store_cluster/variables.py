"""The addresses of the cluster's nodes and the operator's key, for a program on this machine."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.documented.servers.object_store.variables import variables as store_variables
from sim.topology.plan.model import ServerSpec


def variables(server: ServerSpec, published: Callable[[str, int], int], secrets: Mapping[str, str]) -> dict[str, str]:
    """The key is the single store's, too. The addresses have a name of their own, so as not to replace that one's."""
    port = server.port("s3").number
    nodes = [
        dict(store_variables(server, {"s3": published(name, port)}, secrets))
        for name in server.facts["nodes"].split(",")
    ]
    urls = ",".join(node.pop("AWS_ENDPOINT_URL") for node in nodes)
    return {**nodes[0], "OBJECT_STORE_CLUSTER_URLS": urls}
