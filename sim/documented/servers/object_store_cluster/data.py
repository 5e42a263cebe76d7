"""How a reset empties the distributed object store."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.servers.object_store_cluster.client import MinioNode
from sim.servers.data_parts import DataPart
from sim.servers.object_store.contents import Objects


class StoreClusterPart(DataPart[MinioNode]):
    """Canary: an object in the first bucket."""

    kind = "objects"

    def record(self) -> None:
        """Nothing: its buckets start empty."""

    def add_canary(self, mark: str) -> bool:
        bucket = min(self._empty_buckets(), default="")
        return not bucket or self.client.s3().put(bucket, mark, b"canary").accepted

    def differences(self) -> Sequence[str]:
        return self.client.s3().differences(self._empty_buckets())

    def restore(self) -> tuple[int, int]:
        # Only where a bucket is missing, because the set-up takes seconds within the nodes' CPU limit.
        if self._empty_buckets().keys() - set(self.client.s3().buckets()):
            self.set_up()
        return self.client.s3().restore(self._empty_buckets())

    def _empty_buckets(self) -> Objects:
        return {bucket: {} for bucket in self.server.facts["buckets"].split()}
