"""A Service whose pods have no readiness probe."""

from __future__ import annotations

import pytest

from sim.verify.checks.predicted.readiness import missing_probes
from tests.unit.samples.audit_mistakes import service, workload
from tests.unit.verify.advice.following import inventory_in

_SERVICE = service("web")
_SLOW = "livenessProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 30}"


@pytest.mark.parametrize(
    ("text", "count"),
    [
        (workload("web") + _SERVICE, 1),
        (workload("web") + _SERVICE + _SERVICE.replace("{name: web, namespace", "{name: too, namespace"), 1),
        (workload("web", _SLOW) + _SERVICE, 1),
        (workload("web", "image: 'redis:7'", spec="replicas: 2") + _SERVICE, 1),
        (workload("web", "readinessProbe: {tcpSocket: {port: 8080}}") + _SERVICE, 0),
        (workload("web", "startupProbe: {tcpSocket: {port: 8080}}") + _SERVICE, 0),
        (workload("web", pod="readinessGates: [{conditionType: a}]") + _SERVICE, 0),
        (workload("web", _SLOW, spec="replicas: 2") + _SERVICE, 0),  # traffic-before-ready has it
        (workload("web", "image: 'redis:7'") + _SERVICE, 0),
        (workload("web", kind="Job") + _SERVICE, 0),
        (workload("web") + _SERVICE.replace("spec: {", "spec: {clusterIP: None, "), 0),
        (workload("web") + service("web", "port: 53, protocol: UDP"), 0),
        (workload("web"), 0),
    ],
)
def test_each_workload_that_gets_requests_too_early_is_one_warning(tmp_path, text, count):
    assert [result.severity for result in missing_probes(inventory_in(tmp_path, text))] == ["warning"] * count
