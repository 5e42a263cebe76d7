"""sim works only in the namespaces and on the nodes that their owners have labelled, and that its account may use."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.cluster.capabilities import Activity
from sim.cluster.permissions import Disruption
from sim.cluster.resources import NAMESPACES, NODES
from sim.cluster.shared.consent import ALLOWED, LABEL, NEVER, ask_consent
from sim.errors import BadInput, Refused
from tests.unit.samples.stored_cluster import StoredCluster, stored_cluster

_LABELLED = {"labels": {LABEL: ALLOWED}}
_DRAIN = Disruption("drain", (), cordons=True)


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StoredCluster]:
    with stored_cluster(tmp_path, monkeypatch) as stored:
        stored.add(NAMESPACES, "", "shop", _LABELLED)
        yield stored


def test_only_a_labelled_namespace_outside_of_the_system_is_allowed(cluster: StoredCluster) -> None:
    cluster.add(NAMESPACES, "", "kube-system", _LABELLED)
    cluster.add(NAMESPACES, "", "bank", {"labels": {LABEL: NEVER}})
    consent = ask_consent(cluster.api, ["kube-system", "bank", "gone", "shop"], ())
    assert list(consent.namespaces) == ["shop"]
    assert consent.refused == {
        "kube-system": "it is a Kubernetes system namespace",
        "bank": f"it has no label {LABEL}={ALLOWED}",
        "gone": "it does not exist",
    }
    assert cluster.writes() == []


def test_account_that_cannot_hold_a_lease_is_allowed_nowhere(cluster: StoredCluster) -> None:
    cluster.denied = {"leases"}
    with pytest.raises(BadInput, match="not allowed to work in any namespace") as raised:
        ask_consent(cluster.api, ["shop"], ())
    assert raised.value.evidence.startswith("shop: the account may not")


def test_only_the_activity_without_its_permission_is_left_out(cluster: StoredCluster) -> None:
    cluster.denied = {"secrets"}
    consent = ask_consent(cluster.api, ["shop"], (Activity.LEDGERS, Activity.LOAD))
    assert list(consent.left_out) == [Activity.LEDGERS]


def test_drain_needs_a_labelled_node(cluster: StoredCluster) -> None:
    cluster.add(NODES, "", "production-1")
    without = ask_consent(cluster.api, ["shop"], (_DRAIN,))
    assert (without.nodes, without.left_out) == ((), {_DRAIN: f"no node has the label {LABEL}={ALLOWED}"})

    cluster.add(NODES, "", "drill-1", _LABELLED)
    labelled = ask_consent(cluster.api, ["shop"], (_DRAIN,))
    assert (labelled.nodes, labelled.left_out) == (("drill-1",), {})


@pytest.mark.parametrize(("status", "error"), [(401, BadInput), (403, BadInput), (500, Refused)])
def test_only_a_rejected_login_is_the_users_mistake(cluster: StoredCluster, status: int, error: type) -> None:
    cluster.reject("POST", "/selfsubjectaccessreviews", status)
    with pytest.raises(error):
        ask_consent(cluster.api, ["shop"], ())
