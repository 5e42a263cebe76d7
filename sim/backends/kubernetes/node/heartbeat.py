"""Registers the nodes, renews their leases and keeps them Ready, except those without power."""

from __future__ import annotations

import platform
import time
from datetime import UTC, datetime

from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.controller import Controller
from sim.backends.kubernetes.node.pod_spec import ALLOCATABLE, timestamp, uid_of
from sim.backends.kubernetes.power import is_off
from sim.backends.kubernetes.resources import LEASES, NODES, Object, name_of
from sim.topology.plan.model import LOOPBACK

RENEW_S, _LEASE_S = 4.0, 40
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
_CONDITIONS = (
    ("MemoryPressure", "False", "KubeletHasSufficientMemory"),
    ("DiskPressure", "False", "KubeletHasNoDiskPressure"),
    ("PIDPressure", "False", "KubeletHasSufficientPID"),
    ("Ready", "True", "KubeletReady"),
)


class Heartbeat:
    """Has a thread and connections of its own and never calls the engine, so that busy pods cannot delay it."""

    def __init__(self, context: AgentContext, kubelet_port: int) -> None:
        self._context = context
        self._api = KubernetesApi(context.api.access)
        self._nodes = context.cache.store(NODES)
        self._kubelet_port = kubelet_port
        self._architecture = _ARCHITECTURES.get(platform.machine(), platform.machine())
        self._information: Object = {}

    def start(self) -> None:
        """Returns once all nodes are registered."""
        self._information = {
            "architecture": self._architecture,
            "operatingSystem": "linux",
            "osImage": "sim (kubelet stand-in)",
            "kernelVersion": platform.release(),
            "kubeletVersion": self._api.request("GET", "/version").json()["gitVersion"],
            "containerRuntimeVersion": f"docker://{self._context.engine.version()['Version']}",
        }
        for name in self._context.cluster.nodes:
            node = self._register(name)
            if not is_off(node):
                self._report(node)
        Controller("heartbeat", self._beat, [self._nodes], resync_s=RENEW_S).start(self._context.stopping)

    def _beat(self) -> None:
        for name in self._context.cluster.nodes:
            node = self._nodes.get("", name) or self._register(name)
            if not is_off(node):
                self._renew(node)
                if _conditions(node).get("Ready", {}).get("status") != "True":
                    self._report(node)

    def _register(self, name: str) -> Object:
        labels = {
            "kubernetes.io/hostname": name,
            "kubernetes.io/os": "linux",
            "kubernetes.io/arch": self._architecture,
            "topology.kubernetes.io/zone": self._context.cluster.nodes[name],
        }
        return self._api.get(NODES, "", name) or self._api.create(NODES, {"metadata": {"name": name, "labels": labels}})

    def _renew(self, node: Object) -> None:
        name, now = name_of(node), datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        owner = {"apiVersion": "v1", "kind": "Node", "name": name, "uid": uid_of(node)}
        metadata = {"name": name, "namespace": "kube-node-lease", "ownerReferences": [owner]}
        spec = {"holderIdentity": name, "leaseDurationSeconds": _LEASE_S, "renewTime": now}
        self._api.apply(LEASES, {"metadata": metadata, "spec": spec})

    def _report(self, node: Object) -> None:
        now, before = timestamp(time.time()), _conditions(node)
        conditions = [
            {
                "type": kind,
                "status": value,
                "reason": reason,
                "lastHeartbeatTime": now,
                "lastTransitionTime": old.get("lastTransitionTime", now) if old.get("status") == value else now,
            }
            for kind, value, reason in _CONDITIONS
            for old in [before.get(kind, {})]
        ]
        status = {
            "capacity": ALLOCATABLE,
            "allocatable": ALLOCATABLE,
            "conditions": conditions,
            "addresses": [{"type": "InternalIP", "address": LOOPBACK}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": self._kubelet_port}},
            "nodeInfo": self._information,
        }
        self._api.patch(NODES, "", name_of(node), {"status": status}, "status")


def _conditions(node: Object) -> dict[str, Object]:
    return {condition["type"]: condition for condition in node.get("status", {}).get("conditions", ())}
