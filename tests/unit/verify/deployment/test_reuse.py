"""``--reuse`` deletes what the manifests no longer have from the kept cluster, but nothing that holds data."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from sim.clock import SteppedClock
from sim.cluster.applying import Applier
from sim.cluster.resources import (
    CLAIMS,
    CONFIG_MAPS,
    NAMESPACES,
    PODS,
    STATEFUL_SETS,
    Object,
    Resource,
    name_of,
    uid_of,
)
from sim.errors import Refused
from sim.support.object_id import ObjectId
from sim.verify.deployment.reuse import Earlier
from tests.unit.samples.stored_cluster import StoredCluster, stored_cluster
from tests.unit.samples.verifications.verify_live_sample import known, made

_DATABASES = Resource("example.org/v1", "databases", "Database")
_RESOURCES = {resource.kind: resource for resource in (CLAIMS, CONFIG_MAPS, STATEFUL_SETS, _DATABASES)}


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StoredCluster]:
    monkeypatch.setattr(
        Applier, "served", lambda *given: SimpleNamespace(resource=_RESOURCES[given[-1]], namespaced=True)
    )
    with stored_cluster(tmp_path, monkeypatch) as stored:
        yield stored


def _kept(cluster: StoredCluster, *objects: tuple[Resource, str]) -> Earlier:
    """A kept cluster to which an earlier run has applied these objects."""
    applied = [cluster.add(resource, "shop", name) for resource, name in objects]
    own_api = cluster.api.behind(Mock())
    recorder = SimpleNamespace(clock=SteppedClock())
    platform = SimpleNamespace(cluster=SimpleNamespace(api=own_api), recorder=recorder, note=Mock())
    return Earlier(platform, Path("unused"), {str(known(found)): found for found in applied})


def test_only_an_object_that_sim_applied_and_that_holds_no_data_is_pruned(cluster: StoredCluster) -> None:
    earlier = _kept(cluster, (CLAIMS, "data"), (CONFIG_MAPS, "dropped"), (CONFIG_MAPS, "wanted"))
    cluster.add(CONFIG_MAPS, "shop", "by-hand")
    wanted = made("ConfigMap", "wanted")
    earlier.prune({known(wanted): wanted})
    assert (cluster.names(CLAIMS, "shop"), cluster.names(CONFIG_MAPS, "shop")) == (["data"], ["by-hand", "wanted"])


@pytest.mark.parametrize(
    ("resource", "status", "is_recreated"), [(CONFIG_MAPS, 422, True), (CONFIG_MAPS, 403, False), (CLAIMS, 422, False)]
)
def test_immutable_object_is_recreated_unless_it_holds_data(
    cluster: StoredCluster, resource: Resource, status: int, is_recreated: bool
) -> None:
    earlier, create = _kept(cluster, (resource, "it")), Mock()
    changed = made(resource.kind, "it", spec={"changed": True})
    cluster.reject("PATCH", "/it", status)
    with nullcontext() if is_recreated else pytest.raises(Refused):
        earlier.apply(known(changed), changed, create)
    assert create.called is is_recreated
    assert cluster.names(resource, "shop") == ([] if is_recreated else ["it"])
    assert ("is deleted and created again" in str(earlier.platform.note.call_args)) is is_recreated


def test_an_object_is_not_deleted_for_one_that_is_invalid(
    cluster: StoredCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    earlier, changed = _kept(cluster, (CONFIG_MAPS, "it")), made("ConfigMap", "it", data={"no key": ""})
    monkeypatch.setattr(type(earlier.platform.cluster.api), "patch", Mock(side_effect=Refused("invalid", "422")))
    cluster.reject("POST", "/configmaps", 422)
    with pytest.raises(Refused):
        earlier.apply(known(changed), changed, Mock())
    assert cluster.names(CONFIG_MAPS, "shop") == ["it"]


def _owned_by(owner: Object) -> Object:
    reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": name_of(owner), "uid": uid_of(owner)}
    return {"ownerReferences": [reference]}


@pytest.mark.parametrize(
    ("relation", "stays"),
    [("owns it", True), ("its pod mounts it", True), ("mounts a declared one", False), ("", False)],
)
def test_a_custom_resource_with_a_pvc_is_neither_pruned_nor_replaced(
    cluster: StoredCluster, relation: str, stays: bool
) -> None:
    earlier = _kept(cluster, (_DATABASES, "db"), (CLAIMS, "declared"))
    database = earlier.objects["Database shop/db"]
    cluster.add(CLAIMS, "shop", "data", _owned_by(database) if relation == "owns it" else {})
    if "mounts" in relation:
        stateful_set = cluster.add(STATEFUL_SETS, "shop", "db", _owned_by(database), spec={})
        volume = {"persistentVolumeClaim": {"claimName": "data" if stays else "declared"}}
        cluster.add(PODS, "shop", "db-0", _owned_by(stateful_set), spec={"volumes": [volume]})
    if stays:
        cluster.reject("PATCH", "/db", 422)
        with pytest.raises(Refused):
            earlier.apply(ObjectId("shop", "Database", "db", "example.org"), database | {"spec": {"a": 1}}, Mock())
    earlier.prune({})
    assert cluster.names(_DATABASES, "shop") == (["db"] if stays else [])
    assert cluster.names(CLAIMS, "shop") == ["data", "declared"]


@pytest.mark.parametrize(("policy", "get_an_owner"), [("Delete", ["data-db-0"]), ("Retain", [])])
def test_the_pvcs_of_a_stateful_set_get_a_lasting_owner_before_it_is_deleted(
    cluster: StoredCluster, policy: str, get_an_owner: list[str]
) -> None:
    earlier = _kept(cluster, (STATEFUL_SETS, "db"))
    earlier.objects["StatefulSet shop/db"]["spec"] = {
        "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": policy},
    }
    cluster.add(NAMESPACES, "", "shop")
    for name in ("data-db-0", "data-db-other-0"):
        cluster.add(CLAIMS, "shop", name)
    cluster.intercept = lambda request: (200, {}) if request.method == "PATCH" else None
    earlier.prune({})
    *patches, deletion = cluster.writes()
    assert [patch.path.rpartition("/")[2] for patch in patches] == get_an_owner
    assert deletion.method == "DELETE"
    assert earlier.platform.note.call_args.args[0].endswith("with their data: data-db-0")
