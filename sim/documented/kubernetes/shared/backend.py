"""The documented platform, deployed by its team in a cluster of theirs. sim changes none of its pods."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from sim.cluster.shared.limits import RunLimits
from sim.documented.backends.interface import Backend, FoundStack
from sim.documented.backends.preparing import StackOptions
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.kubernetes.shared.capabilities import LACKS
from sim.documented.record import KUBERNETES
from sim.documented.servers.kinds import KINDS
from sim.stacks.capabilities import Capability
from sim.stacks.effects import Effect
from sim.support.wording import Say
from sim.topology.load import TopologyFile, read_topology_file
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    from sim.cluster.shared.cluster import Authorization


@dataclass(frozen=True)
class NamedContext(Backend):
    environment: EnvironmentName
    limits: RunLimits
    say: Say
    disposable: tuple[str, ...] = ()

    runtime = KUBERNETES
    noun = "cluster"

    def lacks(self, topology: Topology) -> Mapping[Capability, str]:
        return LACKS

    def forbids(self, effect: Effect, namespaces: Iterable[str]) -> str:
        flags = " ".join(f"--disposable {name}" for name in dict.fromkeys(namespaces) if name not in self.disposable)
        if effect < Effect.CHANGES_USER_DATA or not flags:
            return ""
        return f"it may change your data, accounts or settings, and runs only with {flags}"

    def documented(self, file: TopologyFile) -> Plan:
        """Every server that the platform may have there, with the images that the topology names."""
        from sim.documented.backends.preparing import planner
        from sim.documented.kubernetes.planning import checked_plan
        from sim.documented.render.documented import documented_images

        options = StackOptions(environment=self.environment)
        on_a_cluster = checked_plan(file, options)
        plan = planner(file, options, documented_images(file.topology))(on_a_cluster.subnet)
        kept = {server.name for server in on_a_cluster.servers}
        return replace(plan, servers=tuple(server for server in plan.servers if server.name in kept), departures=())

    def authorization(self, name: str, plan: Plan) -> Authorization:
        from sim.cluster.api import Context, KubernetesApi
        from sim.cluster.shared.cluster import Authorization
        from sim.cluster.shared.consent import ask_consent
        from sim.documented.kubernetes.shared.stack import ACTIVITIES, namespaces_of

        consent = ask_consent(KubernetesApi(Context(name)), namespaces_of(plan), ACTIVITIES, self.disposable)
        return Authorization(consent, ACTIVITIES, self.limits)

    def find(self, name: str | None, topology_path: Path | None, say: Say) -> FoundStack:
        """Finds the stack, and only reads."""
        from sim.documented.kubernetes.shared.stack import as_it_runs

        file = read_topology_file(topology_path, say)
        plan = self.documented(file)
        authorization = self.authorization(str(name), plan)
        for namespace, why in authorization.consent.refused.items():
            say(f"skipped: the namespace {namespace}, because {why}")
        running = as_it_runs(plan, authorization.consent)
        visible = {server.kind for server in plan.servers if server.namespace in authorization.consent.namespaces}
        expected = frozenset(kind for kind in visible if KINDS[kind].on_kubernetes == "overlay")
        return FoundStack(str(name), file, running, expected - {server.kind for server in running.servers})

    @contextmanager
    def attach(self, found: FoundStack) -> Iterator[StackUnderTest]:
        from sim.documented.kubernetes.shared.stack import shared_stack

        with shared_stack(self.authorization(found.name, found.plan), found, self.say) as stack:
            yield stack
