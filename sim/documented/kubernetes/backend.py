"""A Kubernetes cluster on this machine: with the rendered platform on it, or empty."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from sim.documented.backends.interface import Backend, FoundStack, NewStack, ShowStartup, StackRequest, StackSummary
from sim.documented.backends.preparing import StackOptions, complete_plan
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.record import KUBERNETES
from sim.documented.servers.kinds import KINDS
from sim.errors import RigError, SimError
from sim.stacks.capabilities import Capability
from sim.stacks.saved import cluster_state, state
from sim.support.wording import Say
from sim.topology.load import TopologyFile, parse_topology
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.model import Plan, ServerKind

_LACKS: Mapping[Capability, str] = {
    Capability.EMPTY_CLUSTER: "it needs a cluster of its own, whose namespaces it may remove: omit --stack",
    Capability.PLANNED_SERVERS: "it is not made for a cluster, where the overlay configures servers and names",
    Capability.BARE_NETWORK: "it tests sim's policy engine on a network of its own, and nothing of the cluster",
    Capability.STOCK_SERVERS: "it starts a container of its own, and tests nothing of the cluster",
    Capability.POWER_LOSS: "on a cluster it is a drill of sim verify: --drills power-loss",
    Capability.POD_CHANGES: "it replaces containers itself, which on a cluster the controllers do (see kubernetes/*)",
}
_NODES_OF_AN_EMPTY_CLUSTER = 6
"""Two in each zone, so that losing a node is not the same as losing a zone."""


class Kubernetes(Backend):
    runtime = KUBERNETES
    noun = "cluster"
    one_at_a_time = True

    def lacks(self, topology: Topology) -> Mapping[Capability, str]:
        absent = ", ".join(kind for kind in topology.servers if kind in KINDS and not KINDS[kind].on_kubernetes)
        reason = f"it expects every documented server, and the rendered overlay has no {absent}"
        return {**_LACKS, Capability.EVERY_SERVER: reason} if absent else _LACKS

    def others(self) -> Sequence[Backend]:
        return (EmptyCluster(),)

    def kinds(self, topology: Topology, environment: EnvironmentName) -> set[ServerKind]:
        return {kind for kind in super().kinds(topology, environment) if KINDS[kind].on_kubernetes}

    def plan(self, file: TopologyFile, options: StackOptions) -> Plan:
        from sim.documented.kubernetes.planning import check_options, checked_plan

        check_options(options)
        return checked_plan(file, options)

    @contextmanager
    def start(self, request: StackRequest, show: ShowStartup, say: Say) -> Iterator[NewStack]:
        from sim.cluster.lifecycle import ClusterSpec, start_cluster
        from sim.documented.kubernetes.deploying import deploy_platform
        from sim.documented.kubernetes.planning import prepare_plan
        from sim.engine.connection import connect

        client = connect()
        name = request.options.name or self.new_name()
        plan_on = prepare_plan(client, request.file, request.options, say)
        with start_cluster(client, ClusterSpec(name, request.file.text), say) as running:
            plan = plan_on(running.cluster.subnet)
            try:
                with show(tuple(server.name for server in plan.servers)) as progress:
                    new = NewStack(deploy_platform(client, running, plan, request.options.images, progress))
            except SimError:
                running.keep = request.keep_on_failure
                if running.keep:
                    say(f"kept: cluster {name} (sim down --stack {name})")
                raise
            yield new
            running.keep = new.keep

    def find(self, name: str | None, topology_path: Path | None, say: Say) -> FoundStack:
        """The platform that ``sim up --on kubernetes`` has raised."""
        from sim.cluster.cluster import resolve_cluster_id
        from sim.cluster.lifecycle import open_with_real_nodes
        from sim.documented.kubernetes.deploying import saved_platform

        running = open_with_real_nodes(resolve_cluster_id(name), say)
        cluster = running.cluster
        topology = parse_topology(cluster.topology, f"the topology of cluster {cluster.id}")
        return FoundStack(cluster.id, TopologyFile(cluster.topology, topology), saved_platform(running).state.plan)

    @contextmanager
    def attach(self, found: FoundStack) -> Iterator[StackUnderTest]:
        from sim.cluster.agent_process import agent_unready
        from sim.cluster.lifecycle import open_cluster
        from sim.documented.kubernetes.deploying import heal_platform, open_platform
        from sim.engine.connection import connect

        running = open_cluster(found.name)
        if missing := agent_unready(running.cluster):
            again = f"sim cluster up --stack {found.name}"
            raise RigError(f"Cluster {found.name} has no working agent.", evidence=missing, next_step=again)
        with state.ownership(found.name):
            stack = open_platform(connect(), running)
            heal_platform(stack)
            yield stack

    def stacks(self) -> Sequence[str]:
        return cluster_state.remembered()

    def summary(self, name: str) -> StackSummary:
        """A cluster's servers are the control plane's programs and the agent."""
        from sim.cluster.cluster import load_cluster
        from sim.cluster.inspection.status import program_states
        from sim.engine.connection import connect

        states = list(program_states(connect(), load_cluster(name)).values())
        created_at = datetime.fromtimestamp(cluster_state.saved_file(name).stat().st_mtime, UTC)
        kept = cluster_state.is_kept(name)
        since = created_at.isoformat(timespec="seconds")
        kind = "(manifests)" if cluster_state.developed_in(name) else "(cluster)"
        return StackSummary(
            stack=name,
            environment=kind,
            servers=len(states),
            running=states.count("running"),
            kept=kept,
            created_at=since,
        )

    def remove(self, name: str) -> str:
        from sim.stacks.sweeping import remove_owned

        return remove_owned(name)


class EmptyCluster(Backend):
    """A cluster without the platform, for the scenarios about Kubernetes itself."""

    runtime = KUBERNETES
    noun = "cluster"
    one_at_a_time = True

    def lacks(self, topology: Topology) -> Mapping[Capability, str]:
        offered = {Capability.CLUSTER, Capability.EMPTY_CLUSTER}
        return dict.fromkeys(
            (capability for capability in Capability if capability not in offered), "an empty cluster has no servers"
        )

    def kinds(self, topology: Topology, environment: EnvironmentName) -> set[ServerKind]:
        return set()

    def plan(self, file: TopologyFile, options: StackOptions) -> Plan:
        from sim.documented.kubernetes.planning import check_options

        check_options(options)
        return replace(complete_plan(file, options.environment), servers=())

    @contextmanager
    def start(self, request: StackRequest, show: ShowStartup, say: Say) -> Iterator[NewStack]:
        from sim.cluster.lifecycle import ClusterSpec, start_cluster
        from sim.documented.kubernetes.under_test import BareCluster, ClusterAccess
        from sim.engine.connection import connect

        name = request.options.name or self.new_name()
        spec = ClusterSpec(name, request.file.text, nodes=_NODES_OF_AN_EMPTY_CLUSTER)
        with start_cluster(connect(), spec, say) as running:
            new = NewStack(BareCluster(ClusterAccess(running, request.file), request.options.environment))
            yield new
            running.keep = new.keep
