"""An upgrade shows nothing about a new image that sim has replaced with a build of its own."""

from __future__ import annotations

import pytest

from sim.cluster.drilled import Provided
from sim.verdict import Fidelity
from sim.verify.upgrade.release import runs_own_build_of_a_new_image
from tests.unit.samples.verifications.verify_live_sample import inventory_of


def _pod(**images):
    spec = {"containers": [{"name": name, "image": image} for name, image in images.items()]}
    (workload,) = inventory_of(
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db", "namespace": "shop"}, "spec": spec}
    ).workloads
    return workload


@pytest.mark.parametrize("sidecar", [Provided(), None])
@pytest.mark.parametrize(("image", "expected"), [("postgres:17", True), ("postgres:16", False)])
def test_a_new_sidecar_neither_counts_as_a_new_server_image_nor_hides_one(image, sidecar, expected):
    provided = {"db": Provided(Fidelity.SAME_SOFTWARE), "stats": sidecar}
    assert runs_own_build_of_a_new_image(_pod(db="postgres:16"), _pod(db=image, stats="stats:1"), provided) is expected
