"""The memory limits on a target, which need no scheduler."""

from __future__ import annotations

import pytest

from sim.manifests.target.model import Target
from sim.support.object_id import ObjectId
from sim.support.settings.target_settings import NodePool
from sim.verify.checks.accepted.target.applied import Applied
from sim.verify.checks.accepted.target.memory import memory_results
from tests.unit.samples.audit_mistakes import workload
from tests.unit.verify.advice.following import inventory_in

_NODES = {ObjectId("", "Node", name): {"status": {"allocatable": {"memory": "4Gi"}}} for name in "ab"}


def _web(limit, replicas=1, kind="Deployment"):
    resources = f"resources: {{requests: {{memory: 100Mi}}, limits: {{memory: {limit}}}}}"
    return workload("web", resources, spec=f"replicas: {replicas}", kind=kind)


def _with_pod_of(owner, limit):
    owners = [{"apiVersion": "apps/v1", "kind": "Deployment", "name": owner}]
    pod = {
        "metadata": {"name": "one", "namespace": "shop", "ownerReferences": owners},
        "spec": {"containers": [{"resources": {"requests": {"memory": "1Gi"}, "limits": {"memory": limit}}}]},
    }
    return Target(objects={**_NODES, ObjectId("shop", "Pod", "one"): pod})


@pytest.mark.parametrize(
    ("target", "text", "status", "words"),
    [
        (_with_pod_of("db", "4Gi"), _web("2Gi", 4), "FAIL", "12.0 GiB, 150% of its nodes"),
        (_with_pod_of("db", "4Gi"), _web("2Gi", 2), "PASS", "100%"),
        (_with_pod_of("web", "4Gi"), _web("2Gi", 4), "PASS", "100%"),
        (_with_pod_of("db", "4Gi"), _web("3Gi", kind="DaemonSet"), "FAIL", "125%"),
        (_with_pod_of("db", "1Gi"), _web("6Gi"), "FAIL", "one pod may use 6.0 GiB"),
        (Target(pools=[NodePool(count=2, max_count=9, allocatable={"memory": "4Gi"})]), _web("4Gi", 3), "FAIL", "150%"),
        (Target(pools=[NodePool(count=3, max_count=9, allocatable={"memory": "4Gi"})]), _web("4Gi", 3), "PASS", "100%"),
        (Target(objects=_NODES), _web("1Gi"), "UNKNOWN", "no pods"),
        (Target(), _web("1Gi"), "UNKNOWN", "no node"),
        (_with_pod_of("db", "40Gi"), _web("1Gi", kind="Job"), "UNKNOWN", "no long-running pod"),
    ],
)
def test_limits_are_compared_with_the_nodes(tmp_path, target, text, status, words):
    (result,) = memory_results(target, Applied([inventory_in(tmp_path, text)]))
    assert (result.status, words in result.message) == (status, True), result.message
