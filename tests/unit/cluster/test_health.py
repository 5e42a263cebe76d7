"""When a controller counts as rolled out."""

from __future__ import annotations

from typing import Any

import pytest

from sim.cluster.inspection.health import HEALTHY, PROGRESSING, health_of


@pytest.mark.parametrize(
    ("strategy", "updated", "health"),
    [
        ({"rollingUpdate": {"partition": 1}}, 1, PROGRESSING),
        ({"rollingUpdate": {"partition": 1}}, 2, HEALTHY),
        ({"rollingUpdate": {"partition": 1}}, 3, HEALTHY),
        ({"rollingUpdate": {"partition": 5}}, 0, HEALTHY),
        ({"rollingUpdate": {"partition": 0}}, 2, PROGRESSING),
        ({"type": "OnDelete"}, 0, HEALTHY),
    ],
)
def test_a_statefulset_waits_for_the_pods_from_its_partition(strategy: Any, updated: int, health: str) -> None:
    live = {
        "kind": "StatefulSet",
        "metadata": {"generation": 2},
        "spec": {"replicas": 3, "updateStrategy": strategy},
        "status": {"observedGeneration": 2, "replicas": 3, "availableReplicas": 3, "updatedReplicas": updated},
    }
    assert health_of(live) == health
