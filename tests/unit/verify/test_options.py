"""What the options allow in each kind of cluster, before there is one."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from sim.cluster.ephemeral.cluster import EphemeralCluster
from sim.cluster.own_cluster import OwnCluster
from sim.cluster.shared.cluster import SharedCluster
from sim.verify.options import LiveOptions


@pytest.mark.parametrize(
    ("options", "kind", "allowed"),
    [
        (LiveOptions(), OwnCluster, {"deploys_workloads", "may_change_workloads", "controls_nodes"}),
        (LiveOptions(deploy=Mock()), EphemeralCluster, {"deploys_workloads", "may_change_workloads"}),
        (LiveOptions(shared=Mock()), SharedCluster, set()),
    ],
)
def test_options_and_cluster_agree_on_what_sim_may_do(options, kind, allowed, monkeypatch):
    monkeypatch.setattr("sim.cluster.own_cluster.NodeImages", Mock())
    monkeypatch.setattr("sim.cluster.own_cluster.NodePods", Mock())
    authorization = Mock(**{"consent.namespaces": ()})
    cluster = kind(Mock(), Mock(), Mock()) if kind is OwnCluster else kind(Mock(), authorization, Mock(), Mock())

    assert cluster.capabilities == options.capabilities
    names = ("deploys_workloads", "may_change_workloads", "controls_nodes")
    assert {name for name in names if getattr(cluster.capabilities, name)} == allowed
