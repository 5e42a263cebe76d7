"""A client of the whole cluster, as behind a Kubernetes Service: it uses the ready nodes in turn, and fails over."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from contextlib import suppress

from sim.clock import Clock
from sim.documented.servers.object_store_cluster.protocol import StoreNode
from sim.errors import Refused, Unreachable
from sim.servers.protocol import ObjectAnswer

_PROBE_PERIOD_S = 2.0


class FailoverClient:
    """The store of an :class:`.ObjectLedgerStore`; threads may share it. A write gives up after ``timeout_s``.

    Each attempt at a write has a key of its own, ``KEY.ATTEMPT``. A node that dies during an upload can leave that key
    locked for up to two minutes, so a retry under the same key would hang.
    """

    def __init__(self, nodes: Sequence[StoreNode], clock: Clock, *, timeout_s: float, storage_class: str = "") -> None:
        self._nodes = tuple(nodes)
        self._clock = clock
        self._timeout_s = timeout_s
        self._storage_class = storage_class
        self._turns = itertools.count()
        self._probed: dict[str, tuple[float, bool]] = {}

    def put(self, bucket: str, key: str, body: bytes) -> ObjectAnswer:
        """Raises Unreachable when no node acknowledged it: the object may be stored all the same."""
        ready, failures = self._ready_nodes(), []
        first, ends_s = next(self._turns) % len(ready), self._clock.now_s() + self._timeout_s
        for attempt, node in enumerate((*ready[first:], *ready[:first])):
            left_s = ends_s - self._clock.now_s()
            if left_s <= 0:
                break
            try:
                answer = node.put(bucket, f"{key}.{attempt}", body, storage_class=self._storage_class, timeout_s=left_s)
            except Unreachable as error:
                failures.append(error.what)
                continue
            if answer.accepted:
                return answer
            failures.append(f"{node.name} answered {answer.status} {answer.code}.")
        raise Unreachable(f"No node acknowledged {key}.", evidence=" ".join(failures))

    def bodies(self, bucket: str, prefix: str) -> Iterator[tuple[str, bytes]]:
        """(key, body) of each object's last attempt, without the objects that no node returns.

        Raises Unreachable when no node lists the bucket.
        """
        ready = self._ready_nodes()
        attempts = sorted((stored.rpartition(".") for stored in _listed(ready, bucket)), key=lambda one: int(one[2]))
        for key, attempt in {key: attempt for key, _, attempt in attempts if key.startswith(prefix)}.items():
            if (body := _read(ready, bucket, f"{key}.{attempt}")) is not None:
                yield key, body

    def _ready_nodes(self) -> tuple[StoreNode, ...]:
        """All of them when none is ready, so that the history has the cluster's own answer."""
        return tuple(node for node in self._nodes if self._is_ready(node)) or self._nodes

    def _is_ready(self, node: StoreNode) -> bool:
        expires_s, ready = self._probed.get(node.name, (self._clock.now_s(), False))
        if self._clock.now_s() >= expires_s:
            ready = node.has_read_quorum()
            self._probed[node.name] = (self._clock.now_s() + _PROBE_PERIOD_S, ready)
        return ready


def _listed(nodes: Sequence[StoreNode], bucket: str) -> set[str]:
    """The keys that any node lists: one that is cut off still answers, but without the newer objects."""
    listings, failures = [], []
    for node in nodes:
        try:
            listings.append(node.keys(bucket))
        except (Unreachable, Refused) as error:
            failures.append(error.what)
    if not listings:
        raise Unreachable(f"No node lists {bucket}.", evidence=" ".join(failures))
    return {key for listing in listings for key in listing}


def _read(nodes: Sequence[StoreNode], bucket: str, key: str) -> bytes | None:
    for node in nodes:
        with suppress(Unreachable):
            if (answer := node.get(bucket, key)).accepted:
                return answer.body
    return None
