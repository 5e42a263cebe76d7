"""Reads the state of the stack's containers from the kernel's control groups, in place of the kubelet.

Sources: Linux, Documentation/admin-guide/cgroup-v1 (freezer-subsystem), cgroup-v2 and scheduler/sched-bwc.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from sim.services.alert_sink.memory import groups, read_limit_bytes
from sim.services.alert_sink.restarts import GROUPS, PODS, Restarts

OWNERS = PODS.with_name("owners.json")
"""Pod name → kind and name of the workload that owns it."""


@dataclass(frozen=True, slots=True)
class ContainerState:
    """A limit of 0 means none. ``ready``: it runs and is not frozen; network policies keep us from probing it."""

    id: str
    namespace: str
    pod: str
    name: str
    owner_kind: str
    owner: str
    restarts: int
    running: bool = False
    ready: bool = False
    memory_limit_bytes: int = 0
    cpu_limit_cores: float = 0.0


class ContainerStates:
    """Not thread-safe."""

    def __init__(self, restarts: Restarts, root: Path = GROUPS, owners: Path = OWNERS) -> None:
        self._restarts = restarts
        self._root = root
        self._owners = owners
        self._last: Mapping[str, ContainerState] = {}

    def read(self) -> tuple[ContainerState, ...]:
        """Empty where the control groups are not visible. While the rig rewrites its files, the previous result."""
        containers, counts = self._restarts.containers(), self._restarts.counts()
        with suppress(OSError, ValueError, KeyError):
            owners = json.loads(self._owners.read_text())
            if containers:
                self._last = {
                    id_: self._measured(_unmeasured(id_, names, owners[names["pod"]], counts[id_]))
                    for id_, names in containers.items()
                }
        return tuple(self._last.values())

    def _measured(self, container: ContainerState) -> ContainerState:
        """A stopped container has no control group, and keeps the limits that it last had."""
        memory = self._group("memory", container.id)
        if memory is not None:
            with suppress(OSError, ValueError):  # it stopped just now
                return replace(
                    container,
                    running=True,
                    ready=not _is_frozen(self._group("freezer", container.id)),
                    memory_limit_bytes=read_limit_bytes(memory),
                    cpu_limit_cores=_cpu_limit_cores(self._group("cpu", container.id)),
                )
        last = self._last.get(container.id, container)
        return replace(container, memory_limit_bytes=last.memory_limit_bytes, cpu_limit_cores=last.cpu_limit_cores)

    def _group(self, controller: str, container: str) -> Path | None:
        """Version 1 has a hierarchy for each controller, version 2 one for all."""
        places = (root / place for root in (self._root / controller, self._root) for place in groups(container))
        return next((place for place in places if place.is_dir()), None)


def _unmeasured(id_: str, names: Mapping[str, str], owner: Mapping[str, str], restarts: int) -> ContainerState:
    namespace, pod, container = names["namespace"], names["pod"], names["container"]
    return ContainerState(id_, namespace, pod, container, owner["kind"], owner["name"], restarts)


def _is_frozen(group: Path | None) -> bool:
    if group is None:
        return False
    if (group / "cgroup.freeze").exists():
        return (group / "cgroup.freeze").read_text().strip() == "1"
    return (group / "freezer.state").read_text().strip() != "THAWED"


def _cpu_limit_cores(group: Path | None) -> float:
    if group is None:
        return 0.0
    if (group / "cpu.max").exists():
        quota_us, period_us = (group / "cpu.max").read_text().split()
    elif (group / "cpu.cfs_quota_us").exists():
        quota_us, period_us = ((group / f"cpu.cfs_{name}_us").read_text().strip() for name in ("quota", "period"))
    else:
        return 0.0
    return 0.0 if quota_us in {"max", "-1"} else int(quota_us) / int(period_us)
