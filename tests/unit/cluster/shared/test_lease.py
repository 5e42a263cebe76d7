"""``--context`` holds its namespaces by a Lease: one run at a time, under a guard, and nothing of it stays."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from sim.cluster.drilled import Undo
from sim.cluster.probing import own_pods
from sim.cluster.resources import DEPLOYMENTS, LEASES, NAMESPACES, PODS, Object
from sim.cluster.shared import guarding, lease
from sim.cluster.shared.cluster import Authorization, SharedCluster, shared_cluster
from sim.cluster.shared.consent import ALLOWED, LABEL, Consent
from sim.cluster.shared.gate import Gate
from sim.cluster.shared.limits import RunLimits
from sim.documented.kubernetes.shared.safeguard import ContextSafeguard
from sim.errors import Refused, RigError
from sim.stacks.effects import Stopped
from tests.unit.samples.api_server_stub import Request
from tests.unit.samples.stored_cluster import CREATED_AT, StoredCluster, stored_cluster

_CONSENT = Consent("staging", "", {"shop": "uid-of-shop"}, {}, {}, ())
_LEASE = LEASES.path("shop", lease.NAME)
_SCALE_UP = Undo(
    "web has 2 replicas", DEPLOYMENTS.path("shop", "web"), [{"op": "replace", "path": "/spec/replicas", "value": 2}]
)
_GUARDS_ROLE = guarding.CLUSTER_ROLES.path("", "sim-guard-0a1b2c")


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StoredCluster]:
    with stored_cluster(tmp_path, monkeypatch) as stored:
        stored.add(NAMESPACES, "", "shop", {"uid": "uid-of-shop", "labels": {LABEL: ALLOWED}})
        stored.add(DEPLOYMENTS, "shop", "web", spec={"replicas": 1})
        yield stored


@pytest.fixture
def said() -> list[str]:
    return []


def _running(
    cluster: StoredCluster, said: list[str], consent: Consent = _CONSENT, limits: RunLimits | None = None
) -> AbstractContextManager[SharedCluster]:
    return shared_cluster(cluster.api, Authorization(consent, (), limits or RunLimits()), said.append)


def _lease_of_another(cluster: StoredCluster, **duties: object) -> Object:
    annotations = {lease.DUTIES: json.dumps({"namespace_uid": "uid-of-shop", **duties})}
    spec = {"holderIdentity": "ada@laptop", "renewTime": CREATED_AT}
    return cluster.add(LEASES, "shop", lease.NAME, {"annotations": annotations}, spec=spec)


def _held(cluster: StoredCluster) -> tuple[Gate, lease.Hold]:
    """With the Lease taken, and no thread that renews it."""
    gate = Gate(_CONSENT, RunLimits())
    hold = lease.Hold(cluster.api.behind(gate), gate, _CONSENT)
    hold.take("shop", lambda _: None)
    return gate, hold


def _renew_once(hold: lease.Hold) -> None:
    hold.keep(Mock(wait=Mock(side_effect=[False, True])))


def test_guard_may_patch_only_the_labelled_nodes_and_nothing_of_sims_stays(
    cluster: StoredCluster, said: list[str]
) -> None:
    before = dict(cluster.objects)
    with _running(cluster, said, replace(_CONSENT, nodes=("drill-1",))):
        (name,) = cluster.names(guarding.CLUSTER_ROLES)
        rules = cluster.objects[guarding.CLUSTER_ROLES.path("", name)]["rules"]
        assert [(rule["resources"], rule["resourceNames"]) for rule in rules] == [
            (["nodes"], ["drill-1"]),
            (["clusterroles"], [name]),
        ]
    assert cluster.objects == before


def test_nothing_outside_of_the_namespace_is_created_without_labelled_nodes(
    cluster: StoredCluster, said: list[str]
) -> None:
    with _running(cluster, said):
        assert cluster.names(DEPLOYMENTS, "shop") == ["sim-guard", "web"]
    assert all("/namespaces/shop/" in sent.path for sent in cluster.writes())


def test_run_does_not_start_unless_the_guard_watches(cluster: StoredCluster, said: list[str]) -> None:
    before, cluster.guard_watches = dict(cluster.objects), False
    with pytest.raises(RigError, match="guard watches its Lease"), _running(cluster, said):
        pytest.fail("The run has started.")
    assert cluster.objects == before


def test_fault_is_in_the_lease_while_it_lasts_and_none_begins_after_a_stop(
    cluster: StoredCluster, said: list[str]
) -> None:
    def stored_undos() -> list[Object]:
        return lease.leftovers_in(lease.duties_of(cluster.objects[_LEASE]))

    with _running(cluster, said) as shared:
        shared.remember(_SCALE_UP)
        assert stored_undos() == [asdict(_SCALE_UP)]
        shared.forget(_SCALE_UP)
        shared.gate.stop("the test says so")
        with pytest.raises(Stopped):
            shared.remember(_SCALE_UP)
        assert stored_undos() == []
    assert "Stopped: the test says so." in said


def test_no_process_is_stopped_and_no_pods_network_is_changed(cluster: StoredCluster, said: list[str]) -> None:
    with _running(cluster, said) as shared:
        with pytest.raises(RigError, match="does not stop processes"):
            shared.freeze({}, {}, frozen=True)
        with pytest.raises(RigError, match="does not change a pod's network"):
            shared.in_network({}, ["nft", "list", "ruleset"])


@pytest.mark.parametrize(("given", "expected"), [(None, 1000650000), (1234, 1234)])
def test_sims_pods_run_as_the_given_user_or_else_as_the_one_that_openshift_allots(
    cluster: StoredCluster, said: list[str], given: int | None, expected: int
) -> None:
    allotted = {"openshift.io/sa.scc.uid-range": "1000650000/10000"}
    cluster.objects[NAMESPACES.path("", "shop")]["metadata"]["annotations"] = allotted
    pod = {"metadata": own_pods.named("load", "shop"), "spec": own_pods.pod_spec("python", ["true"])}
    with _running(cluster, said, limits=RunLimits(probe_user=given)) as shared:
        (container,) = shared.create(PODS, pod)["spec"]["containers"]
    assert container["securityContext"]["runAsUser"] == expected


def test_run_that_renews_its_lease_keeps_a_second_one_out(cluster: StoredCluster, said: list[str]) -> None:
    theirs = _lease_of_another(cluster, undo=[asdict(_SCALE_UP)])

    def renew(_: Request) -> None:
        theirs["spec"]["renewTime"] += " and later"

    cluster.intercept = renew
    with pytest.raises(RigError, match="ada@laptop is running a drill"), _running(cluster, said):
        pytest.fail("The run has started.")
    assert cluster.writes() == []


@pytest.mark.parametrize(("disposable", "replicas"), [({"shop"}, 2), (set(), 1)])
def test_dead_runs_fault_is_undone_as_far_as_this_run_has_consent(
    cluster: StoredCluster, said: list[str], disposable: set[str], replicas: int
) -> None:
    _lease_of_another(cluster, undo=[asdict(_SCALE_UP)])
    with _running(cluster, said, replace(_CONSENT, disposable=frozenset(disposable))):
        assert cluster.objects[_SCALE_UP.path]["spec"]["replicas"] == replicas
    assert ("healed: web has 2 replicas" in said) is bool(disposable)


def test_dead_runs_fault_on_a_workload_that_is_gone_is_forgotten(cluster: StoredCluster, said: list[str]) -> None:
    _lease_of_another(cluster, undo=[asdict(_SCALE_UP)])
    del cluster.objects[_SCALE_UP.path]
    with _running(cluster, said, replace(_CONSENT, disposable=frozenset({"shop"}))) as shared:
        assert shared.hold.leftovers() == []
    assert not [line for line in said if "web" in line]


@pytest.mark.parametrize("annotation", [json.dumps({"namespace_uid": "other", "undo": [asdict(_SCALE_UP)]}), "{ torn"])
def test_lease_from_another_cluster_or_unreadable_changes_nothing(
    cluster: StoredCluster, said: list[str], annotation: str
) -> None:
    _lease_of_another(cluster)["metadata"]["annotations"][lease.DUTIES] = annotation
    with pytest.raises(RigError, match="heals nothing"), _running(cluster, said):
        pytest.fail("The run has started.")
    assert cluster.writes() == []


@pytest.mark.parametrize(("status", "is_reported"), [(403, True), (404, False)])
def test_dead_runs_cluster_role_is_reported_only_if_it_stays(
    cluster: StoredCluster, said: list[str], status: int, is_reported: bool
) -> None:
    _lease_of_another(cluster, delete=[_GUARDS_ROLE])
    cluster.reject("DELETE", _GUARDS_ROLE, status)
    with _running(cluster, said):
        assert any("kubectl delete clusterrole sim-guard-0a1b2c" in line for line in said) is is_reported


@pytest.mark.parametrize(("status", "message"), [(409, "Another drill has just started"), (403, "rejected POST")])
def test_run_that_does_not_get_the_lease_creates_nothing(
    cluster: StoredCluster, said: list[str], status: int, message: str
) -> None:
    cluster.reject("POST", "/leases", status)
    with pytest.raises((RigError, Refused), match=message), _running(cluster, said):
        pytest.fail("The run has started.")
    assert [sent.path for sent in cluster.writes()] == [LEASES.path("shop")]


def test_run_stops_when_the_owner_removes_the_label(cluster: StoredCluster) -> None:
    gate, hold = _held(cluster)
    _renew_once(hold)
    gate.raise_if_stopped()
    del cluster.objects[NAMESPACES.path("", "shop")]["metadata"]["labels"]
    _renew_once(hold)
    with pytest.raises(Stopped, match="shop has lost its label"):
        gate.raise_if_stopped()


@pytest.mark.parametrize(("unrenewed_s", "stops"), [(3.0, False), (11.0, True)])
def test_run_stops_before_a_lease_that_it_cannot_renew_expires(
    cluster: StoredCluster, monkeypatch: pytest.MonkeyPatch, unrenewed_s: float, stops: bool
) -> None:
    gate, hold = _held(cluster)
    cluster.objects[_LEASE]["spec"]["holderIdentity"] = "guard"
    monkeypatch.setattr(lease, "SystemClock", lambda: Mock(now_s=Mock(side_effect=[0.0, unrenewed_s])))
    _renew_once(hold)
    with pytest.raises(Stopped, match="Lease is lost") if stops else nullcontext():
        gate.raise_if_stopped()


def test_lease_that_is_anothers_by_now_is_not_deleted(cluster: StoredCluster, said: list[str]) -> None:
    _, hold = _held(cluster)
    theirs = _lease_of_another(cluster)
    hold.release(said.append)
    assert cluster.objects[_LEASE] is theirs
    assert lease.duties_of(theirs) == {"namespace_uid": "uid-of-shop"}


@pytest.mark.parametrize(("status", "evidence"), [(403, "rejected DELETE"), (200, "still being deleted")])
def test_objects_that_are_not_removed_are_an_error(
    cluster: StoredCluster, said: list[str], status: int, evidence: str
) -> None:
    _, hold = _held(cluster)
    cluster.reject("DELETE", _LEASE, status)
    with pytest.raises(RigError, match="objects are not removed") as raised:
        hold.release(said.append)
    assert evidence in raised.value.evidence


def test_change_is_not_made_unless_its_undo_is_in_the_lease(cluster: StoredCluster) -> None:
    gate, hold = _held(cluster)
    safeguard, undo = ContextSafeguard(gate, hold, {}), Mock()
    with safeguard.undoing("the queue is deleted", undo):
        assert lease.duties_of(cluster.objects[_LEASE])["open"] == [{"what": "the queue is deleted"}]
    cluster.reject("PATCH", _LEASE, 403)
    with pytest.raises(Refused), safeguard.undoing("the queue is deleted", undo):
        pytest.fail("The change was made.")
    assert (undo.call_count, hold.leftovers()) == (1, [])
