"""The stand-in for Argo CD on a real API server, with the rendered Applications' sync policies."""

from __future__ import annotations

import random

import pytest
from click.testing import CliRunner
from sim.scenarios.kubernetes.checks import gitops as checks
from sim.scenarios.kubernetes.gitops_trial import trial

from sim.cli.cluster import sync
from sim.clock import SystemClock
from sim.cluster.gitops import asking
from sim.cluster.gitops.application import APPLICATIONS, NAMESPACE
from sim.cluster.running import RunningCluster
from sim.documented.kubernetes.under_test import BareCluster, ClusterAccess
from sim.history import History
from sim.scenario import ScenarioContext
from sim.topology.load import read_topology_file

_SHOWN = ("sync", "release", "extra", "replicas")


@pytest.fixture
def context(shared_cluster: RunningCluster) -> ScenarioContext:
    document = read_topology_file(None)
    bare = BareCluster(ClusterAccess(shared_cluster, document), "development")
    parts = (document.topology, bare.plan, bare.servers, bare.control, SystemClock(), random.SystemRandom())
    return ScenarioContext("gitops", *parts, History(), 0.0, given_cluster=bare.cluster)


def test_production_follows_git_and_development_waits_for_a_person(
    context: ScenarioContext, shared_cluster: RunningCluster
) -> None:
    with trial(context, "production") as one:
        one.look("created")
        one.edit_by_hand(checks.EDITED)
        one.scale(2)
        one.look("drifted")
        one.commit(checks.SECOND, extra=False)
        one.look("pruned")
        one.commit(checks.FIRST, min_ready_s=-1)
        one.look("refused")
        listed = shared_cluster.kubectl("get", "applications", "-n", NAMESPACE, one.name).stdout
        one.git("revert", "--no-edit", "HEAD")
        one.look("reverted")
    assert "stand-in for Argo CD" in listed
    assert "k8s/overlays/production/objects.yaml:" in listed
    assert "spec.minReadySeconds: Invalid value: -1" in listed

    with trial(context, "development") as one:
        command = [one.name, "--stack", shared_cluster.cluster.id]
        one.look("waiting")
        one.sync()
        one.commit(checks.SECOND, extra=False)
        assert "--prune deletes it: ConfigMap extra" in CliRunner().invoke(sync, command).output
        assert f"{one.name}: Synced at" in CliRunner().invoke(sync, [*command, "--prune"]).output
        remote = {"spec": {"source": {"repoURL": "https://git.invalid/shop.git"}}}
        shared_cluster.api.patch(APPLICATIONS, NAMESPACE, one.name, remote)
        status = asking.sync(shared_cluster.api, context.clock, one.name)
    assert not asking.succeeded(status)
    assert "not a repository on this machine" in status["conditions"][0]["message"]

    assert {o.detail["step"]: tuple(o.detail[key] for key in _SHOWN) for o in context.history.of("gitops")} == {
        "created": ("Synced", "first", True, 1),
        "drifted": ("Synced", "first", True, 2),
        "pruned": ("Synced", "second", False, 2),
        "refused": ("OutOfSync", "second", False, 2),
        "reverted": ("Synced", "second", False, 2),
        "waiting": ("OutOfSync", "", False, 0),
    }
