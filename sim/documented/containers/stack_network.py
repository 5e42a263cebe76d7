"""One stack's pod network: its network policies, temporary extra pods and separate test networks."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime

import docker

from sim.documented.containers.pod.bare_pods import BarePodBuilder
from sim.documented.servers.rabbitmq.balanced import balancer_ports
from sim.documented.topology.plan.draft import FIRST_FREE_HOST, FIRST_POD_HOST
from sim.engine import labels
from sim.policies.denials import Denial
from sim.policies.objects import Pod, PolicyCluster
from sim.stacks.network.pod_network import EnginePodNetwork
from sim.stacks.network.policy_enforcement import PolicyEnforcer, replacing
from sim.stacks.saved import active_faults
from sim.stacks.undo import ActiveFault, UndoStep
from sim.topology.plan.cluster import cluster_of, with_pods
from sim.topology.plan.model import Plan, ServerSpec

_TRIAL = "a trial of network policies"
_UNWANTED = "policies are enforced, though this stack has none"


@dataclass(slots=True)
class _EarlierPolicies:
    """The policies that were in force before a temporary change, so that they can be restored afterwards.

    They are also stored as an active fault: if sim dies, the watchdog or the next command restores them.
    """

    stack_id: str
    enforcer: PolicyEnforcer
    pods: Mapping[str, str]
    found: Mapping[str, str] | None = None
    fault: ActiveFault | None = None

    def record(self) -> None:
        """Record the current policies once, before the first change."""
        if self.found is None:
            found = self.enforcer.tables()
            steps = tuple(
                UndoStep("network", server, ("nft", "-f", "-"), replacing(found[pod]))
                for pod, server in self.pods.items()
            )
            self.fault = ActiveFault(
                _TRIAL, ("every pod",), steps, datetime.now(UTC).isoformat(timespec="milliseconds")
            )
            active_faults.record(self.stack_id, self.fault)
            self.found = found

    def restore(self) -> None:
        if self.found is not None and self.fault is not None:
            self.enforcer.restore(self.found)
            active_faults.clear(self.stack_id, self.fault)


class StackNetworking:
    """``enforced``: whether the plan's policies apply to this stack outside of temporary changes."""

    def __init__(self, client: docker.DockerClient, stack_id: str, plan: Plan, *, enforced: bool) -> None:
        self._builder = BarePodBuilder(client, stack_id, plan.pause_image.reference, plan.cluster_domain)
        self._network_name = labels.network_name(stack_id)
        self._stack_id = stack_id
        self._plan = plan
        self._enforced = enforced
        self.namespaces = self._builder.networks({s.name: s.pod for s in plan.servers if s.sidecar_of})
        self._pods = {f"{server.namespace}/{server.name}": server.name for server in plan.pods}
        self._there = self._pods
        self._own = PolicyEnforcer(self.namespaces, _cluster(plan), self._pods)
        self._before_replicas: _EarlierPolicies | None = None
        self._kept_network: tuple[tuple[Pod, ...], EnginePodNetwork, ExitStack] | None = None

    def update_plan(self, plan: Plan) -> None:
        """Apply a plan with another number of pods: all existing pods accept traffic from the new ones from now on.

        Pods whose policies were changed by hand keep them, so that the change can be measured.
        """
        cluster = _cluster(plan)
        if self._enforced:
            if self._before_replicas is None:
                self._before_replicas = _EarlierPolicies(self._stack_id, self._own, self._there)
                self._before_replicas.record()
            if len(plan.pods) == len(self._there):
                self._before_replicas.restore()
                self._before_replicas = None
            else:
                there = PolicyEnforcer(self.namespaces, self._own.cluster, self._there)
                PolicyEnforcer(self.namespaces, cluster, self._there).apply_except(there.changed_pods())
        self._plan = plan
        self._pods = {f"{server.namespace}/{server.name}": server.name for server in plan.pods}
        self._own = PolicyEnforcer(self.namespaces, cluster, self._pods)

    def apply_to_pod(self, server: ServerSpec) -> None:
        """Apply the pod's policies before its main container starts. Raises RigError with nftables' error message."""
        if self._enforced:
            self._own.apply_to_pod(f"{server.namespace}/{server.name}")

    def apply_if_missing(self, server: ServerSpec) -> bool:
        """Apply the pod's policies if it should have some and has none; returns whether it did."""
        missing = self._enforced and not self._own.has_table(f"{server.namespace}/{server.name}")
        if missing:
            self.apply_to_pod(server)
        return missing

    def changed_pods(self) -> Mapping[str, str]:
        """Server → how the policies in force in its pod differ from the plan's; only servers with a difference."""
        if self._enforced:
            return {self._pods[pod]: words for pod, words in self._own.changed_pods().items()}
        return {self._pods[pod]: _UNWANTED for pod, table in self._own.tables().items() if table}

    def denied(self) -> tuple[Denial, ...]:
        """What audited policies would have denied since they were applied last."""
        return self._own.denied()

    def restore(self) -> None:
        """Apply the plan's policies in every pod, or remove all where none are enforced."""
        if self._enforced:
            self._own.enforce(self._own.cluster)
        else:
            self._own.remove_policies()

    @contextmanager
    def network(self, extra_pods: Sequence[Pod]) -> Iterator[EnginePodNetwork]:
        """The stack's pods as they are, plus temporary pods (``extra_pods``).

        The policies are updated for the temporary pods only in pods whose policies still match the plan.
        """
        hosts = ipaddress.ip_network(self._plan.subnet)
        placed = tuple(replace(pod, addresses=(str(hosts[FIRST_FREE_HOST + i]),)) for i, pod in enumerate(extra_pods))
        with ExitStack() as undo:
            keys = undo.enter_context(self._builder.bare_pods(self._network_name, placed, prefix="extra"))
            undo.callback(self.namespaces.forget, keys.values())
            pods = {**self._pods, **keys}
            enforcer = PolicyEnforcer(self.namespaces, with_pods(self._own.cluster, placed), pods)
            before = _EarlierPolicies(self._stack_id, self._own, self._pods)
            undo.callback(before.restore)
            found = EnginePodNetwork(
                self.namespaces,
                enforcer,
                pods,
                enforced=self._enforced and not self._plan.audit_policies,
                before_change=before.record,
            )
            undo.callback(found.close)
            if placed and self._enforced:
                before.record()
                enforcer.apply_except(self._own.changed_pods())
            yield found

    @contextmanager
    def bare_network(self, pods: Sequence[Pod]) -> Iterator[EnginePodNetwork]:
        wanted = tuple(pods)
        if self._kept_network is None or self._kept_network[0] != wanted:
            self.release()
            stack = ExitStack()
            self._kept_network = (wanted, stack.enter_context(self._builder.bare_network(wanted)), stack)
        yield self._kept_network[1]

    def release(self) -> None:
        if self._kept_network is not None:
            _, _, stack = self._kept_network
            self._kept_network = None
            stack.close()


def _cluster(plan: Plan) -> PolicyCluster:
    """The plan's pods and policies. The load balancer counts as the node: it forwards only this machine's clients."""
    cluster = cluster_of(plan)
    if not balancer_ports(plan):
        return cluster
    return replace(cluster, node_addresses=(*cluster.node_addresses, balancer_address(plan)))


def balancer_address(plan: Plan) -> str:
    """The address of RabbitMQ's load balancer on the pod network: the last one before those of the pods."""
    return str(ipaddress.ip_network(plan.subnet)[FIRST_POD_HOST - 1])
