"""CloudNativePG."""

from __future__ import annotations

from pathlib import Path

from sim.cluster.operators.real.operator import RealOperator, read_objects
from sim.cluster.resources import DEPLOYMENTS, Object


def _objects(folder: Path) -> list[Object]:
    """Returns its makers' release, without its limit of a tenth of a core, which an unoptimised build would exceed."""
    upstream = read_objects(next(folder.glob("cnpg-*.yaml")))
    for found in upstream:
        if found["kind"] == DEPLOYMENTS.kind:
            del found["spec"]["template"]["spec"]["containers"][0]["resources"]["limits"]
    return upstream


OPERATOR = RealOperator(
    name="cloudnative-pg",
    product="CloudNativePG",
    groups=("postgresql.cnpg.io",),
    components=("cloudnative-pg", "cloudnative-pg-postgresql"),
    objects=_objects,
    canary={
        "apiVersion": "postgresql.cnpg.io/v1",
        "kind": "Cluster",
        "metadata": {"name": "sim-canary"},
        "spec": {"instances": 1, "storage": {"size": "1Gi"}},
    },
)
