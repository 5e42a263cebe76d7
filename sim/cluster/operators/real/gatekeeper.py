"""Gatekeeper."""

from __future__ import annotations

from pathlib import Path

from sim.cluster.operators.real.operator import RealOperator, read_objects
from sim.cluster.resources import DEPLOYMENTS, Object, name_of


def _objects(folder: Path) -> list[Object]:
    """Returns its makers' manifests, with one replica, and time for a busy machine.

    A late answer would admit the pod.
    """
    upstream = read_objects(folder / "gatekeeper.yaml")
    for found in upstream:
        if found["kind"] == DEPLOYMENTS.kind:
            found["spec"]["replicas"] = 1
            container = found["spec"]["template"]["spec"]["containers"][0]
            container["image"] = "sim/gatekeeper"
            container["livenessProbe"]["failureThreshold"] = 12
            container["readinessProbe"]["timeoutSeconds"] = 10
            found["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 5
        for webhook in found.get("webhooks", ()):
            webhook["timeoutSeconds"] = 20
    upstream.sort(
        key=lambda found: name_of(found) == "gatekeeper-audit"
    )  # it exits until the webhook has a certificate
    return [found for found in upstream if found["kind"] != "PodDisruptionBudget"]  # it would block every drain


OPERATOR = RealOperator(
    name="gatekeeper",
    product="Gatekeeper",
    groups=("templates.gatekeeper.sh", "constraints.gatekeeper.sh"),
    components=("gatekeeper",),
    objects=_objects,
    canary={"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "sim-canary"}},
)
