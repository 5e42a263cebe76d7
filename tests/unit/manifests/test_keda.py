"""A ScaledObject counts as the HPA that KEDA makes of it."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from sim.manifests.read.autoscalers import HPA
from sim.manifests.target.model import hpa_bounds
from sim.support.object_id import ObjectId
from sim.verify.checks.documented.platform import availability_differences
from sim.verify.deployment.adaptations import Supply, adapt
from tests.unit.samples.audit_mistakes import manifest, workload
from tests.unit.verify.advice.following import inventory_in, step_1

_WEB = ObjectId("shop", "Deployment", "web", "apps")
_PDB = manifest("PodDisruptionBudget", "web", "spec: {selector: {matchLabels: {app: web}}, minAvailable: 2}")
_REQUEST = "resources: {requests: {cpu: 1}}"


def _scaled(spec="", annotations="", target="name: web"):
    metadata = f"{{name: web, namespace: shop, annotations: {{{annotations}}}}}"
    body = f"spec: {{scaleTargetRef: {{{target}}}, {spec}}}"
    return f"---\napiVersion: keda.sh/v1alpha1\nkind: ScaledObject\nmetadata: {metadata}\n{body}\n"


@pytest.mark.parametrize(
    ("scaled", "bounds"),
    [
        (_scaled("minReplicaCount: 3, maxReplicaCount: 9"), (3, 9)),
        (_scaled("minReplicaCount: 3", target="name: web, kind: deployment"), (3, 100)),
        (_scaled("minReplicaCount: 0"), (1, 100)),
        (_scaled(), (1, 100)),
        (_scaled("minReplicaCount: 3", "autoscaling.keda.sh/paused-replicas: '2'"), (2, 2)),
        (_scaled("minReplicaCount: 3", "autoscaling.keda.sh/paused: 'true'"), None),
        (_scaled("minReplicaCount: 3", target="name: web, kind: StatefulSet"), None),
    ],
)
def test_the_live_steps_and_the_target_have_its_bounds(tmp_path, scaled, bounds):
    inventory = inventory_in(tmp_path, workload("web", spec="replicas: 7") + scaled)
    assert hpa_bounds(inventory.objects).get(_WEB) == bounds
    applied = adapt(inventory, Supply({"web:1": None})).objects
    assert list(applied) == [_WEB]
    assert applied[_WEB]["spec"]["replicas"] == (bounds[0] if bounds else 7)


@pytest.mark.parametrize(
    ("text", "rules"),
    [
        (workload("web") + _PDB + _scaled("minReplicaCount: 3"), []),
        (workload("web") + _PDB + _scaled("minReplicaCount: 2"), ["drain-blocked"]),
        (workload("web", spec="replicas: 3") + _PDB + _scaled(), ["drain-blocked", "replicas-reset"]),
        (workload("web") + _scaled("triggers: [{type: cpu, metricType: Utilization}]"), ["metric-without-request"]),
        (
            workload("web") + _scaled("triggers: [{type: cpu, metadata: {type: Utilization}}]"),
            ["metric-without-request"],
        ),
        (workload("web", _REQUEST) + _scaled("triggers: [{type: cpu, metricType: Utilization}]"), []),
        (workload("web") + _scaled("triggers: [{type: cpu, metricType: AverageValue}, {type: kafka}]"), []),
    ],
)
def test_the_rules_about_hpas_hold_for_it(tmp_path, text, rules):
    assert [result.rule.name for result in step_1(tmp_path, text)] == rules


@pytest.mark.parametrize(("fewest", "status"), [(2, "PASS"), (1, "FAIL")])
def test_it_stands_for_a_documented_hpa(tmp_path, fewest, status):
    documented = "minReplicas: 2, maxReplicas: 4, targetCPUUtilizationPercentage: 70, scaleTargetRef: {name: web}"
    trigger = "triggers: [{type: cpu, metricType: Utilization, metadata: {value: '70'}}]"
    sides = SimpleNamespace(
        documented=inventory_in(tmp_path, workload("web") + manifest(HPA, "web", f"spec: {{{documented}}}")),
        found=inventory_in(
            tmp_path, workload("web") + _scaled(f"minReplicaCount: {fewest}, maxReplicaCount: 4, {trigger}")
        ),
    )
    pair = SimpleNamespace(**{side: SimpleNamespace(workload=own.workloads[0]) for side, own in vars(sides).items()})
    assert [result.status for result in availability_differences(pair, sides)] == [status]
