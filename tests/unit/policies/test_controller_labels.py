"""Policies select pods by the labels that Kubernetes adds to them, too."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.unit.samples.policies.policy_sample import Manifest, loaded, policy

_POD_NAME = "statefulset.kubernetes.io/pod-name"


def _workload(version: str, kind: str, **spec: Any) -> Manifest:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "w"}, "spec": {"template": {}, **spec}}


def _replicated(kind: str, **spec: Any) -> Manifest:
    return _workload("apps/v1", kind, replicas=2, selector={}, **spec)


@pytest.mark.parametrize(
    ("workload", "labels", "selected"),
    [
        (_replicated("StatefulSet"), {_POD_NAME: "w-0"}, ["w-0"]),
        (_replicated("StatefulSet"), {"apps.kubernetes.io/pod-index": "1"}, ["w-1"]),
        (_replicated("StatefulSet", ordinals={"start": 5}), {_POD_NAME: "w-6"}, ["w-6"]),
        (_replicated("Deployment"), {_POD_NAME: "w-0"}, []),
        (_workload("batch/v1", "Job"), {"job-name": "w"}, ["w-0"]),
        (_workload("batch/v1", "Job"), {"batch.kubernetes.io/job-name": "w"}, ["w-0"]),
        (_workload("batch/v1", "Job", manualSelector=True), {"job-name": "w"}, []),
    ],
)
def test_policy_selects_pods_by_the_labels_of_their_controller(
    workload: Manifest, labels: dict[str, str], selected: list[str], tmp_path: Path
) -> None:
    cluster = loaded(tmp_path, [workload, policy("default", "p", podSelector={"matchLabels": labels})]).cluster
    (only,) = cluster.policies
    assert [pod.name for pod in cluster.pods if pod.name.startswith("w-") and only.selects(pod)] == selected


def test_peer_is_found_by_a_label_of_its_controller_and_needs_no_placeholder(tmp_path: Path) -> None:
    peer = {"podSelector": {"matchExpressions": [{"key": _POD_NAME, "operator": "In", "values": ["w-1"]}]}}
    cluster = loaded(tmp_path, [_replicated("StatefulSet"), policy("default", "p", ingress=[{"from": [peer]}])]).cluster
    assert [pod.labels for pod in cluster.pods] == [{_POD_NAME: "w-0"}, {_POD_NAME: "w-1"}]
