"""``--deploy`` creates namespaces only under its guard, and removes those and nothing else."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager
from pathlib import Path

import pytest

from sim.cluster.drilled import Undo
from sim.cluster.ephemeral import preflight
from sim.cluster.ephemeral.cluster import POD_SECURITY, EphemeralCluster, ephemeral_cluster
from sim.cluster.ephemeral.removal import HOME_ROLE, remove, remove_dead_runs
from sim.cluster.ephemeral.site import DeploySite
from sim.cluster.probing.own_pods import ROLE
from sim.cluster.resources import CONFIG_MAPS, LEASES, NAMESPACES, PODS, VOLUMES, Object, uid_of
from sim.cluster.shared import lease
from sim.cluster.shared.limits import RunLimits
from sim.errors import BadInput, Refused, RigError
from sim.stacks.effects import NotAllowed, Stopped
from tests.unit.samples.api_server_stub import Request
from tests.unit.samples.stored_cluster import CREATED_AT, StoredCluster, stored_cluster

_HOME = "sim-deploy-0a1b2c"


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StoredCluster]:
    """The user has the namespace ``bank`` there, with one pod."""
    with stored_cluster(tmp_path, monkeypatch) as stored:
        stored.add(NAMESPACES, "", "bank")
        stored.add(PODS, "bank", "ledger")
        yield stored


def _deploying(name: str = "shop", labels: dict[str, str] | None = None) -> AbstractContextManager[EphemeralCluster]:
    return ephemeral_cluster(DeploySite("staging", RunLimits()), {name: labels or {}}, lambda _: None)


def _earlier_run(cluster: StoredCluster, name: str = _HOME, **metadata: object) -> Object:
    """Stores a run's home and its namespace ``shop`` with one pod. Returns the home."""
    home = cluster.add(NAMESPACES, "", name, {"labels": {ROLE: HOME_ROLE}, **metadata})
    cluster.add(NAMESPACES, "", "shop", {"ownerReferences": [{"uid": uid_of(home)}]})
    cluster.add(PODS, "shop", "web")
    cluster.add(LEASES, name, lease.NAME, spec={"renewTime": CREATED_AT})
    return home


def test_run_writes_only_to_its_own_namespaces_and_leaves_nothing(cluster: StoredCluster) -> None:
    before = dict(cluster.objects)
    with _deploying() as deployed:
        assert cluster.names(NAMESPACES) == ["bank", "shop", deployed.home]
        deployed.create(CONFIG_MAPS, {"metadata": {"namespace": "shop", "name": "settings"}})
        assert cluster.names(CONFIG_MAPS, "shop") == ["settings"]
        with pytest.raises(NotAllowed):
            deployed.create(CONFIG_MAPS, {"metadata": {"namespace": "bank", "name": "settings"}})
    assert cluster.objects == before


def test_namespaces_are_removed_after_ctrl_c(cluster: StoredCluster) -> None:
    with pytest.raises(KeyboardInterrupt), _deploying():
        raise KeyboardInterrupt
    assert cluster.names(NAMESPACES) == ["bank"]


def test_stopped_run_injects_no_fault_says_why_and_removes_its_namespaces(cluster: StoredCluster) -> None:
    said: list[str] = []
    undo = Undo("web is restarted", "/apis/apps/v1/namespaces/shop/deployments/web", ())
    with ephemeral_cluster(DeploySite("staging", RunLimits()), {"shop": {}}, said.append) as deployed:
        deployed.remember(undo)
        deployed.gate.stop("the test says so")
        with pytest.raises(Stopped):
            deployed.remember(undo)
    assert "Stopped: the test says so." in said
    assert cluster.names(NAMESPACES) == ["bank"]


def test_existing_namespace_is_neither_used_nor_removed(cluster: StoredCluster) -> None:
    before = dict(cluster.objects)
    with pytest.raises(BadInput, match="The namespace bank exists"), _deploying("bank"):
        pytest.fail("The run has started.")
    assert cluster.objects == before
    assert not [sent.path for sent in cluster.writes() if "/bank" in sent.path]


def test_cluster_that_rejects_namespaces_gets_no_other_request(cluster: StoredCluster) -> None:
    cluster.reject("POST", "/namespaces", 403)
    with pytest.raises(RigError, match="does not admit the namespace sim-deploy-"), _deploying():
        pytest.fail("The run has started.")
    assert [sent.path for sent in cluster.writes()] == [NAMESPACES.path()]


def test_no_namespace_for_workloads_is_created_unless_the_guard_watches(cluster: StoredCluster) -> None:
    cluster.guard_watches = False
    with pytest.raises(RigError, match="guard watches its Lease"), _deploying():
        pytest.fail("The run has started.")
    assert len([sent for sent in cluster.writes() if sent.path == NAMESPACES.path()]) == 1
    assert cluster.names(NAMESPACES) == ["bank"]


