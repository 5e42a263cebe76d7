"""The network plug-in's stand-in: knows the pods' network namespaces, and updates their rules from the API."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Mapping
from dataclasses import replace

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.backends.containers import labels
from sim.backends.containers.engine import no_answer
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.network.in_force import record_in_force
from sim.backends.kubernetes.network.nft_program import GONE
from sim.backends.kubernetes.network.pod_tables import PodTables, Sandbox, Writer
from sim.backends.kubernetes.network.policies import namespace_from, pod_of, policy_of
from sim.backends.kubernetes.network.resolver import resolv_conf
from sim.backends.kubernetes.network.services import service_ports
from sim.backends.kubernetes.node.events import Events
from sim.backends.kubernetes.resources import (
    ENDPOINT_SLICES,
    NAMESPACES,
    NETWORK_POLICIES,
    PODS,
    SERVICES,
    Object,
    name_of,
    namespace_of,
)
from sim.errors import RigError
from sim.topology.plan.cluster import DNS_POD
from sim.topology.policy.objects import NetworkPolicy, Pod

WATCHED = (ENDPOINT_SLICES, NAMESPACES, NETWORK_POLICIES, PODS, SERVICES)


class PodNetwork:
    """Implements ``PodNetworking``. Pods that arrive or leave during an update share the next one."""

    def __init__(self, context: AgentContext, write: Writer, events: Events) -> None:
        self._events = events
        self._context = context
        self._tables = PodTables(context.cluster.subnet, write)
        self._updating = threading.Lock()
        self._membership = threading.Lock()
        self._sandboxes: dict[str, Sandbox] = {}
        """By the pod's uid."""
        self._policies: dict[tuple[str, int], NetworkPolicy] = {}
        """By uid and generation."""

    def resolv_conf(self, pod: Object) -> str:
        return resolv_conf(pod)

    def attach(self, pod: Object, address: str) -> None:
        container = naming.pause_name(self._context.cluster.id, pod)
        sandbox = self._add(pod["metadata"]["uid"], pod_of(pod, address), container, pod["spec"].get("nodeName", ""))
        error = self._update().get(sandbox) or ("" if sandbox.pid else GONE)
        if error:
            raise RigError(
                f"The network of {namespace_of(pod)}/{name_of(pod)} could not be set up.",
                evidence="its pause container has ended" if error == GONE else error,
                next_step="sim doctor (nftables)",
            )

    def detach(self, pod: Object) -> None:
        with self._membership:
            self._sandboxes.pop(pod["metadata"]["uid"], None)
        self.reconcile()

    def add_dns_server(self, container: str, address: str) -> None:
        """Policies see it as a pod with kube-dns' labels in kube-system."""
        self._add(DNS_POD.name, replace(DNS_POD, addresses=(address,)), container)

    def adopt_running_pods(self) -> None:
        """All before the first update, which would otherwise cut the pods off from those not yet attached again."""
        cluster = self._context.cluster
        pods = {pod["metadata"]["uid"]: pod for pod in self._context.cache.store(PODS).objects()}
        try:
            running = self._context.engine.api.containers(
                filters={"label": [f"{labels.STACK}={cluster.id}", naming.POD_UID]}
            )
        except (DockerException, RequestException) as error:
            raise no_answer(error) from error
        for container in running:
            uid = container["Labels"][naming.POD_UID]
            # Only a pause container has an address of its own.
            address = container["NetworkSettings"]["Networks"].get(cluster.network, {}).get("IPAddress")
            if address and uid in pods:
                self._add(uid, pod_of(pods[uid], address), container["Id"], pods[uid]["spec"].get("nodeName", ""))

    def reconcile(self) -> None:
        for sandbox, error in self._update().items():
            if error != GONE:
                raise RigError(f"The rules of {sandbox.pod.full_name} could not be updated.", evidence=error)

    def _add(self, uid: str, pod: Pod, container: str, node: str = "") -> Sandbox:
        try:
            found = self._context.engine.api.inspect_container(container)
        except (DockerException, RequestException) as error:
            raise RigError(f"The container {container} was not found.", evidence=str(error)[:300]) from error
        with self._membership:
            known = self._sandboxes.get(uid)
            if known is not None and (known.container, known.pid) == (found["Id"], found["State"]["Pid"]):
                return known
            # Another pod with this address lost its containers without being detached, as on a node without power.
            self._sandboxes = {key: one for key, one in self._sandboxes.items() if one.pod.addresses != pod.addresses}
            self._sandboxes[uid] = Sandbox(pod, found["Id"], found["State"]["Pid"], node)
            return self._sandboxes[uid]

    def _update(self) -> Mapping[Sandbox, str]:
        cluster = self._context.cluster
        with self._updating:
            with self._membership:
                sandboxes = dict(self._sandboxes)
            found = {resource: self._context.cache.store(resource).objects() for resource in WATCHED}
            # A pod that was deleted by force keeps its last labels while it runs.
            for pod in found[PODS]:
                sandbox = sandboxes.get(pod["metadata"]["uid"])
                if sandbox is not None:
                    sandbox.pod = replace(sandbox.pod, labels=pod["metadata"].get("labels") or {})
            failed = self._tables.update(
                list(sandboxes.values()),
                tuple(map(namespace_from, found[NAMESPACES])),
                self._read_policies(found[NETWORK_POLICIES]),
                service_ports(found[SERVICES], found[ENDPOINT_SLICES], cluster.subnet),
            )
            for sandbox, error in failed.items():
                if error == GONE:
                    sandbox.pid = 0
            if set(failed.values()) <= {GONE}:
                record_in_force(cluster, found[NETWORK_POLICIES], [*found[NAMESPACES], *found[PODS]])
            return failed

    def _read_policies(self, policies: Iterable[Object]) -> tuple[NetworkPolicy, ...]:
        read = {}
        for found in policies:
            key = found["metadata"]["uid"], found["metadata"].get("generation", 0)
            read[key] = self._policies.get(key) or self._read_policy(found)
        self._policies = read
        return tuple(sorted(read.values(), key=lambda policy: policy.full_name))

    def _read_policy(self, found: Object) -> NetworkPolicy:
        policy, fault = policy_of(found)
        if fault:
            message = f"The policy isolates its pods and allows nothing, because it cannot be enforced: {fault}"
            self._events.warn(found, "Unenforceable", message)
        return policy
