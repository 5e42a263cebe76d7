"""``sim run`` on Kubernetes: on clusters of the run's own, or on one that is up with the platform."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace

from sim.backends.containers import state
from sim.backends.containers.engine import connect
from sim.backends.kubernetes.agent_process import agent_unready
from sim.backends.kubernetes.cluster import resolve_cluster_id
from sim.backends.kubernetes.lifecycle import ClusterSpec, open_cluster, start_cluster
from sim.backends.kubernetes.platform.planning import KINDS_ON_A_CLUSTER, check_options, checked_plan, prepare_plan
from sim.backends.kubernetes.platform.raising import heal_platform, open_platform, raise_platform, saved_platform
from sim.backends.kubernetes.platform.stack import ClusterStack
from sim.backends.kubernetes.running import RunningCluster
from sim.backends.kubernetes.under_test import BareCluster, ClusterAccess
from sim.backends.preparing import StackOptions, TopologyFile, available_kinds
from sim.errors import RigError, SimError
from sim.record import Record
from sim.run.execution import Keep, Output, Run
from sim.run.kubernetes_selection import Selection, on_cluster
from sim.run.own_stack import after_own_stack
from sim.run.selection import applicable, needed_kinds
from sim.scenario import Scenario
from sim.topology.load import parse_topology

_BARE_NODES = 6
"""Two in each zone, so that losing a node is not the same as losing a zone."""

_Started = tuple[BareCluster | ClusterStack, Mapping[str, float]]


@dataclass(frozen=True, slots=True)
class OwnClusters:
    """A bare cluster for the scenarios that want one, then another with the platform for the rest."""

    file: TopologyFile
    options: StackOptions
    keep: Keep

    @property
    def environment(self) -> str:
        return self.options.environment

    def select(self, chosen: Sequence[Scenario]) -> Selection:
        """Raises BadInput for options and names that cannot work, and when no scenario is left."""
        check_options(self.options)
        kinds = available_kinds(self.file.topology, self.environment) & KINDS_ON_A_CLUSTER
        kept, left_out = _selection(self.file, self.environment, chosen, kinds, reused=False)
        if on_platform := [scenario for scenario in kept if scenario.cluster != "bare"]:
            checked_plan(self.file, self._options_for(on_platform))
        return kept, left_out

    def run(self, run: Run, output: Output) -> Record:
        bare = [scenario for scenario in run.scenarios if scenario.cluster == "bare"]
        rest = [scenario for scenario in run.scenarios if scenario.cluster != "bare"]
        with ExitStack() as opened:
            if bare and rest:
                run = opened.enter_context(after_own_stack(run, bare, self._bare(output), output.say))
            stack, durations = opened.enter_context(self._platform(rest, output) if rest else self._bare(output))
            record = replace(run, resets=True).on(stack, durations)
            if self.keep.after(record.verdict):
                _keep(stack.cluster.running, output)
        return record

    def _options_for(self, scenarios: Sequence[Scenario]) -> StackOptions:
        return replace(self.options, kinds=needed_kinds(scenarios, watched=False) & KINDS_ON_A_CLUSTER)

    @contextmanager
    def _bare(self, output: Output) -> Iterator[_Started]:
        began_s, spec = time.monotonic(), ClusterSpec(secrets.token_hex(4), self.file.text, nodes=_BARE_NODES)
        with start_cluster(connect(), spec, output.say) as running:
            stack = BareCluster(ClusterAccess(running, self.file), self.environment)
            yield stack, {"up_s": round(time.monotonic() - began_s, 3)}

    @contextmanager
    def _platform(self, scenarios: Sequence[Scenario], output: Output) -> Iterator[_Started]:
        client, began_s = connect(), time.monotonic()
        plan_on = prepare_plan(client, self.file, self._options_for(scenarios), output.say)
        prepared_s = time.monotonic()
        with start_cluster(client, ClusterSpec(secrets.token_hex(4), self.file.text), output.say) as running:
            plan = plan_on(running.cluster.subnet)
            try:
                with output.startup(tuple(server.name for server in plan.servers)) as progress:
                    stack = raise_platform(client, running, plan, self.options.images, progress)
            except SimError:
                if self.keep.policy != "never":
                    _keep(running, output)
                raise
            yield stack, {"images_s": round(prepared_s - began_s, 3), "up_s": round(time.monotonic() - prepared_s, 3)}


class ReusedCluster:
    """The platform that ``sim up --on kubernetes`` has raised. It stays up, and is not reset."""

    def __init__(self, running: RunningCluster) -> None:
        self._running = running

    @classmethod
    def named(cls, name: str | None) -> ReusedCluster:
        """That cluster, or the only one. Raises BadInput."""
        return cls(open_cluster(resolve_cluster_id(name)))

    @property
    def file(self) -> TopologyFile:
        text = self._running.cluster.topology
        return TopologyFile(text, parse_topology(text, f"the topology of cluster {self._running.cluster.id}"))

    @property
    def environment(self) -> str:
        return saved_platform(self._running).state.plan.environment

    def select(self, chosen: Sequence[Scenario]) -> Selection:
        """Raises BadInput when no scenario is left."""
        plan = saved_platform(self._running).state.plan
        return _selection(self.file, plan.environment, chosen, {server.kind for server in plan.servers}, reused=True)

    def run(self, run: Run, output: Output) -> Record:
        del output  # nothing starts
        cluster = self._running.cluster
        if missing := agent_unready(cluster):
            again = f"sim cluster up --stack {cluster.id}"
            raise RigError(f"Cluster {cluster.id} has no working nodes.", evidence=missing, next_step=again)
        with state.ownership(cluster.id):
            stack = open_platform(connect(), self._running)
            heal_platform(stack)
            return run.on(stack, {})


def _selection(
    file: TopologyFile, environment: str, chosen: Sequence[Scenario], kinds: set[str], *, reused: bool
) -> Selection:
    supported, unsupported = on_cluster(chosen, reused=reused)
    fitted = [scenario.on_a_cluster() for scenario in supported]
    kept, lacking = applicable(fitted, file.topology, environment, kinds, platform="platform on Kubernetes")
    return kept, (*lacking, *unsupported)


def _keep(running: RunningCluster, output: Output) -> None:
    running.keep = True
    output.say(f"kept: cluster {running.cluster.id} (sim cluster down --stack {running.cluster.id})")
