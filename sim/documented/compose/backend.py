"""A Compose project that the user has started. sim reads it, and changes none of its containers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from sim.documented.backends.interface import Backend, FoundStack
from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.compose.capabilities import LACKS
from sim.stacks.capabilities import Capability
from sim.support.redaction import GATE
from sim.support.wording import Say
from sim.topology.load import read_topology_file
from sim.topology.model import Topology


class Compose(Backend):
    runtime = "docker"
    noun = "Compose project"
    concurrent = True

    def lacks(self, topology: Topology) -> Mapping[Capability, str]:
        return LACKS

    def find(self, name: str | None, topology_path: Path | None, say: Say) -> FoundStack:
        """By its folder or name. A project does not contain the topology from which it was rendered."""
        from sim.documented.compose.project import find_project
        from sim.engine.connection import connect

        file = read_topology_file(topology_path, say)
        project = find_project(connect(), name or ".")
        plan = planner(file, StackOptions(environment=project.environment), project.images())(project.subnet)
        running = project.as_it_runs(plan)
        rendered = frozenset(server.kind for server in plan.servers if not server.container_logs)
        return FoundStack(name or ".", file, running, rendered - {server.kind for server in running.servers})

    @contextmanager
    def attach(self, found: FoundStack) -> Iterator[StackUnderTest]:
        from sim.documented.compose.project import find_project
        from sim.documented.compose.stack import ComposeStack
        from sim.engine.connection import connect

        client = connect()
        project = find_project(client, found.name)
        secrets = project.secrets(found.plan)
        GATE.learn(secrets.values())
        yield ComposeStack(client, project, found.plan, secrets)
