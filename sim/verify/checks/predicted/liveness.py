"""A liveness probe that asks another workload restarts every pod whenever that one is away."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache

from sim.facts import Facts
from sim.manifests.discover.connections.dependencies import dependencies, is_program, named_in, probe_text
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Container
from sim.support.wording import listed

CASCADE = Rule(
    "liveness-cascades",
    Step.ACCEPTED,
    Severity.WARNING,
    "A liveness probe restarts pods while a dependency is down",
    promise="Liveness probes tolerate a dependency's outage",
    finds="Step 1 warns of a liveness probe that calls another workload or requests a readiness path. It is an "
    "error if the probe restarts pods during the `outage` or `hang` drill.",
    reason="A restart does not bring the dependency back. All replicas go down together, and CrashLoopBackOff keeps "
    "them down after the dependency has recovered.",
    fix="Let the livenessProbe check only the process itself, and give calls to other servers a short timeout.",
)
# Spring Boot's sum of all health indicators, and paths that are made for readiness. Its own readiness group has none.
_CHECKS_DEPENDENCIES = re.compile(r".*/actuator/health/?|(?!.*/actuator/).*/(?:ready|readyz|readiness)/?")
_OWN_URL = re.compile(r"(?:localhost|127\.0\.0\.1)(?::[\w${}]+)?(/[\w/.-]*)")


def predict_cascades(inventory: Inventory) -> Iterator[Result]:
    """Finds liveness probes that ask another workload, or request a path that usually checks the servers."""
    servers = {server.workload.id for server in inventory.servers}
    all_dependencies = cache(lambda: dependencies(inventory))  # slow, and rarely needed
    for workload, container in _containers_with_liveness_probe(inventory):
        command = probe_text(container, "livenessProbe")
        asked = named_in(command, workload, container, inventory) if command else set()
        path = _requested_path(container, command)
        if asked:
            names = listed(dependency.name for dependency in asked)
            problem, facts = f"asks {names}", Facts.about(names)
        elif _CHECKS_DEPENDENCIES.fullmatch(path) and (needed := all_dependencies()[workload.id] & servers):
            names = listed(server.name for server in needed)
            problem, facts = f"requests {path}, which usually checks {names} too", Facts.about(path, names)
        else:
            continue
        yield CASCADE.failed(
            workload.id,
            f"the livenessProbe of container {container.name} {problem}",
            place=inventory.locate(workload.id, *container.path, "livenessProbe"),
            aspect=container.name,
            facts=facts,
        )


def _containers_with_liveness_probe(inventory: Inventory) -> Iterator[tuple[Workload, Container]]:
    """The containers of applications that keep running, and have one."""
    for workload in inventory.workloads:
        for container in workload.containers:
            has_probe = container.spec.get("livenessProbe")
            if has_probe and not workload.runs_to_completion and is_program(workload, inventory):
                yield workload, container


def _requested_path(container: Container, command: str) -> str:
    """The path that the probe requests from its own container, by ``httpGet`` or in its command."""
    if path := at(container.spec, "livenessProbe", "httpGet", "path"):
        return str(path)
    url = _OWN_URL.search(command)
    return url[1] if url else ""
