"""Probes between the platform's pods on a cluster. Extra pods and changed policies go through the API server."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.clock import SystemClock
from sim.cluster.builders import container_security, pod_security
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.nodes.pods import NodePods
from sim.cluster.nodes.policies import filtered_pods, wait_until_in_force
from sim.cluster.resources import NAMESPACES, NETWORK_POLICIES, PODS, Object, name_of, namespace_of
from sim.cluster.running import RunningCluster
from sim.documented.render.kustomize.exporters import NOBODY
from sim.documented.render.policies import manifest
from sim.errors import RigError
from sim.policies.counters import Counters, Tally
from sim.policies.matching import resolve
from sim.policies.nftables import Established
from sim.policies.objects import Direction, Pod, PolicyCluster, one_way
from sim.stacks.network.network_namespaces import NetworkNamespaces
from sim.stacks.network.pod_network import EnginePodNetwork
from sim.stacks.network.policy_enforcement import PolicyEnforcer
from sim.support.waiting import wait_until
from sim.topology.plan.cluster import cluster_of, with_pods
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker

_DEADLINE_S = 120.0


class _ThroughApi(PolicyEnforcer):
    """Changes policies in the API server, and waits until the nodes have followed."""

    def __init__(
        self,
        client: docker.DockerClient,
        running: RunningCluster,
        networks: NetworkNamespaces,
        cluster: PolicyCluster,
        pods: Mapping[str, Object],
    ) -> None:
        super().__init__(networks, cluster, {name: name for name in pods})
        self._client = client
        self._running = running
        self._in_cluster = {name: f"{namespace_of(pod)}/{name_of(pod)}" for name, pod in pods.items()}
        self._planned = {(policy.namespace, policy.name) for policy in cluster.policies}
        self._originals: dict[tuple[str, str], Object | None] = {}

    def enforce(self, cluster: PolicyCluster, established: Established = Established.SURVIVES) -> None:
        if established is not Established.SURVIVES or cluster.pods != self.cluster.pods:
            raise RigError("On a cluster only the policies can be changed.", next_step="omit --on kubernetes")
        now = {(policy.namespace, policy.name): policy for policy in self.cluster.policies}
        wanted = {(policy.namespace, policy.name): policy for policy in cluster.policies}
        for key in (*wanted, *(now.keys() - wanted.keys())):
            if now.get(key) != wanted.get(key):
                self._originals.setdefault(key, self._running.api.get(NETWORK_POLICIES, *key))
                self._put(key, manifest(wanted[key]) if key in wanted else None)
        self._resolved = resolve(cluster)
        self._wait_until_in_force()

    def remove_policies(self) -> None:
        self._set_unplanned_aside()
        self.enforce(self.cluster.with_policies(()))

    def leave_open(self, direction: Direction) -> None:
        other = next(other for other in Direction if other is not direction)
        self._set_unplanned_aside()
        self.enforce(self.cluster.with_policies(one_way(self.cluster.policies, other)))

    def counters(self) -> Mapping[str, Counters]:
        """Returns counters, but empty ones for the pods that are filtered.

        Kube-router's start again with each change of any pod.
        """
        filtered = filtered_pods(self._client, self._running)
        return {name: Counters({}, {}, Tally()) for name, pod in self._in_cluster.items() if pod in filtered}

    def put_back(self) -> None:
        """Restore the changed policies as the API server had them."""
        for key, original in self._originals.items():
            self._put(key, original)
        if self._originals:
            self._wait_until_in_force()

    def _set_unplanned_aside(self) -> None:
        """The overlay has policies for its Jobs, too. One that lets a Job in would go on keeping all others out."""
        for namespace in {pod.namespace for pod in self.cluster.pods}:
            for policy in self._running.api.items(NETWORK_POLICIES, namespace):
                key = (namespace, name_of(policy))
                if key not in self._planned and key not in self._originals:
                    self._originals[key] = policy
                    self._put(key, None)

    def _put(self, key: tuple[str, str], policy: Object | None) -> None:
        api, (namespace, name) = self._running.api, key
        there = api.get(NETWORK_POLICIES, namespace, name)
        if policy is None:
            api.delete(NETWORK_POLICIES, namespace, name)
        elif there is None:
            kept = {part: policy["metadata"].get(part) for part in ("labels", "annotations")}
            metadata = {"name": name, "namespace": namespace, **kept}
            api.create(NETWORK_POLICIES, {"metadata": metadata, "spec": policy["spec"]})
        else:
            api.request("PUT", NETWORK_POLICIES.path(namespace, name), {**there, "spec": policy["spec"]})

    def _wait_until_in_force(self) -> None:
        wait_until_in_force(self._client, self._running)


@contextmanager
def probed_network(
    client: docker.DockerClient, running: RunningCluster, plan: Plan, pods: Mapping[str, Object], extra: Sequence[Pod]
) -> Iterator[EnginePodNetwork]:
    """Yields the network to probe.

    ``pods``: server → its pod. They have their servers' names here, and the plan's policies are the expectation.
    """
    cluster = running.cluster
    with ExitStack() as undo:
        added = [_add(running, pod, undo) for pod in extra]
        started = {pod.full_name: _once_ready(running, made) for pod, made in zip(extra, added, strict=True)}
        started |= {f"{server.namespace}/{server.name}": pods[server.name] for server in plan.pods}
        placed = [replace(pod, addresses=(started[pod.full_name]["status"]["podIP"],)) for pod in extra]
        namespaces = NodePods(client, cluster).namespaces(started.__getitem__)
        expected = with_pods(cluster_of(with_addresses(plan, pods)), placed)
        enforcer = _ThroughApi(client=client, running=running, networks=namespaces, cluster=expected, pods=started)
        undo.callback(enforcer.put_back)
        wait_until_in_force(client, running)
        network = EnginePodNetwork(namespaces, enforcer, {name: name for name in started})
        undo.callback(network.close)
        yield network


def with_addresses(plan: Plan, pods: Mapping[str, Object]) -> Plan:
    """The plan with the addresses that the nodes gave the servers' pods; empty for a server without one."""
    addresses = {name: pod["status"].get("podIP", "") for name, pod in pods.items()}
    servers = tuple(replace(server, address=addresses.get(server.name, "")) for server in plan.servers)
    return replace(plan, servers=servers)


