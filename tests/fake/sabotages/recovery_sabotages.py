"""For each recovery scenario, sabotages that must make it FAIL."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tests.fake.drill_rehearsal import Sabotage
from tests.fake.sabotages.mysql_cluster_sabotages import MYSQL_CLUSTER_SABOTAGES
from tests.fake.sabotages.redis_cluster_sabotages import REDIS_CLUSTER_SABOTAGES
from tests.fake.sabotages.store_cluster_sabotages import STORE_CLUSTER_SABOTAGES
from tests.memory.platform import FakePlatform
from tests.memory.servers.object_store.fake import FakeBucket


def without_binary_log(platform: FakePlatform) -> None:
    """As the documented ``--skip-log-bin`` does, although the document promises point-in-time recovery (C6)."""
    for database in platform.databases.values():
        database.variables["log_bin"] = "OFF"


class _IncompleteBinaryLog(list[Any]):
    """A binary log that lacks every tenth change."""

    def __init__(self) -> None:
        super().__init__()
        self._changes = 0

    def append(self, change: Any) -> None:
        self._changes += 1
        if self._changes % 10:
            super().append(change)


class _LateBinaryLog(list[Any]):
    """The binary log of a server whose clock is three seconds slow."""

    def append(self, change: Any) -> None:
        at_s, *what = change
        super().append((at_s - 3.0, *what))


def incomplete_binary_log(platform: FakePlatform) -> None:
    for database in platform.databases.values():
        database.entries.journal = _IncompleteBinaryLog()


def slow_clocks(platform: FakePlatform) -> None:
    for database in platform.databases.values():
        database.entries.journal = _LateBinaryLog()


class _UnchangeableObjects(dict[str, Any]):
    """Ignores every attempt to replace or delete an object."""

    def __setitem__(self, key: str, value: Any) -> None:
        self.setdefault(key, value)

    def pop(self, key: str, default: Any = None) -> Any:
        return self.get(key, default)


def unchangeable_backups(platform: FakePlatform) -> None:
    """The object store neither replaces nor deletes objects, so a backup cannot be damaged on purpose."""
    bucket = FakeBucket(set(), versioned=False, lifecycle={}, objects=_UnchangeableObjects())
    platform.objects["minio"].buckets["backups"] = bucket


def public_backup_bucket(platform: FakePlatform) -> None:
    bucket = FakeBucket({"s3:GetObject"}, versioned=False, lifecycle={"expire-objects": 30})
    platform.objects["minio"].buckets["backups"] = bucket


def half_a_transaction_in_dumps(platform: FakePlatform) -> None:
    """Database dumps contain only part of a transaction."""
    for database in platform.databases.values():
        database.entries.halves.add("row-0-000001")


RECOVERY_SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "recovery/binary-log": (without_binary_log,),
    "recovery/private-backups": (public_backup_bucket,),
    "recovery/damaged-backups": (unchangeable_backups,),
    "recovery/backup-in-use": (half_a_transaction_in_dumps,),
    "recovery/dropped-table": (without_binary_log, incomplete_binary_log, slow_clocks),
    "recovery/bad-migration": (without_binary_log, incomplete_binary_log, slow_clocks),
    "recovery/lost-volume": (without_binary_log, incomplete_binary_log),
    "recovery/one-instant": (without_binary_log, incomplete_binary_log, slow_clocks),
    **REDIS_CLUSTER_SABOTAGES,
    **MYSQL_CLUSTER_SABOTAGES,
    **STORE_CLUSTER_SABOTAGES,
}
