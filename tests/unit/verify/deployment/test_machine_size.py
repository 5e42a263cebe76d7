"""Requests beyond the free memory are a warning. Only what is certain to fail keeps a deployment from starting."""

from __future__ import annotations

import pytest

from sim.errors import RigError
from sim.verify.deployment.machine_size import demand_of, require_room, shortage_of
from tests.unit.samples.verifications.verify_live_sample import cron_job, deployment, env, inventory_of

_GIB = 2**30
_MACHINE_BYTES = 16 * _GIB


def _demand(*objects):
    return demand_of(inventory_of(*objects).workloads)


def _memory(size, kind="requests"):
    return {"resources": {kind: {"memory": size}}}


def test_large_requests_are_a_warning_that_names_the_largest():
    demand = _demand(deployment("web", **_memory("4Gi")), deployment("search", replicas=3, **_memory("16Gi")))
    require_room(demand, _MACHINE_BYTES)
    warning = shortage_of(demand, _MACHINE_BYTES)
    assert "request 52.0 GiB" in warning
    assert "has 15.5 GiB for them (search: 48.0 GiB, web: 4.0 GiB)" in warning
    assert shortage_of(demand, 64 * _GIB) == ""


@pytest.mark.parametrize(
    ("workload", "gibibytes"),
    [
        (deployment("web", **_memory("2Gi", "limits")), 2),
        (deployment("web", resources={"requests": {"memory": "1Gi"}, "limits": {"memory": "64Gi"}}), 1),
        (deployment("web", replicas=2, pod=_memory("3Gi")), 6),
        ({**deployment("agent", **_memory("1Gi")), "kind": "DaemonSet"}, 3),
        (deployment("web", replicas=0, **_memory("64Gi")), 0),
        (deployment("web", pod={"initContainers": [{"name": "prepare", "image": "a", **_memory("64Gi")}]}), 0),
        (cron_job("report", **_memory("64Gi")), 0),
        (deployment("web", **_memory("lots")), 0),
    ],
)
def test_what_counts_as_requested(workload, gibibytes):
    assert _demand(workload).requested_bytes.total() == gibibytes * _GIB


def test_a_stand_in_takes_nothing():
    workloads = inventory_of(deployment("web", env=env(ES_JAVA_OPTS="-Xms30g"), **_memory("64Gi"))).workloads
    demand = demand_of(workloads, lambda _workload, _container: True)
    require_room(demand, _MACHINE_BYTES)
    assert shortage_of(demand, _MACHINE_BYTES) == ""


@pytest.mark.parametrize("variables", [{"ES_JAVA_OPTS": "-Xms8g -Xmx8g"}, {"OPTS": "-Xms8192M -XX:+AlwaysPreTouch"}])
def test_heaps_that_are_filled_at_the_start_must_fit(variables):
    require_room(_demand(deployment("search", env=env(**variables))), _MACHINE_BYTES)
    with pytest.raises(RigError, match=r"at least 16\.5 GiB") as refusal:
        require_room(_demand(deployment("search", replicas=2, env=env(**variables))), _MACHINE_BYTES)
    assert refusal.value.evidence == "search: 16.0 GiB"


@pytest.mark.parametrize("variables", [{"JAVA_OPTS": "-Xms30g"}, {"ES_JAVA_OPTS": "-Xms30g -XX:-AlwaysPreTouch"}])
def test_a_heap_that_is_only_reserved_need_not(variables):
    assert _demand(deployment("web", env=env(**variables))).heap_bytes.total() == 0


def test_each_pod_needs_an_address():
    require_room(_demand(deployment("web", replicas=220)), _MACHINE_BYTES)
    with pytest.raises(RigError, match="has 221 pods"):
        require_room(_demand(deployment("web", replicas=220), deployment("api")), _MACHINE_BYTES)