@pytest.mark.parametrize(("written", "enforced"), [("privileged", "baseline"), ("restricted", "restricted")])
def test_pod_security_is_at_least_baseline(cluster: StoredCluster, written: str, enforced: str) -> None:
    with _deploying(labels={POD_SECURITY: written}):
        assert cluster.objects[NAMESPACES.path("", "shop")]["metadata"]["labels"][POD_SECURITY] == enforced


def test_pods_are_gone_before_their_namespace_and_its_policies(cluster: StoredCluster) -> None:
    remove(cluster.api, _earlier_run(cluster))
    deleted = [sent.path for sent in cluster.writes() if sent.method == "DELETE"]
    assert deleted == [PODS.path("shop"), NAMESPACES.path("", "shop"), NAMESPACES.path("", _HOME)]
    assert cluster.names(NAMESPACES) == ["bank"]


def test_namespace_stays_while_its_pods_do_not_end(cluster: StoredCluster) -> None:
    """Without the namespace's NetworkPolicies they could reach the outside."""
    home = _earlier_run(cluster)
    cluster.reject("DELETE", "/pods", 200)
    with pytest.raises(RigError, match="not removed yet") as raised:
        remove(cluster.api, home)
    assert "stuck in Terminating" in raised.value.evidence
    assert cluster.names(NAMESPACES) == ["bank", "shop", _HOME]


def test_namespace_whose_name_another_has_taken_meanwhile_is_not_deleted(cluster: StoredCluster) -> None:
    def replace_shop(request: Request) -> None:
        if (request.method, request.path) == ("DELETE", NAMESPACES.path("", "shop")):
            cluster.add(NAMESPACES, "", "shop")

    home = _earlier_run(cluster)
    cluster.intercept = replace_shop
    remove(cluster.api, home)
    assert cluster.names(NAMESPACES) == ["bank", "shop"]


def test_rejected_removal_is_an_error(cluster: StoredCluster) -> None:
    home = _earlier_run(cluster)
    cluster.reject("DELETE", "/namespaces/shop", 403)
    with pytest.raises(Refused, match="rejected DELETE"):
        remove(cluster.api, home)


def test_only_a_remaining_volume_of_the_run_is_reported(cluster: StoredCluster) -> None:
    home = _earlier_run(cluster)
    in_shop = {"claimRef": {"namespace": "shop"}}
    cluster.add(VOLUMES, "", "older", {"creationTimestamp": "2020-01-01T00:00:00Z"}, spec=in_shop)
    cluster.add(VOLUMES, "", "of-the-bank", spec={"claimRef": {"namespace": "bank"}})
    cluster.add(VOLUMES, "", "of-the-run", spec=in_shop)
    with pytest.raises(RigError, match="not removed yet") as raised:
        remove(cluster.api, home)
    assert raised.value.evidence == "Still being deleted: PersistentVolume of-the-run."


def test_removal_needs_no_permission_to_list_volumes(cluster: StoredCluster) -> None:
    home = _earlier_run(cluster)
    cluster.reject("GET", "/persistentvolumes", 403)
    remove(cluster.api, home)
    assert cluster.names(NAMESPACES) == ["bank"]


@pytest.mark.parametrize(
    ("renews", "metadata", "left"),
    [
        (True, {}, ["bank", "shop", _HOME]),
        (False, {}, ["bank"]),
        (True, {"deletionTimestamp": CREATED_AT}, ["bank"]),
    ],
    ids=["alive", "dead", "being deleted"],
)
def test_only_a_run_that_has_ended_is_removed(
    cluster: StoredCluster, renews: bool, metadata: dict[str, str], left: list[str]
) -> None:
    def renew(request: Request) -> None:
        if renews and request.path == LEASES.path(_HOME, lease.NAME):
            cluster.objects[request.path]["spec"]["renewTime"] += " and later"

    _earlier_run(cluster, **metadata)
    cluster.intercept = renew
    remove_dead_runs(cluster.api, lambda _: None)
    assert cluster.names(NAMESPACES) == left


def test_sims_label_alone_does_not_make_a_namespace_a_dead_run(cluster: StoredCluster) -> None:
    _earlier_run(cluster, "payments")
    remove_dead_runs(cluster.api, lambda _: None)
    assert cluster.writes() == []


def test_missing_permission_is_named_before_anything_is_created(cluster: StoredCluster) -> None:
    preflight.require_permissions(cluster.api)
    cluster.denied = {"storageclasses"}
    with pytest.raises(BadInput, match=r"may not deploy .*storageclasses"):
        preflight.require_permissions(cluster.api)
    assert cluster.writes() == []
