"""``--reuse`` deletes what the manifests no longer have from the kept cluster, but nothing that holds data."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from sim.backends.kubernetes.applying import Applier
from sim.backends.kubernetes.resources import CLAIMS, CONFIG_MAPS, Resource
from sim.clock import SteppedClock
from sim.errors import Refused
from sim.verify.deployment.reuse import Earlier
from tests.unit.samples.stored_cluster import StoredCluster, stored_cluster
from tests.unit.samples.verifications.verify_live_sample import known, made

_RESOURCES = {resource.kind: resource for resource in (CLAIMS, CONFIG_MAPS)}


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
    platform = SimpleNamespace(cluster=SimpleNamespace(api=own_api), recorder=SimpleNamespace(clock=SteppedClock()))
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


def test_an_object_is_not_deleted_for_one_that_is_invalid(
    cluster: StoredCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    earlier, changed = _kept(cluster, (CONFIG_MAPS, "it")), made("ConfigMap", "it", data={"no key": ""})
    monkeypatch.setattr(type(earlier.platform.cluster.api), "patch", Mock(side_effect=Refused("invalid", "422")))
    cluster.reject("POST", "/configmaps", 422)
    with pytest.raises(Refused):
        earlier.apply(known(changed), changed, Mock())
    assert cluster.names(CONFIG_MAPS, "shop") == ["it"]
