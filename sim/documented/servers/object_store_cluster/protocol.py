"""What scenarios may ask of one node of the distributed object store."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Protocol

from sim.servers.protocol import ObjectAnswer


class StoreNode(Protocol):
    """S3 requests go through this node to the whole cluster; shards are those on this node's own drive.

    A method raises Unreachable when the node does not answer.
    """

    name: str

    def has_read_quorum(self) -> bool:
        """Its readiness probe: it reaches enough drives to read objects. Raises nothing."""
        ...

    def unusable_drives(self) -> tuple[str, ...]:
        """The drives that are offline or still healing, as this node sees them."""
        ...

    def writes_to_every_drive(self, bucket: str) -> bool:
        """Tried with an object in ``bucket``, which is deleted again.

        For 15 s after its start a node may leave out a drive that it reports as online.
        """
        ...

    def make_bucket(self, bucket: str) -> None: ...
    def discard_bucket(self, bucket: str) -> None:
        """Delete a bucket with all its objects, also those that are locked or cannot be read."""
        ...

    def put(self, bucket: str, key: str, body: bytes, *, storage_class: str, timeout_s: float) -> ObjectAnswer: ...
    def get(self, bucket: str, key: str) -> ObjectAnswer: ...
    def keys(self, bucket: str) -> tuple[str, ...]: ...

    def start_deep_scan(self, bucket: str) -> None:
        """Have the cluster verify every shard's checksum and rebuild the bad ones, in the background."""
        ...

    def shards(self, bucket: str) -> Mapping[str, bool]:
        """Key → False if :meth:`damage_shards` changed its shard. Reads the drive directly, which heals nothing."""
        ...

    def damage_shards(self, bucket: str) -> None:
        """Overwrite a few bytes of each shard's data, as bit rot would."""
        ...

    def erase_shards(self, bucket: str) -> None: ...
