"""A liveness probe that asks another workload restarts every pod whenever that one is away."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.containers import at
from sim.manifests.discover.dependencies import dependencies, is_program, named_in, probe_text
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step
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
    mend="Let the livenessProbe check only the process itself, and give calls to other servers a short timeout.",
)
# Spring Boot's sum of all health indicators, and paths that are made for readiness. Its own readiness group has none.
_CHECKS_DEPENDENCIES = re.compile(r".*/actuator/health/?|(?!.*/actuator/).*/(?:ready|readyz|readiness)/?")
_OWN_URL = re.compile(r"(?:localhost|127\.0\.0\.1)(?::[\w${}]+)?(/[\w/.-]*)")


def predict_cascades(inventory: Inventory) -> Iterator[Result]:
    probed = [
        (workload, container)
        for workload in inventory.workloads
        for container in workload.containers
        if container.spec.get("livenessProbe") and not workload.runs_to_completion and is_program(workload, inventory)
    ]
    servers, named = {each.workload.id for each in inventory.servers}, None
    for workload, container in probed:
        text, path = probe_text(container, "livenessProbe"), at(container.spec, "livenessProbe", "httpGet", "path")
        path = path or next(iter(_OWN_URL.findall(text)), "")
        asked, message = named_in(text, workload, container, inventory) if text else set(), ""
        if asked:
            message = f"asks {listed(each.name for each in asked)}"
        elif _CHECKS_DEPENDENCIES.fullmatch(str(path)):
            named = named or dependencies(inventory)
            if needed := named[workload.id] & servers:
                message = f"requests {path}, which usually checks {listed(each.name for each in needed)} too"
        if message:
            yield CASCADE.failed(
                workload.id,
                f"the livenessProbe of container {container.name} {message}",
                place=inventory.locate(workload.id, *container.path, "livenessProbe"),
                aspect=container.name,
            )
