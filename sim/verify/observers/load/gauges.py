"""Reads what the applications' containers hold after each batch. What a server holds is its clients' data."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from sim.engine.on_host.resources import Holdings
from sim.engine.on_host.runtimes import JAVA
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import amount, entries
from sim.servers.discovered.container import Mount
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.application_load import Gauge, Growth, Holding
from sim.verify.observers.clients import needs_of
from sim.verify.observers.load.containers import Containers, RunningContainer
from sim.verify.observers.load.flows import Flow

_TEMPORARY_PATH = "/tmp"  # noqa: S108 - the container's own
_UNKNOWN_HEAP_BYTES = 2**30
_MAX_RECORDED_BATCHES = 120

_Key = tuple[int, Holding, str]


class Gauges:
    """A container's readings end with it."""

    def __init__(self, platform: Deployed, containers: Containers, flows: Sequence[Flow]) -> None:
        self._platform = platform
        self._containers = containers
        self._flows = flows
        self._needs = needs_of(platform)
        self._running = containers.of(program for program in platform.programs() if self._flows_through(program))
        self._latest: dict[_Key, Gauge] = {}
        self._readings: dict[_Key, list[int]] = defaultdict(list)

    def read(self) -> None:
        """Raises RigError."""
        for index, running in enumerate(self._running):
            mounts = [
                mount
                for mount in running.container.mounts
                if mount.persistent or mount.kind in {"emptyDir", "ephemeral"}
            ]
            volumes: dict[str, Mount | None] = {_TEMPORARY_PATH: None}
            volumes |= {mount.path: mount for mount in mounts if mount.kind != "hostPath"}
            held = running.group.holdings(list(volumes))
            for gauge in self._gauges_of(running, held, volumes) if held else ():
                key = index, gauge.holding, gauge.path
                self._latest[key] = gauge
                self._readings[key] += gauge.readings

    def forget_all_but_the_last(self) -> None:
        for readings in self._readings.values():
            del readings[:-1]

    def room_taken(self, flow: Flow) -> float:
        """Returns the largest share of the room below a limit that the last batch took on this flow's way."""
        shares = [0.0]
        for key, readings in self._readings.items():
            limit = self._latest[key].limit
            if len(readings) > 1 and limit > readings[-2] and self._running[key[0]].workload.id in flow.reach:
                shares.append((readings[-1] - readings[-2]) / (limit - readings[-2]))
        return max(shares)

    def growths(self, batch: Mapping[Flow, int]) -> Iterator[Growth]:
        """Yields each workload's event. Of a long soak test, several batches count as one."""
        stride = math.ceil(max(map(len, self._readings.values()), default=1) / _MAX_RECORDED_BATCHES)
        for workload in {running.workload.id: running.workload for running in self._running}.values():
            sizes = {flow: stride * batch[flow] for flow in self._flows_through(workload) if flow in batch}
            own = [key for key in self._latest if self._running[key[0]].workload.id == workload.id]
            yield Growth(
                target=str(workload.id),
                outcome=Outcome.OK,
                requests=sum(sizes.values()),
                writes=sum(size for flow, size in sizes.items() if flow.arrivals),
                message="each batch: " + ", ".join(f"{size} of {flow.label}" for flow, size in sizes.items()),
                gauges=tuple(replace(self._latest[key], readings=tuple(self._readings[key][::stride])) for key in own),
            )

    def _flows_through(self, workload: Workload) -> list[Flow]:
        return [flow for flow in self._flows if workload.id in flow.reach]

    def _gauges_of(
        self, running: RunningContainer, held: Holdings, volumes: Mapping[str, Mount | None]
    ) -> Iterator[Gauge]:
        workload = running.workload
        journeys = [flow.arrivals for flow in self._flows_through(workload) if flow.arrivals]
        stores = [store for journey in journeys for store in journey.stores if store.workload == str(workload.id)]
        may_be_anywhere = any(not journey.stores for journey in journeys)
        gauge = partial(Gauge, container=running.container.name)
        in_memory = partial(gauge, keeps_writes=may_be_anywhere or bool(stores))
        reserved = (running.limit_bytes or _UNKNOWN_HEAP_BYTES) if held["runtime"] == JAVA else 0
        if held["heap"]:
            survived, reserved, most = held["heap"]
            yield in_memory(holding=Holding.HEAP, readings=(survived,), limit=most)
        yield in_memory(
            holding=Holding.MEMORY,
            readings=(held["memory_bytes"],),
            limit=running.limit_bytes,
            runtime=held["runtime"],
            reserved=reserved,
        )
        yield gauge(holding=Holding.FILES, readings=(held["files"],), limit=held["max_files"])
        max_connections = self._max_connections(workload) or held["max_files"]
        yield gauge(holding=Holding.CONNECTIONS, readings=(held["connections"],), limit=max_connections)
        for path, used_bytes in held["volume_bytes"].items():
            mount = volumes[path]
            has_a_store = any(store.location.name.startswith(path) for store in stores)
            yield gauge(
                holding=Holding.VOLUME,
                path=path,
                readings=(used_bytes,),
                limit=_size_bytes(workload, mount) if mount else 0,
                keeps_writes=may_be_anywhere or has_a_store or bool(journeys and mount and mount.persistent),
            )

    def _max_connections(self, client: Workload) -> int:
        """The lowest limit among its servers."""
        needed = (workload for workload in self._platform.workloads if workload.id in self._needs[client.id])
        return min(filter(None, map(self._containers.max_connections, needed)), default=0)


def _size_bytes(workload: Workload, mount: Mount) -> int:
    volume = next((each for each in entries(workload.spec.get("volumes")) if at(each, "name") == mount.volume), None)
    return mount.size_bytes or int(amount(at(volume, "emptyDir", "sizeLimit")) or 0)
