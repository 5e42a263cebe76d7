"""How a reset records, compares and restores the buckets of the object store."""

from __future__ import annotations

from collections.abc import Sequence

from sim.servers.data_parts import DataPart
from sim.servers.object_store.client import S3Server


class ObjectsPart(DataPart[S3Server]):
    """Canary: an object in the first bucket."""

    kind = "objects"

    def record(self) -> None:
        self.fresh.objects = self.client.contents()

    def add_canary(self, mark: str) -> bool:
        bucket = min(self.recorded(self.fresh.objects), default="")
        return not bucket or self.client.put(bucket, mark, b"canary").accepted

    def differences(self) -> Sequence[str]:
        return self.client.differences(self.recorded(self.fresh.objects))

    def restore(self) -> tuple[int, int]:
        self.set_up()  # creates the buckets, rules and policies again
        return self.client.restore(self.recorded(self.fresh.objects))
