"""Without a readiness probe a pod gets requests from the moment its process starts."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.connections.dependencies import is_program, main_container
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import probe_number
from sim.result import Result, Rule, Severity, Step
from sim.support.plain import at

EARLY_TRAFFIC = Rule(
    "traffic-before-ready",
    Step.ACCEPTED,
    Severity.WARNING,
    "A new pod gets requests before it can answer",
    promise="New pods get requests only once they can answer",
    finds="Step 1 warns of an application with several replicas that has no readiness probe, but a liveness probe that "
    "waits 10 s or more. It is an error if requests to a new, Ready pod fail in a drill; with one replica, a warning.",
    reason="Each rollout sends requests to pods that are still starting, and stops the old pods meanwhile.",
    fix="Add a readinessProbe that passes only once the application can serve requests.",
)
PROBE_MISSING = Rule(
    "readiness-probe-missing",
    Step.ACCEPTED,
    Severity.WARNING,
    "The pods of a Service have no readiness probe",
    promise="The pods of each Service have a readiness probe",
    finds="A Service with a cluster IP selects long-running pods without a readiness probe, a startup probe or a "
    "readiness gate. A server with a single pod is left out: no other pod could answer in its place.",
    reason="A pod is Ready as soon as its process starts. The Service sends it requests before it listens, and a "
    "rollout replaces working pods with ones that never do.",
    fix="Add a readinessProbe on the port that the Service targets: httpGet on a health path, or else tcpSocket.",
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


def missing_probes(inventory: Inventory) -> Iterator[Result]:
    """One finding for each workload, unless ``predict_early_traffic`` says more about it."""
    reported = {result.subject for result in predict_early_traffic(inventory)}
    for service in inventory.services:
        if service.headless or at(inventory.objects.get(service.id), "spec", "publishNotReadyAddresses"):
            continue
        for workload in service.workloads:
            if str(workload.id) in reported or not _needs_a_probe(workload, inventory):
                continue
            # Also with a wrong targetPort, or correcting that would bring a new finding.
            has_ports = any(container.ports for container in workload.containers)
            if any(port.protocol == "TCP" and (has_ports or port.target_in(workload)) for port in service.ports):
                reported.add(str(workload.id))
                yield PROBE_MISSING.failed(
                    workload.id,
                    f"Service {service.id.name} sends requests to its pods as soon as they have started",
                    place=inventory.locate(workload.id, *main_container(workload).path),
                )


def _needs_a_probe(workload: Workload, inventory: Inventory) -> bool:
    """An operator gives its pods probes of its own."""
    if workload.id.kind not in {"Deployment", "StatefulSet", "DaemonSet"} or workload.created_for:
        return False
    if not workload.replicas or all(container.init for container in workload.containers):
        return False
    if _waits_for_a_probe(workload) or workload.spec.get("readinessGates"):
        return False
    return workload.replicas > 1 or is_program(workload, inventory)


def _waits_for_a_probe(workload: Workload) -> bool:
    probes = ("readinessProbe", "startupProbe")
    return any(container.spec.get(probe) for container in workload.containers for probe in probes)
