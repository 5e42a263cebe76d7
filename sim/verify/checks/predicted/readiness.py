"""Without a readiness probe a pod gets requests from the moment its process starts."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import probe_number
from sim.result import Result, Rule, Severity, Step

EARLY_TRAFFIC = Rule(
    "traffic-before-ready",
    Step.ACCEPTED,
    Severity.WARNING,
    "A new pod gets requests before it can answer",
    promise="New pods get requests only once they can answer",
    finds="Step 1 warns of an application with several replicas that has no readiness probe, but a liveness probe that "
    "waits 10 s or more. It is an error if requests to a new, Ready pod fail in a drill; with one replica, a warning.",
    reason="Each rollout sends requests to pods that are still starting, and stops the old pods meanwhile.",
    mend="Add a readinessProbe that passes only once the application can serve requests.",
)
_SLOW_START_THRESHOLD_S = 10


def predict_early_traffic(inventory: Inventory) -> Iterator[Result]:
    """Finds replicated applications behind a Service that start slowly, and have no probe for that.

    The manifests themselves must say that it starts slowly: many programs listen at once.
    """
    served = {workload.id for service in inventory.services if not service.headless for workload in service.workloads}
    for workload in inventory.workloads:
        is_balanced = workload.id in served and workload.replicas > 1
        if not is_balanced or _waits_for_a_probe(workload) or not is_program(workload, inventory):
            continue
        container = workload.containers[0]
        if (delay_s := probe_number(container, "livenessProbe", "initialDelaySeconds")) >= _SLOW_START_THRESHOLD_S:
            yield EARLY_TRAFFIC.failed(
                workload.id,
                f"it has no readinessProbe, although its livenessProbe expects it to need {delay_s} s to start",
                place=inventory.locate(workload.id, *container.path, "livenessProbe"),
                facts=Facts.about(delay_s, replicas_of=[workload.id]),
            )


def _waits_for_a_probe(workload: Workload) -> bool:
    probes = ("readinessProbe", "startupProbe")
    return any(container.spec.get(probe) for container in workload.containers for probe in probes)