def _add(running: RunningCluster, pod: Pod, undo: ExitStack) -> Object:
    """A pod that only has an address, and that even the standard ``restricted`` admits."""
    api = running.api
    if api.get(NAMESPACES, "", pod.namespace) is None:
        api.create(NAMESPACES, {"metadata": {"name": pod.namespace}})
    container = {"name": "pause", "image": running.cluster.pause_image}
    spec = {
        "automountServiceAccountToken": False,
        "terminationGracePeriodSeconds": 1,
        "securityContext": pod_security(NOBODY),
        "containers": [{**container, "securityContext": container_security(read_only_root=True)}],
    }
    metadata = {"name": pod.name, "namespace": pod.namespace, "labels": dict(pod.labels)}
    made = api.create(PODS, {"metadata": metadata, "spec": spec})
    undo.callback(_remove, running, made)
    return made


def _once_ready(running: RunningCluster, pod: Object) -> Object:
    def read() -> Object:
        return running.api.get(PODS, namespace_of(pod), name_of(pod)) or pod

    wait_until(
        lambda: None if has_condition(found := read(), "Ready") else f"it is {found['status'].get('phase')}",
        f"The pod {namespace_of(pod)}/{name_of(pod)} is ready",
        SystemClock(),
        deadline_s=_DEADLINE_S,
        next_step="sim cluster status",
    )
    return read()


def _remove(running: RunningCluster, pod: Object) -> None:
    """Waits for its end, since the next scenario may want its name."""
    running.api.delete(PODS, namespace_of(pod), name_of(pod))
    wait_until(
        lambda: "it is terminating" if running.api.get(PODS, namespace_of(pod), name_of(pod)) else None,
        f"The pod {namespace_of(pod)}/{name_of(pod)} is gone",
        SystemClock(),
        deadline_s=_DEADLINE_S,
        next_step="sim cluster status",
    )
