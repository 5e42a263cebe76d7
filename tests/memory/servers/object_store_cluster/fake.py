"""One node of the distributed object store in memory: shards, quorums and healing."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from sim.documented.servers.object_store_cluster.plan import KIND, NO_PARITY
from sim.errors import Unreachable
from sim.servers.protocol import ObjectAnswer
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcess, FakeProcesses

_WORK_S = 0.01
_HEALS_AFTER_S = 10.0


@dataclass(frozen=True, slots=True)
class _Shard:
    """``needed``: how many intact shards give the ``body`` back."""

    body: bytes
    needed: int
    intact: bool = True


class FakeStoreNode:
    """Implements :class:`.StoreNode`. Its drive is its container's ``files``. Tests change the public attributes."""

    def __init__(self, server: ServerSpec, processes: FakeProcesses) -> None:
        self.name = server.name
        self._processes = processes
        self._nodes = processes.of_kinds(KIND)
        self.parity = int(server.facts["parity"])
        self.write_quorum = max(len(self._nodes) - self.parity, len(self._nodes) // 2 + 1)
        self.heals = True
        self.verifies_checksums = True

    def has_read_quorum(self) -> bool:
        return len(self._reached()) >= len(self._nodes) - self.parity

    def unusable_drives(self) -> tuple[str, ...]:
        self._processes.require(self.name)
        return tuple(node.spec.name for node in self._nodes if not self._processes.talk(self.name, node.spec.name))

    def writes_to_every_drive(self, bucket: str) -> bool:
        return all(bucket in node.files for node in self._nodes) and not self.unusable_drives()

    def make_bucket(self, bucket: str) -> None:
        for node in self._nodes:
            node.files[bucket] = {}

    def discard_bucket(self, bucket: str) -> None:
        for node in self._nodes:
            node.files.pop(bucket, None)

    def put(self, bucket: str, key: str, body: bytes, *, storage_class: str, timeout_s: float) -> ObjectAnswer:
        self._processes.clock.sleep_s(_WORK_S)
        shard = _Shard(body, len(self._nodes) - (0 if storage_class == NO_PARITY else self.parity))
        with self._processes.lock:
            if len(reached := self._reached()) >= self.write_quorum:
                for node in reached:
                    node.files.setdefault(bucket, {})[key] = shard
                return ObjectAnswer(200)
        self._processes.require(self.name)
        self._processes.clock.sleep_s(timeout_s)
        raise Unreachable(f"{self.name} gave no answer over S3.", evidence="read timed out")

    def get(self, bucket: str, key: str) -> ObjectAnswer:
        self._processes.require(self.name)
        found = [shard for shard in self._shards_of(bucket, key) if shard.intact or not self.verifies_checksums]
        if not found or len(found) < found[0].needed:
            return ObjectAnswer(503, "SlowDownRead")
        return ObjectAnswer(200, body=found[0].body if all(shard.intact for shard in found) else found[0].body[::-1])

    def keys(self, bucket: str) -> tuple[str, ...]:
        self._processes.require(self.name)
        with self._processes.lock:
            return tuple(sorted({key for node in self._reached() for key in node.files.get(bucket, ())}))

    def start_deep_scan(self, bucket: str) -> None:
        self._heal(bucket)

    def shards(self, bucket: str) -> Mapping[str, bool]:
        process = self._processes[self.name]
        if bucket not in process.files and self._processes.clock.now_s() >= process.ready_at_s + _HEALS_AFTER_S:
            self._heal(bucket)
        return {key: shard.intact for key, shard in process.files.get(bucket, {}).items()}

    def damage_shards(self, bucket: str) -> None:
        drive = self._processes[self.name].files
        drive[bucket] = {key: replace(shard, intact=False) for key, shard in drive[bucket].items()}

    def erase_shards(self, bucket: str) -> None:
        self._processes[self.name].files[bucket] = {}

    def _heal(self, bucket: str) -> None:
        for key in self.keys(bucket) if self.heals else ():
            intact = [shard for shard in self._shards_of(bucket, key) if shard.intact]
            if intact and len(intact) >= intact[0].needed:
                self._processes[self.name].files.setdefault(bucket, {})[key] = intact[0]

    def _shards_of(self, bucket: str, key: str) -> list[_Shard]:
        return [shard for node in self._reached() if (shard := node.files.get(bucket, {}).get(key))]

    def _reached(self) -> list[FakeProcess]:
        return [node for node in self._nodes if self._processes.talk(self.name, node.spec.name)]


MODEL = Model(client=FakeStoreNode)
