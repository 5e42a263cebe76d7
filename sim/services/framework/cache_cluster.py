"""The connection to a Redis cluster, for :mod:`sim.services.framework.cache`."""

from __future__ import annotations

from typing import Any

import redis
from redis.cluster import ClusterNode, RedisCluster

from sim.services.framework.settings import CacheClusterSettings


class ClusterConnection:
    """Creates the driver's client at the first check: that client connects at once, and Redis may be down.

    ``options`` are those of the connections to each node.
    """

    def __init__(self, settings: CacheClusterSettings, options: dict[str, Any]) -> None:
        self._settings = settings
        self._options = options
        self.client: Any = None

    def check(self) -> None:
        """Raises unless every master accepts writes. So the cache is up or down as a whole, as a single server is."""
        if self.client is None:
            self.client = RedisCluster(
                startup_nodes=[ClusterNode(*node) for node in self._settings.nodes],  # type: ignore[no-untyped-call]
                # Keeps asking the configured nodes: in Kubernetes their names outlast the addresses that they announce.
                dynamic_startup_nodes=False,
                address_remap=lambda announced: self._settings.address_map.get(announced, announced),
                **self._options,
            )
        try:
            for master in self.client.get_primaries():
                if self.client.cluster_info(target_nodes=master)["cluster_state"] != "ok":
                    raise redis.ConnectionError(f"{master.name} reaches no majority of the masters")
        except redis.RedisError:
            # A replica may have taken over.
            self.client.nodes_manager.initialize()
            raise

    def close(self) -> None:
        if self.client is not None:
            self.client.close()
