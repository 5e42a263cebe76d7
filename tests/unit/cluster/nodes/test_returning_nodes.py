"""The controllers start only when no node would make them evict its pods."""

import pytest

from sim.cluster.lifecycle import _place_in_stop
from sim.cluster.nodes.readiness import not_back


@pytest.mark.parametrize(
    ("conditions", "is_back"),
    [
        ([{"type": "Ready", "status": "True", "lastHeartbeatTime": "2027-01-08T10:00:05Z"}], True),
        ([{"type": "Ready", "status": "True", "lastHeartbeatTime": "2027-01-08T09:59:58Z"}], False),
        ([{"type": "Ready", "status": "False", "lastHeartbeatTime": "2027-01-08T10:00:05Z"}], False),
        ([], False),
    ],
)
def test_a_node_is_back_once_it_has_reported_ready_since_its_start_whoever_has_started_it(conditions, is_back):
    node = {"metadata": {"name": "node-1"}, "status": {"conditions": conditions}}
    assert (not_back([node], {"node-1": "2027-01-08T10:00:00.123456789Z"}) is None) is is_back


def test_nobody_waits_for_a_node_that_is_switched_off():
    assert not_back([{"metadata": {"name": "node-1"}, "status": {}}], {}) is None


def test_the_controllers_stop_before_the_nodes_and_etcd_stops_last():
    names = ["sim-a-etcd", "sim-a-node-1", "sim-a-kube-controller-manager"]
    assert sorted(names, key=_place_in_stop) == names[::-1]
