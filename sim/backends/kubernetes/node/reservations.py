"""What pods of all nodes compete for: addresses, and volumes that only one node may have open."""

from __future__ import annotations

import ipaddress
import threading
from collections import deque
from collections.abc import Collection, Mapping

from sim.backends.kubernetes.cluster import FIRST_POD_HOST
from sim.backends.kubernetes.node.pod_spec import CannotStartError


class Addresses:
    """A released address is given out last, so that no client takes a new pod for the one before it."""

    def __init__(self, subnet: str) -> None:
        self._subnet = subnet
        self._lock = threading.Lock()
        self._free = deque(str(host) for host in list(ipaddress.ip_network(subnet).hosts())[FIRST_POD_HOST - 1 :])
        self._held: dict[str, str] = {}

    def adopt(self, pod_uid: str, address: str) -> None:
        with self._lock:
            if pod_uid not in self._held and address in self._free:
                self._free.remove(address)
                self._held[pod_uid] = address

    def take(self, pod_uid: str) -> str:
        """The same one each time, until it is released. Raises CannotStartError when none is free."""
        with self._lock:
            if pod_uid not in self._held:
                if not self._free:
                    raise CannotStartError(f"no address is free in {self._subnet}", "FailedCreatePodSandBox")
                self._held[pod_uid] = self._free.popleft()
            return self._held[pod_uid]

    def release(self, pod_uid: str) -> None:
        with self._lock:
            if pod_uid in self._held:
                self._free.append(self._held.pop(pod_uid))


class Attachments:
    """The node on which each pod has its engine volumes open."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._held: dict[str, tuple[str, frozenset[str]]] = {}

    def adopt(self, pod_uid: str, node: str, volumes: Collection[str]) -> None:
        self._held[pod_uid] = (node, frozenset(volumes))

    def attach(self, pod_uid: str, node: str, volumes: Mapping[str, str]) -> None:
        """All or none, of ``volumes`` (the engine's name → Kubernetes'). Raises CannotStartError."""
        with self._lock:
            for other_node, held in self._held.values():
                if other_node != node and (shared := held.intersection(volumes)):
                    raise CannotStartError(
                        f'Multi-Attach error for volume "{volumes[min(shared)]}": it is ReadWriteOnce, and a pod on '
                        f"{other_node} uses it",
                        "FailedAttachVolume",
                    )
            self._held[pod_uid] = (node, frozenset(volumes))

    def release(self, pod_uid: str) -> None:
        with self._lock:
            self._held.pop(pod_uid, None)
