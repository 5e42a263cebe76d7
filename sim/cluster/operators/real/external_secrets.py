"""The External Secrets Operator."""

from __future__ import annotations

from pathlib import Path

from sim.cluster.operators.real.operator import RealOperator, read_objects, service_account
from sim.cluster.probing.containers import restricted_context
from sim.cluster.resources import Object


def _objects(folder: Path) -> list[Object]:
    """Returns the operator's objects, without the webhook, which only validates."""
    name = "external-secrets"
    own, labels = {"name": name, "namespace": name}, {"app.kubernetes.io/name": name}
    container = {
        "name": name,
        "image": f"sim/{name}",
        "args": ["--concurrent=4"],
        "securityContext": restricted_context(),
        "resources": {"requests": {"cpu": "250m"}},  # without any, the pods that start would starve it
    }
    pod = {"metadata": {"labels": labels}, "spec": {"serviceAccountName": name, "containers": [container]}}
    return [
        *read_objects(folder / "bundle.yaml"),
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}},
        *service_account(name, name, cluster_role="cluster-admin"),
        {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": own,
            "spec": {"selector": {"matchLabels": labels}, "template": pod},
        },
    ]


OPERATOR = RealOperator(
    name="external-secrets",
    product="the External Secrets Operator",
    groups=("external-secrets.io",),
    components=("external-secrets",),
    objects=_objects,
)
